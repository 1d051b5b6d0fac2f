package routetable

import (
	"fmt"
	"iter"
	"maps"
	"slices"
)

// This file has the keys cell_upstreams and plan_upstreams, by which a request's tenant chooses the upstream.

// tenantTargets has the positions in Rule.Targets of the upstreams that tenants choose.
type tenantTargets struct {
	byCell map[string]int
	byPlan map[string]int
}

// RoutesByTenant reports whether the route has cell_upstreams or plan_upstreams.
func (r *Route) RoutesByTenant() bool { return r.CellUpstreams != nil || r.PlanUpstreams != nil }

// forwards reports whether the route has a key that proxies requests.
func (r *Route) forwards() bool { return r.Upstream != "" || r.Split != nil || r.RoutesByTenant() }

// tenantAction returns the key of a map that takes the place of upstream and split, or "".
func (r *Route) tenantAction() string {
	if r.Upstream != "" || r.Split != nil {
		return ""
	}
	return firstSet([]choice{{"cell_upstreams", r.CellUpstreams != nil}, {"plan_upstreams", r.PlanUpstreams != nil}})
}

// tenantUpstreams yields the field and the name of each upstream in the two maps.
func (r *Route) tenantUpstreams() iter.Seq2[string, string] {
	return func(yield func(field, name string) bool) {
		if !r.RoutesByTenant() {
			return
		}
		more := true
		for _, cell := range slices.Sorted(maps.Keys(r.CellUpstreams)) {
			more = more && yield("cell_upstreams."+cell, r.CellUpstreams[cell])
		}
		for _, plan := range slices.Sorted(maps.Keys(r.PlanUpstreams)) {
			more = more && yield("plan_upstreams."+plan, r.PlanUpstreams[plan])
		}
	}
}

// SplitTargets returns the targets of upstream or split. They come first in Targets.
func (r *CompiledRoute) SplitTargets() []Target {
	return r.Targets[:len(r.Targets)-len(r.byTenant.byCell)-len(r.byTenant.byPlan)]
}

// FollowsCell reports whether the cell of a tenant chooses the upstream. t may be nil.
func (r *CompiledRoute) FollowsCell(t *CompiledTenant) bool {
	return r.byTenant.byCell != nil && t != nil && t.Cell != ""
}

// TargetIndexFor returns the position in Targets of a tenant's upstream, or -1 if the route's other action applies.
// ok is false if the route has no upstream for the tenant. t may be nil.
func (r *CompiledRoute) TargetIndexFor(t *CompiledTenant) (i int, ok bool) {
	if r.byTenant.byCell == nil && r.byTenant.byPlan == nil {
		return -1, true
	}
	if r.FollowsCell(t) {
		if i, ok = r.byTenant.byCell[t.Cell]; !ok {
			return -1, false
		}
		return i, true
	}
	if t != nil {
		if i, ok = r.byTenant.byPlan[t.Plan]; ok {
			return i, true
		}
	}
	return -1, r.Weight > 0
}

// TargetsFor returns the targets that can get the requests of a tenant, which may be nil.
func (r *CompiledRoute) TargetsFor(t *CompiledTenant) []Target {
	switch i, ok := r.TargetIndexFor(t); {
	case !ok:
		return nil
	case i >= 0:
		return r.Targets[i : i+1]
	}
	return r.SplitTargets()
}

// WhyUnserved returns why the route responds with 503 to requests of a tenant even while all endpoints work. It
// returns "" if there is no such reason.
func (r *CompiledRoute) WhyUnserved(t *CompiledTenant) string {
	if _, ok := r.TargetIndexFor(t); !ok {
		switch {
		case r.FollowsCell(t):
			return "cell_upstreams does not list the cell " + t.Cell
		case t.Plan != "":
			return fmt.Sprintf("the route has no upstream for the plan %s without a cell that it lists", t.Plan)
		}
		return "the route has no upstream for a tenant without a plan or a cell that it lists"
	}
	for _, target := range r.TargetsFor(t) {
		switch u := target.Upstream; {
		case u.ServesRegions(t.Regions):
		case u.endpointRegions.hasUnknown:
			return fmt.Sprintf(
				"upstream %s has an endpoint without a region, so it serves no tenant with regions",
				u.Name,
			)
		default:
			return fmt.Sprintf("upstream %s has no endpoint in the regions %s", u.Name, t.Regions)
		}
	}
	return ""
}
