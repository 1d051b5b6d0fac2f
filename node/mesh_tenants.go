package node

import (
	"cmp"

	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/node/tenants"
	"github.com/meshgw/meshgw/routetable"
)

// newTenants returns the stored tenants. They use the other parts of g only after it has been opened.
func newTenants(g *gateway) *tenants.Store {
	return tenants.New(tenants.Config{
		Now:         g.self.Now,
		Log:         g.self.Log,
		Tables:      g.tablesInService,
		OlderNodes:  func() []string { return members.Before(roster.LimitPlans, g.members.All()) },
		HasCaughtUp: func() bool { return isClosed(g.mesh.Synced(tenantsState)) },
		Mesh:        g.confirmingMesh(),

		WithoutBillingDays: func() []string { return members.Before(roster.LimitRegions, g.members.All()) },
		WithoutCells:       func() []string { return members.Before(roster.LimitLedger, g.members.All()) },
	})
}

// findTenant returns the tenant with a name, or nil. As for requests, the route table wins over the stored tenants.
func (g *gateway) findTenant(name string) *routetable.CompiledTenant {
	return cmp.Or(g.routes.Table().Tenant(name), g.tenants.Find(name))
}
