package routes

import (
	"net/http"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// explainTenant adds what the route of e does with the requests of a tenant. rule is nil if no route matches, and t is
// nil if no tenant has the name.
func explainTenant(e *api.Explanation, rule *routetable.CompiledRoute, name string, t *routetable.CompiledTenant) {
	e.Upstream = ""
	if t == nil {
		e.Tenant = &api.ExplainedTenant{Name: name, Unknown: true}
		return
	}
	e.Tenant = &api.ExplainedTenant{Name: name, Plan: t.Plan, Cell: t.Cell, Regions: t.Regions.Names()}
	switch {
	case rule == nil:
	case t.Suspended && len(rule.Plans) > 0:
		e.Tenant.Status = http.StatusForbidden
		e.Tenant.Why = "the tenant is suspended"
	case !rule.AdmitsTenant(t):
		e.Tenant.Status = http.StatusForbidden
		e.Tenant.Why = "the route lists neither the tenant nor its plan"
	default:
		e.Upstream = upstreamsOf(rule.TargetsFor(t))
		e.Tenant.Why = rule.WhyUnserved(t)
		if e.Tenant.Why != "" {
			e.Tenant.Status = http.StatusServiceUnavailable
		}
	}
}

// findTenant returns the tenant that a rule of table knows by a name, or nil. rule may be nil.
func (r *Routes) findTenant(
	table *routetable.Table,
	rule *routetable.CompiledRoute,
	name string,
) *routetable.CompiledTenant {
	t := table.TenantsOf(rule).ByName(name)
	if t == nil {
		if stored := r.cfg.StoredTenants; stored != nil {
			return stored.Find(name)
		}
		return nil
	}
	if current := r.Table().Tenant(name); current != nil { // a table on trial moves no tenant
		t = new(*t)
		t.Cell = current.Cell
		t.Regions = current.Regions
	}
	return t
}
