package live

import (
	"fmt"
	"math"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/routetable"
)

// unconfirmedRetry is the wait after a denial that the tenant's balance does not confirm. A purchase or a new plan
// reaches the limiter within that time.
const unconfirmedRetry = time.Second

// FundsOf returns what the statements of a tenant, which may be nil, may draw at a monthly rate in all. isMarked says
// that its terms have the mark for credits.
func FundsOf(rate *routetable.CompiledLimit, t *routetable.CompiledTenant) (funds int64, isMarked bool) {
	if !rate.Credits || rate.Shadow || t == nil {
		return 0, false
	}
	c := t.CreditsFor(nameOf(rate))
	if c.Granted == 0 {
		return 0, false
	}
	return c.Granted - c.Withdrawn - c.Imported, true
}

// IsPrepaid reports whether a tenant, which may be nil, has neither a quota nor an overage cap at l.
func (l *Limit) IsPrepaid(t *routetable.CompiledTenant) bool {
	return l.rule.ZeroQuota && l.BurstFor(t) == 0
}

// BurstOfKey is like BurstFor. If l has credits, it includes them and the extra amount.
func (l *Limit) BurstOfKey(limiter billing.Limiter, t *routetable.CompiledTenant, k quota.Key) int64 {
	if !l.rule.Credits || l.Per != routetable.Month {
		return l.BurstFor(t)
	}
	return limiter.Allowance(l.Quotas[0], k).Size
}

// MostGuessed returns the largest reservation that may be guessed for a tenant's request, given the result of BurstOfKey.
// A guess is not lowered to a prepaid balance, because a single credit would then pay for a request of any size.
func (l *Limit) MostGuessed(t *routetable.CompiledTenant, burst int64) int64 {
	switch {
	case l.IsPrepaid(t):
		return math.MaxInt64
	case l.rule.Credits:
		return burst
	}
	return l.rule.Burst
}

// ConfirmDenial checks a denial of l's rate against the tenant's credits. It returns the error for a prepaid tenant that
// has less than ask needs, and otherwise nil. If the balance may cover ask, it shortens the wait of d. Call it after
// EndWithPeriod.
func (l *Limit) ConfirmDenial(
	limiter billing.Limiter, t *routetable.CompiledTenant, ask *quota.Cost, d *quota.Decision,
) *problem.Error {
	if !l.rule.Credits || !ask.Limit.Monthly || d.Verdict != quota.Deny {
		return nil
	}
	needed := max(1, ask.Amount)
	a := limiter.Allowance(ask.Limit, ask.Key)
	funds, _ := FundsOf(l.rule, t)
	switch {
	case a.Funds != funds, a.Left >= needed && d.IsMonthUsedUp():
		d.RetryAfter = min(d.RetryAfter, unconfirmedRetry)
		return nil
	case a.Left >= needed, a.IsCapped, !l.IsPrepaid(t):
		return nil
	case a.Left == 0:
		return &problem.Error{Code: problem.NoCredits, Detail: "No credits are left."}
	}
	const format = "Too few credits are left: this request must reserve %d, and the balance is %d."
	return &problem.Error{Code: problem.NoCredits, Detail: fmt.Sprintf(format, needed, a.Left)}
}
