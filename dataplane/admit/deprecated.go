package admit

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/internal/features/ratelimits"
)

// AnswerRateLimits answers a call of Envoy's rate limit service at a node that is not draining.
//
// Deprecated: The data plane no longer uses it.
func (checker *Limits) AnswerRateLimits(x *exchange.Exchange) (response []byte, ok bool) {
	return ratelimits.Answer(x, checker.Limiter, false)
}
