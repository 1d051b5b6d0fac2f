package admit

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/quota"
)

// noteMonthlyQuotas looks up what is left of the monthly quotas among asks, for the RateLimit header. The decision
// describes only the limit with the least left, which is usually a limit per second.
func (checker *Limits) noteMonthlyQuotas(x *exchange.Exchange, asks []quota.Cost) {
	for i := range asks {
		if !asks[i].Limit.Monthly {
			continue
		}
		d := x.LimitDecision
		if d.Limit != asks[i].Limit {
			d = checker.endWithPeriod(x, checker.Limiter.Take(x.Scratch.Tally.Single(asks[i], quota.LookOnly)))
		}
		x.Scratch.MonthlyQuotas = append(x.Scratch.MonthlyQuotas, d)
	}
}
