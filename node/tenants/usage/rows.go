package usage

import (
	"iter"
	"maps"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/routetable"
)

// A Report has the usage of the periods that end in one month. It serves a single call.
type Report struct {
	month  billing.Month
	counts billing.Counts
	secret *quota.Secret
	table  *routetable.Table
	limits []*listedLimit
}

// listedLimit is a limit that counts by tenant alone for the whole mesh.
type listedLimit struct {
	*routetable.CompiledLimit
	routes []*routetable.CompiledRoute // the routes that list the limit
	rates  []rate                      // the base rate, and then those of plan_rates
}

// rate is one rate of a limit, which has counts of its own.
type rate struct {
	name  string // of the limit
	plan  string // empty unless the rate is in plan_rates
	rule  *routetable.CompiledLimit
	quota *quota.Limit
	text  string // as in the route file

	limit *listedLimit // nil for the rate in a tenant's own definition
}

func newReport(limiter Limiter, table *routetable.Table, month billing.Month) *Report {
	routes := map[string][]*routetable.CompiledRoute{}
	for _, route := range table.CompiledRoutes() {
		for _, l := range route.Limits {
			routes[l.Name] = append(routes[l.Name], route)
		}
	}
	r := &Report{month: month, counts: limiter.CountsOf(month), secret: limiter.Secret(), table: table}
	for _, l := range table.Limits() {
		if !l.CountsByTenantAlone() || l.PerNode || !l.Spec.HasMonthlyRate() {
			continue
		}
		listed := &listedLimit{CompiledLimit: l, routes: routes[l.Name]}
		listed.rates = []rate{listed.newRate(l, "")}
		for _, plan := range slices.Sorted(maps.Keys(l.PlanRates)) {
			listed.rates = append(listed.rates, listed.newRate(l.PlanRates[plan], plan))
		}
		r.limits = append(r.limits, listed)
	}
	return r
}

func (l *listedLimit) newRate(rule *routetable.CompiledLimit, plan string) rate {
	return rate{
		name:  l.Name,
		plan:  plan,
		rule:  rule,
		quota: limits.RateOf(rule),
		text:  rule.Spec.Rate.String(),
		limit: l,
	}
}

// appliesTo reports whether the tenant's next requests can count at this rate.
func (r *rate) appliesTo(t *routetable.CompiledTenant) bool {
	if r.limit == nil {
		return true
	}
	admits := func(route *routetable.CompiledRoute) bool { return route.AdmitsTenant(t) }
	return r.limit.For(t) == r.rule && slices.ContainsFunc(r.limit.routes, admits)
}

// ratesOf returns all rates at which the tenant may have been counted, whatever its plan is today.
func (r *Report) ratesOf(t *routetable.CompiledTenant) (rates []rate) {
	for _, l := range r.limits {
		rates = append(rates, l.rates...)
		if own := l.TenantRates[t.Name]; own != nil && !t.IsStored() {
			rates = append(rates, l.newRate(own, ""))
		}
	}
	if t.Per == routetable.Month {
		spec := routetable.Limit{Name: live.TenantLimit(t.Name), Rate: t.Spec.Limits.Rate, Shadow: t.Shadow}
		rule := spec.Compiled()
		rates = append(rates, rate{name: rule.Name, rule: rule, quota: limits.RateOf(rule), text: spec.Rate.String()})
	}
	return rates
}

// keysOf yields the tenant's key for each of its monthly rates.
func (r *Report) keysOf(t *routetable.CompiledTenant) iter.Seq2[rate, quota.Key] {
	return func(yield func(rate, quota.Key) bool) {
		identity := t.AppendIdentity(nil)
		start := r.month.Start()
		for _, rate := range r.ratesOf(t) {
			subject := identity
			if rate.limit == nil { // a tenant's own limit has only one key
				subject = nil
			}
			if rate.quota.Monthly && !yield(rate, r.secret.KeyAt(rate.quota, subject, start)) {
				return
			}
		}
	}
}

// quotasOf yields the tenant's usage of each rate that it has used, or that applies to it today.
func (r *Report) quotasOf(t *routetable.CompiledTenant) iter.Seq[api.TenantQuota] {
	return func(yield func(api.TenantQuota) bool) {
		period := r.month.Period(t.BillingDay)
		for rate, key := range r.keysOf(t) {
			count := r.counts.Of(rate.quota, key)
			isUntouched := count.Used == 0 && count.Extra == 0 && !count.WasReset
			if isUntouched && !rate.appliesTo(t) {
				continue
			}
			q := api.TenantQuota{
				Name:   rate.name,
				Plan:   rate.plan,
				Rate:   rate.text,
				Cost:   rate.rule.Spec.Cost,
				Scope:  "mesh",
				Shadow: rate.rule.Shadow,
				Reset:  count.WasReset,
				From:   period.Start,
				Resets: period.End,
			}
			limits.SetAmounts(&q, rate.rule, count)
			if !yield(q) {
				return
			}
		}
	}
}
