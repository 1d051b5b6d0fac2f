package admit

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
)

// keyOf returns the request's key for q, which is one of the quotas of l.
func (checker *Limits) keyOf(x *exchange.Exchange, l *live.Limit, q *quota.Limit, subject []byte) quota.Key {
	if !q.Monthly {
		return checker.Limiter.Key(q, subject)
	}
	return billing.Key(checker.Limiter, x.CompiledTenant().BillingDayFor(l.Key), q, subject)
}

// endWithPeriod returns d with the times of the tenant's billing period, if a monthly quota has made the decision.
func (checker *Limits) endWithPeriod(x *exchange.Exchange, d quota.Decision) quota.Decision {
	if d.Limit == nil || !d.Limit.Monthly {
		return d
	}
	for l := range x.Limits {
		if l.Name == d.Limit.Name {
			billing.EndWithPeriod(checker.Limiter, x.CompiledTenant().BillingDayFor(l.Key), &d)
		}
	}
	return d
}
