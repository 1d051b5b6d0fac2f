package routetable

import (
	"maps"
	"math"
	"slices"
)

// For returns the limit that counts the requests of a tenant in place of r. A tenant's own rate wins over the rate of
// its plan. The result is r itself if neither applies, or if the tenant is nil.
func (r *CompiledLimit) For(t *CompiledTenant) *CompiledLimit {
	if t == nil {
		return r
	}
	if own := r.TenantRates[t.Name]; own != nil && !t.IsStored() {
		return own
	}
	if own := r.PlanRates[t.Plan]; own != nil {
		return own
	}
	return r
}

// OwnRates returns the limits that replace r for some tenants: first those of tenant_rates, and then those of
// plan_rates, each sorted by name.
func (r *CompiledLimit) OwnRates() (all []*CompiledLimit) {
	for _, rates := range []map[string]*CompiledLimit{r.TenantRates, r.PlanRates} {
		for _, name := range slices.Sorted(maps.Keys(rates)) {
			all = append(all, rates[name])
		}
	}
	return all
}

// compileOwnRates returns a copy of r for each of the rates. The name of a copy is that of r, the infix and the name of
// its rate. No other limit can have this name, because names contain neither "@" nor ":".
func (r *CompiledLimit) compileOwnRates(rates map[string]Rate, infix string) map[string]*CompiledLimit {
	l := r.Spec
	if len(rates) == 0 || l.Rate == nil {
		return nil
	}
	compiled := make(map[string]*CompiledLimit, len(rates))
	for name, rate := range rates {
		own := l.withOwnRate(rate)
		own.Name = l.Name + infix + name
		compiled[name] = compileLimit(own)
		compiled[name].Cost = r.Cost
	}
	return compiled
}

// withOwnRate returns the limit for the tenants that have another rate. l must have a rate.
func (l *Limit) withOwnRate(rate Rate) *Limit {
	own := *l
	own.Rate = &rate
	own.TenantRates = nil
	own.PlanRates = nil
	own.PlanOverage = nil
	own.Weights = nil // all copies share the compiled weights
	if l.Burst != nil {
		factor := rate.perSecond() / l.Rate.perSecond()
		own.Burst = new(int64(min(max(1, math.Round(float64(*l.Burst)*factor)), maxCount)))
	}
	return &own
}

func (r Rate) perSecond() float64 { return float64(r.N) / r.Per.Seconds() }
