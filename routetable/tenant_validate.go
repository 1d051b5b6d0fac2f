package routetable

import (
	"maps"
	"slices"
)

func (v *validator) plan(field, name string) {
	if !IsName(name) {
		v.errorf(field, "expected the name of a plan, such as pro, got %q%s", name, listHint(name))
	}
}

// ownRates checks the rates that a limit has for particular tenants and plans.
func (v *validator) ownRates(l *Limit) {
	v.namedRates(l, "tenant_rates", l.TenantRates)
	v.namedRates(l, "plan_rates", l.PlanRates)
	for _, plan := range slices.Sorted(maps.Keys(l.PlanRates)) {
		v.plan("plan_rates."+plan, plan)
	}
	v.planOverage(l)
}

func (v *validator) planOverage(l *Limit) {
	if !v.Bounded("plan_overage", len(l.PlanOverage)) {
		return
	}
	for _, plan := range slices.Sorted(maps.Keys(l.PlanOverage)) {
		field := "plan_overage." + plan
		switch rate := l.PlanRates[plan]; {
		case l.isZeroQuota(&rate):
			v.errorf(field, "cannot be combined with the rate 0/month, under which the plan %q uses only its credits: "+
				"remove the overage, or give the plan a quota", plan)
		case rate.isMonthly():
			v.Range(field, l.PlanOverage[plan], 0, max(0, maxCount-rate.N))
		default:
			v.errorf(field, "needs a monthly rate for the plan %q: add one to plan_rates, such as 10000/month", plan)
		}
	}
}

// credits checks that a limit with credits has statements, from which the balances are computed.
func (v *validator) credits(l *Limit) {
	switch {
	case !l.Credits:
	case !l.HasMonthlyRate():
		v.errorf("credits", "needs a rate per month, such as 1000/month, or 0/month for tenants that have only credits")
	case !slices.Equal(l.Key, []string{"tenant"}):
		v.errorf("credits", "needs a limit that counts by tenant alone: set key to tenant")
	case l.Scope == "node" || l.Scope == "region":
		v.errorf("credits", "cannot be combined with scope: %s, because a balance belongs to the whole mesh", l.Scope)
	}
}

// zeroQuota checks the rate 0/month in a field of a limit.
func (v *validator) zeroQuota(field string, l *Limit) {
	if !l.Credits {
		v.errorf(field, "0/month would reject every request: add credits: true, or allow at least 1/month")
	}
}

func (v *validator) namedRates(l *Limit, key string, rates map[string]Rate) {
	if len(rates) == 0 || !v.Bounded(key, len(rates)) {
		return
	}
	if !slices.Contains(l.Key, "tenant") {
		v.errorf(key, "needs a limit that counts each tenant separately: add tenant to key")
	}
	if l.Rate == nil {
		v.errorf(key, "needs a rate for all other requests: add rate")
	}
	for _, name := range slices.Sorted(maps.Keys(rates)) {
		field := key + "." + name
		switch rate := rates[name]; {
		case rate.isMonthly() && rate.N == 0:
			v.zeroQuota(field, l)
		case rate.hasKnownUnit():
			v.Range(field, rate.N, 1, maxCount)
		default:
			v.errorf(field, "expected a rate such as 100/s, 10/m, 5/h, 1/d or 1000/month")
		}
	}
}

// hasKnownUnit reports whether a route file can express the rate.
func (r Rate) hasKnownUnit() bool {
	var parsed Rate
	return parsed.UnmarshalText([]byte(r.String())) == nil && parsed == r
}

// ownRateNames checks the tenants and the plans for which limits have rates.
func (v *validator) ownRateNames(all Objects) {
	hasOwnRates := func(l *Limit) bool { return len(l.TenantRates)+len(l.PlanRates) > 0 }
	if !slices.ContainsFunc(all.Limits, hasOwnRates) {
		return
	}
	tenants := newNameSet(all.Tenants)
	plans := knownPlans(all)
	for i, l := range all.Limits {
		for _, tenant := range slices.Sorted(maps.Keys(l.TenantRates)) {
			if !tenants.contains(tenant) {
				v.at("limits", i, l)
				v.crossErrorf("tenant_rates."+tenant, "tenant %q does not exist%s", tenant, tenants.suggest(tenant))
			}
		}
		for _, plan := range slices.Sorted(maps.Keys(l.PlanRates)) {
			if !plans[plan] {
				v.at("limits", i, l)
				v.warnf(warnNoEffect, "plan_rates."+plan, "has no effect, because no route lists the plan %q", plan)
			}
		}
	}
}

// knownPlans returns the plans that a route lists or a tenant has.
func knownPlans(all Objects) map[string]bool {
	plans := map[string]bool{}
	for _, r := range all.Routes {
		for _, plan := range r.Plans {
			plans[plan] = true
		}
	}
	for _, t := range all.Teams {
		for i := range t.Areas {
			for _, plan := range t.Areas[i].Plans {
				plans[plan] = true
			}
		}
	}
	for _, t := range all.Tenants {
		plans[t.Plan] = true
	}
	return plans
}

// tenantUpstreams checks cell_upstreams and plan_upstreams, apart from whether their upstreams exist.
func (v *validator) tenantUpstreams(r *Route) {
	if !r.RoutesByTenant() {
		return
	}
	v.upstreamMap(r, "cell_upstreams", r.CellUpstreams, v.cell)
	v.upstreamMap(r, "plan_upstreams", r.PlanUpstreams, func(field, plan string) {
		v.plan(field, plan)
		if len(r.Tenants) == 0 && len(r.Plans) > 0 && !slices.Contains(r.Plans, plan) {
			v.warnf(warnNoEffect, field, "has no effect, because plans does not list the plan %q", plan)
		}
	})
}

func (v *validator) needsTenant(r *Route, key string) {
	if len(r.Plans)+len(r.Tenants) == 0 {
		v.errorf(key, "needs plans or tenants, so that every request has a tenant")
	}
}

func (v *validator) upstreamMap(r *Route, key string, upstreams map[string]string, checkName func(field, name string)) {
	if upstreams == nil || !v.Bounded(key, len(upstreams)) {
		return
	}
	if len(upstreams) == 0 {
		v.errorf(key, "the map is empty: add an upstream, or remove the key")
	}
	if r.Team == "" { // see usesOfIdentity
		v.needsTenant(r, key)
	}
	for _, name := range slices.Sorted(maps.Keys(upstreams)) {
		checkName(key+"."+name, name)
		if upstreams[name] == "" {
			v.errorf(key+"."+name, "expected the name of an upstream")
		}
	}
}

func (v *validator) cell(field, name string) {
	if !IsName(name) {
		v.errorf(field, "expected the name of a cell, such as c1, got %q", name)
	}
}

// placement checks the cell and the regions of a tenant.
func (v *validator) placement(t *Tenant) {
	if t.Cell != "" {
		v.cell("cell", t.Cell)
	}
	if t.Regions == nil {
		return
	}
	if len(*t.Regions) == 0 {
		v.errorf("regions", "the list is empty: add a region, or remove the key to allow all regions")
	}
	if err := CheckRegions(*t.Regions); err != nil {
		v.errorf("regions", "%v", err)
	}
}
