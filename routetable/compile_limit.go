package routetable

import (
	"strconv"
	"time"
)

func compileLimit(l *Limit) *CompiledLimit {
	r := &CompiledLimit{
		Name:        l.Name,
		Spec:        l,
		Concurrency: l.Concurrency,
		PerNode:     l.Scope == "node",
		PerRegion:   l.Scope == "region",
		Isolated:    defaultIsolated,
		OpenAlone:   l.WhenIsolated == "open",
		XHeaders:    valueOr(l.XHeaders, true),
		Shadow:      l.Shadow,
		Blocked:     l.Rate != nil && l.Rate.N == 0,
	}
	r.N, r.Per, r.Burst = compileRate(l.Rate, l.explicitBurst())
	for _, text := range l.Key {
		if part, ok := keyPart(text); ok && text != "none" {
			r.Key = append(r.Key, part)
		}
	}
	r.Wait, r.AutoWait, _ = limitWait(l.Wait)
	if part, err := strconv.ParseFloat(l.WhenIsolated, 64); err == nil {
		r.Isolated = part
	}
	r.compileCost(l)
	r.TenantRates = r.compileOwnRates(l.TenantRates, "@")
	r.PlanRates = r.compileOwnRates(l.PlanRates, "@plan:")
	for plan, own := range r.PlanRates {
		own.Overage = l.PlanOverage[plan]
		own.Burst += own.Overage
	}
	return r
}

// compileRate returns the parameters of a token bucket. The default burst is the rate of one
// second, at least 1; for rates per hour, day and month it is N.
func compileRate(r *Rate, burst *int64) (n int64, per time.Duration, size int64) {
	if r == nil {
		return 0, 0, 0
	}
	size = max(1, r.N/int64(r.Per/time.Second))
	if r.Per >= time.Hour {
		size = max(1, r.N)
	}
	return r.N, r.Per, valueOr(burst, size)
}

func compileTenant(t *Tenant) *CompiledTenant {
	r := &CompiledTenant{Name: t.Name, Spec: t, HasPriority: t.Priority != "", Plan: t.Plan}
	r.Priority, _ = priority(t.Priority)
	r.Cell = t.Cell
	r.Regions = NewRegionSet(valueOr(t.Regions, nil))
	if t.Limits != nil {
		r.N, r.Per, r.Burst = compileRate(t.Limits.Rate, t.Limits.Burst)
		r.Concurrency = t.Limits.Concurrency
		r.Shadow = t.Limits.Shadow
	}
	return r
}
