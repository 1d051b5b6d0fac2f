package node

import (
	"cmp"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/tenants"
	"github.com/meshgw/meshgw/routetable"
)

// newTenants returns the stored tenants. They use the other parts of n only after it has been opened.
func newTenants(n *Node) *tenants.Store {
	return tenants.New(tenants.Config{
		Now:         n.self.Now,
		Log:         n.self.Log,
		Tables:      n.tablesInService,
		HasCaughtUp: func() bool { return loop.IsClosed(n.mesh.Synced(tenantsState)) },
		Mesh:        n.calls.Confirming(),
	})
}

// findTenant returns the tenant with a name, or nil. As for requests, the route table wins over the stored tenants.
func (n *Node) findTenant(name string) *routetable.CompiledTenant {
	return cmp.Or(n.routes.Table().Tenant(name), n.tenants.Find(name))
}
