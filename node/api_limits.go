package node

import (
	"context"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/routetable"
)

// limitService is the service by which nodes ask each other for limitUse. The request is the
// key, the response a JSON []api.LimitUse.
const limitService = "limits"

// limitStatus returns all limits of the table, with how many requests this node allowed and
// denied.
func (n *Node) limitStatus() []api.Limit {
	counts := map[string]dataplane.LimitStatus{}
	for _, c := range n.plane.Limits() {
		counts[c.Name] = c
	}
	table := n.routes.Table()
	all := []api.Limit{}
	for _, r := range table.Limits() {
		all = append(all, describeLimit(r))
		for _, own := range r.OwnRates() {
			all = append(all, describeLimit(own))
		}
	}
	for _, t := range table.Tenants() {
		if t.N > 0 || t.Concurrency > 0 {
			l := api.Limit{
				Name:        dataplane.TenantLimit(t.Name),
				Burst:       t.Burst,
				Concurrency: t.Concurrency,
				Scope:       "mesh",
				Shadow:      t.Shadow,
			}
			if t.Spec.Limits.Rate != nil {
				l.Rate = t.Spec.Limits.Rate.String()
			}
			all = append(all, l)
		}
	}
	for i := range all {
		c := counts[all[i].Name]
		all[i].Allowed = c.Allowed
		all[i].Refused = c.Refused
		all[i].WouldRefuse = c.WouldRefuse
	}
	return all
}

func describeLimit(r *routetable.CompiledLimit) api.Limit {
	l := api.Limit{
		Name:        r.Name,
		Burst:       r.Burst,
		Concurrency: r.Concurrency,
		Scope:       "mesh",
		Shadow:      r.Shadow,
		Cost:        r.Spec.Cost,
	}
	l.Weighted = r.Cost.Weights != nil
	l.ReserveMaxTokens = r.Cost.ReserveMaxTokens
	l.IncludeUsage = r.Cost.IncludeUsage
	if r.Spec.Rate != nil {
		l.Rate = r.Spec.Rate.String()
	}
	if r.PerNode {
		l.Scope = "node"
	} else if r.PerRegion {
		l.Scope = "region"
	}
	return l
}

// Limits returns the limits and the nodes that use them, as this node knows them or, with
// mesh, as all nodes do together. key selects a limit by name, or a key by its hash, a part
// of its name or a hidden value; if it is empty, all are returned. tenant=NAME selects only the keys
// of that tenant, if it exists.
func (n *Node) Limits(ctx context.Context, key string, mesh bool) []api.LimitUse {
	if !mesh {
		return n.limitUse(key)
	}
	var sum limits.Sum
	answers, unanswered := calls.Decode[[]api.LimitUse](n.calls.CallSupported(ctx, limitService, []byte(key)))
	tenant := n.tenantIn(key)
	for _, a := range answers {
		if tenant != nil { // a node that does not know the tenant also returns the tenants with longer names
			a.Value = limits.OnlyOfTenant(a.Value, tenant.Name)
		}
		sum.Add(a.Node, a.Value)
	}
	return sum.Limits(unanswered)
}

// limitUse returns the limits that have to do with key, as this node knows them.
func (n *Node) limitUse(key string) (used []api.LimitUse) {
	if tenant := n.tenantIn(key); tenant != nil {
		used = n.limiter.UsageOfTenant(n.limitStatus(), n.routes.Table(), tenant)
	} else {
		n.limiter.NameTenants(n.routes.Table())
		used = n.limiter.Usage(n.limitStatus(), key)
	}
	n.requestLister().AddRejected(used, key)
	return used
}

// tenantIn returns the tenant that a query of the form tenant=NAME names, or nil.
func (n *Node) tenantIn(query string) *routetable.CompiledTenant {
	name, namesTenant := strings.CutPrefix(query, "tenant=")
	if !namesTenant {
		return nil
	}
	return n.tenants.FindInService(n.routes.Table(), name)
}
