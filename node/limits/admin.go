package limits

import (
	"context"
	"strings"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/node/traffic"
	"github.com/meshgw/meshgw/routetable"
)

// UseService is the service by which nodes ask each other for OwnUse. The request is the
// key, the response a JSON []api.LimitUse.
const UseService = "limits"

// Admin serves the admin calls for limits.
type Admin struct {
	Limiter       *Limiter
	Table         func() *routetable.Table
	FindTenant    func(name string) *routetable.CompiledTenant // returns nil if there is no such tenant
	Decisions     func() []api.Limit                           // returns the names of the limits, with the counts of this node's decisions
	Requests      traffic.RequestLister
	CallSupported calls.Caller
	Log           zerolog.Logger
}

// All returns all limits of the table, with how many requests this node allowed and
// denied.
func (a Admin) All() []api.Limit {
	counts := map[string]api.Limit{}
	for _, c := range a.Decisions() {
		counts[c.Name] = c
	}
	table := a.Table()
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
				Name:        live.TenantLimit(t.Name),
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
		Burst:       int64(RateOf(r).Size()),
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

// Use returns the limits and the nodes that use them, as this node knows them or, with
// mesh, as all nodes do together. key selects a limit by name, or a key by its hash, a part
// of its name or a hidden value; if it is empty, all are returned. tenant=NAME selects only the keys
// of that tenant, if it exists.
func (a Admin) Use(ctx context.Context, key string, mesh bool) []api.LimitUse {
	if !mesh {
		return a.Limiter.withOwnBursts(a.OwnUse(key))
	}
	var sum Sum
	answers, unanswered := calls.Decode[[]api.LimitUse](a.CallSupported(ctx, UseService, []byte(key)))
	tenant := a.tenantIn(key)
	for _, answer := range answers {
		if tenant != nil { // a node that does not know the tenant also returns the tenants with longer names
			answer.Value = OnlyOfTenant(answer.Value, tenant.Name)
		}
		sum.Add(answer.Node, answer.Value)
	}
	return a.Limiter.withOwnBursts(sum.Limits(unanswered))
}

// ShowDescriptors replaces the hashes of the descriptor values that the route table names with these values. Such a
// value may be an API key, so the result is only for callers who may read the table's secrets.
func (a Admin) ShowDescriptors(used []api.LimitUse) {
	entries := map[string][]string{}
	for _, l := range a.Table().Limits() {
		if d := l.Spec.Descriptor; d != nil {
			entries[l.Name] = d.Entries
		}
	}
	for i := range used {
		showFixedValues(a.Limiter.Secret(), used[i].Keys, entries[used[i].Name])
	}
}

// OwnUse returns the limits that have to do with key, as this node knows them.
func (a Admin) OwnUse(key string) (used []api.LimitUse) {
	if tenant := a.tenantIn(key); tenant != nil {
		used = a.Limiter.UsageOfTenant(a.All(), a.Table(), tenant)
	} else {
		a.Limiter.NameTenants(a.Table())
		used = a.Limiter.Usage(a.All(), key)
	}
	a.Requests.AddRejected(used, key)
	return used
}

// tenantIn returns the tenant that a query of the form tenant=NAME names, or nil.
func (a Admin) tenantIn(query string) *routetable.CompiledTenant {
	name, namesTenant := strings.CutPrefix(query, "tenant=")
	if !namesTenant {
		return nil
	}
	return a.FindTenant(name)
}
