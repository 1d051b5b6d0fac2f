package usage

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/statement"
	"github.com/meshgw/meshgw/routetable"
)

// billedLimits returns the limits whose use is on statements. A trial shares those of the table in use, which is first.
func billedLimits(tables []*routetable.Table) (billed []*routetable.CompiledLimit) {
	isMonthly := map[string]bool{}
	for _, table := range tables {
		for _, l := range table.Limits() {
			if l.HasStatements() && !isMonthly[l.Name] {
				billed = append(billed, l)
			}
			isMonthly[l.Name] = isMonthly[l.Name] || l.Spec.HasMonthlyRate()
		}
	}
	return billed
}

// ownAmounts returns the tenants' own amounts by key. It includes the periods that begin at the next midnight, with the
// terms that are pending until then, so that their first requests find the amounts.
func ownAmounts(
	secret *quota.Secret, billed []*routetable.CompiledLimit, stored StoredTenants, now time.Time,
) map[quota.Key]books.OwnAmounts {
	amounts := map[quota.Key]books.OwnAmounts{}
	add := func(t *routetable.CompiledTenant, period billing.Period) {
		for _, l := range billed {
			rate := l.For(t)
			isOwn := slices.ContainsFunc(t.OwnQuotas, func(q routetable.OwnQuota) bool { return q.Limit == l.Name })
			if !isOwn || rate.Per != routetable.Month {
				continue
			}
			terms := live.TermsOf(rate, t, period)
			key := live.TenantCycle(t).Key(secret, limits.RateOf(rate), t.AppendIdentity(nil), period)
			amounts[key] = books.OwnAmounts{
				Burst:    terms.Quota + terms.Overage,
				Account:  statement.Account(&terms),
				Month:    period.Month,
				OwnQuota: terms.OwnQuota,
			}
		}
	}
	lacksQuotas := func(t *routetable.CompiledTenant) bool { return len(t.OwnQuotas) == 0 } // it has only credits
	for _, t := range slices.DeleteFunc(stored.WithOwnQuotas(now), lacksQuotas) {
		add(t, live.TenantCycle(t).PeriodAt(now))
	}
	midnight := now.Truncate(24 * time.Hour).Add(24 * time.Hour)
	for _, t := range slices.DeleteFunc(stored.WithOwnQuotas(midnight), lacksQuotas) {
		if period := live.TenantCycle(t).PeriodAt(midnight); period.Start.Equal(midnight) {
			add(t, period)
		}
	}
	return amounts
}

// candidates implements books.Candidates.
func (s *Statements) candidates(month billing.Month) iter.Seq[statement.Heading] {
	return func(yield func(statement.Heading) bool) {
		tables := s.cfg.Tables()
		billed := billedLimits(tables)
		secret := s.cfg.Limiter.Secret()
		var withoutTenant *routetable.CompiledTenant
		for _, t := range append(slices.Concat(tables[0].Tenants(), s.cfg.Stored.Identities()), withoutTenant) {
			for _, r := range ratesOf(billed, t) {
				for _, h := range r.headings(secret, t, month) {
					if !yield(h) {
						return
					}
				}
			}
		}
	}
}

// A rate is one rate of a limit, which has counts of its own.
type rate struct {
	rule *routetable.CompiledLimit
	plan string // empty if it is unknown which plan the tenant had at this rate
}

// ratesOf returns all rates at which a tenant, which may be nil, may have been counted. Today's rate of a limit is first.
func ratesOf(billed []*routetable.CompiledLimit, t *routetable.CompiledTenant) (rates []rate) {
	if t == nil {
		for _, l := range billed {
			rates = append(rates, rate{rule: l})
		}
		return rates
	}
	for _, l := range billed {
		current := l.For(t)
		rates = append(rates, rate{current, t.Plan})
		if l != current {
			rates = append(rates, rate{rule: l})
		}
		for _, plan := range slices.Sorted(maps.Keys(l.PlanRates)) {
			if rule := l.PlanRates[plan]; rule != current {
				rates = append(rates, rate{rule, plan})
			}
		}
	}
	if own := limits.OwnLimit(t); own != nil {
		rates = append(rates, rate{own, t.Plan})
	}
	return rates
}

// headings returns a heading for each period of a month that a tenant, which may be nil, may have had at the rate.
func (r rate) headings(
	secret *quota.Secret, t *routetable.CompiledTenant, month billing.Month,
) (all []statement.Heading) {
	if r.rule.Per != routetable.Month {
		return nil
	}
	var subject []byte
	if t != nil && r.rule.CountsByTenantAlone() { // the limit in a tenant's definition has only one key
		subject = t.AppendIdentity(nil)
	}
	cycle := live.CycleOf(t, r.rule.Key)
	for _, period := range cycle.PeriodsOf(month) {
		h := statement.Heading{Terms: live.TermsOf(r.rule, t, period)}
		h.Key = uint64(cycle.Key(secret, limits.RateOf(r.rule), subject, period))
		h.Plan = r.plan
		all = append(all, h)
	}
	return all
}
