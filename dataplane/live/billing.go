package live

import (
	"cmp"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/routetable"
)

// CycleOf returns the periods of a tenant, which may be nil, under a limit with this key. They are the calendar months if
// the key lacks the tenant, because other tenants then share the count.
func CycleOf(t *routetable.CompiledTenant, key []routetable.KeyPart) billing.Cycle {
	if t == nil || !slices.Contains(key, routetable.KeyPart{Kind: routetable.KeyTenant}) {
		return billing.Cycle{}
	}
	return TenantCycle(t)
}

// TenantCycle returns the periods that follow from a tenant's billing day.
func TenantCycle(t *routetable.CompiledTenant) billing.Cycle {
	cycle := billing.Cycle{FirstDay: t.BillingDay}
	if change := t.NewBillingDay; change != nil {
		cycle.NewDay = change.Day
		cycle.Running = billing.PeriodBetween(change.From, change.Until)
	}
	return cycle
}

// TermsOf returns the terms of a tenant, which may be nil, in a period. rate is the monthly rate that applies to it.
func TermsOf(rate *routetable.CompiledLimit, t *routetable.CompiledTenant, p billing.Period) billing.Terms {
	terms := billing.Terms{From: p.Start.Unix(), Until: p.End.Unix(), Shadow: rate.Shadow}
	terms.Limit = nameOf(rate)
	_, terms.Credits = FundsOf(rate, t)
	terms.Quota, terms.Overage, terms.OwnQuota = amountsOf(rate, t)
	if rate.Spec != nil {
		terms.Cost = rate.Spec.Cost
	}
	if t != nil {
		terms.Tenant = t.Name
		terms.TenantID = t.StoredID
		terms.Plan = t.Plan
	}
	return terms
}

// nameOf returns the name that a rate's limit has in the route file.
func nameOf(rate *routetable.CompiledLimit) string {
	name, _, _ := strings.Cut(rate.Name, "@")
	return name
}

// amountsOf returns the quota and the overage of a monthly rate for a tenant, which may be nil. isOwn says that the
// quota is the tenant's own.
func amountsOf(rate *routetable.CompiledLimit, t *routetable.CompiledTenant) (size, overage int64, isOwn bool) {
	size = rate.Burst - rate.Overage
	if rate.ZeroQuota {
		size = 0
	}
	overage = rate.Overage
	if t == nil || len(t.OwnQuotas) == 0 || !rate.CountsByTenantAlone() || rate.PerNode {
		return size, overage, false
	}
	name := nameOf(rate)
	for _, own := range t.OwnQuotas {
		if own.Limit != name {
			continue
		}
		size = cmp.Or(own.Quota, size)
		isOwn = own.Quota != 0
		if own.HasOverage {
			overage = own.Overage
		}
	}
	return size, overage, isOwn
}

// BurstFor returns how much of l's rate a tenant, which may be nil, can use at once without an extra amount.
func (l *Limit) BurstFor(t *routetable.CompiledTenant) int64 {
	if l.Per != routetable.Month {
		return l.rule.Burst
	}
	size, overage, _ := amountsOf(l.rule, t)
	return size + overage
}

// AppendPolicy appends the limit's part of RateLimit-Policy for a tenant, which may be nil.
func (l *Limit) AppendPolicy(b []byte, t *routetable.CompiledTenant) []byte {
	if t == nil || len(t.OwnQuotas) == 0 || l.Per != routetable.Month {
		return append(b, l.policy...)
	}
	own := *l.Quotas[0]
	own.Burst = float64(l.BurstFor(t))
	own.IsEmpty = false // Burst may be zero, because the engine never gets this copy
	b = own.AppendPolicy(b)
	for _, slots := range l.Quotas[1:] {
		b = slots.AppendPolicy(append(b, ", "...))
	}
	return b
}

// KeyFor returns the key with which q, one of l's quotas, counts a request of a tenant, which may be nil. If the count is
// on a statement, KeyFor also records its terms. All requests get their keys here, so no count lacks a name.
func (l *Limit) KeyFor(
	limiter billing.Limiter, q *quota.Limit, t *routetable.CompiledTenant, subject []byte,
) quota.Key {
	if !q.Monthly {
		return limiter.Key(q, subject)
	}
	cycle := CycleOf(t, l.Key)
	period := cycle.PeriodAt(limiter.WallTime())
	key := cycle.Key(limiter.Secret(), q, subject, period)
	if billing.IsBilled(q) {
		limiter.Note(key, TermsOf(l.rule, t, period))
	}
	return key
}

// EndWithPeriod gives a decision of l the times of a tenant's period, where that is not the calendar month.
func (l *Limit) EndWithPeriod(limiter billing.Limiter, t *routetable.CompiledTenant, d *quota.Decision) {
	if l.Per != routetable.Month {
		return
	}
	if cycle := CycleOf(t, l.Key); cycle.FirstDay > billing.FirstDay || cycle.NewDay != 0 {
		cycle.Complete(d, limiter.WallTime())
	}
}
