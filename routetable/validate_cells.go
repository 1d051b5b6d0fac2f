package routetable

import (
	"maps"
	"slices"
)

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

func (v *validator) upstreamMap(r *Route, key string, upstreams map[string]string, checkName func(field, name string)) {
	if upstreams == nil || !v.Bounded(key, len(upstreams)) {
		return
	}
	if len(upstreams) == 0 {
		v.errorf(key, "the map is empty: add an upstream, or remove the key")
	}
	if len(r.Plans)+len(r.Tenants) == 0 {
		v.errorf(key, "needs plans or tenants, so that every request has a tenant")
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
