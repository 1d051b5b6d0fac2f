package admit

import "github.com/meshgw/meshgw/dataplane/exchange"

// AnswerRateLimits answers a call of Envoy's rate limit service at a node that is not draining.
//
// Deprecated: Use [Limits.AnswerServiceCall].
func (checker *Limits) AnswerRateLimits(x *exchange.Exchange) (response []byte, ok bool) {
	return checker.AnswerServiceCall(x, false)
}
