package node

import (
	"github.com/meshgw/meshgw/node/endpointdrains"
	"github.com/meshgw/meshgw/routetable"
)

// newEndpointDrains has to be called after the route table is loaded, and before the route file is applied.
func newEndpointDrains(n *Node) *endpointdrains.Drains {
	return endpointdrains.New(endpointdrains.Config{
		Now:    n.self.Now,
		Log:    n.self.Log,
		Mesh:   n.calls.Confirming(),
		Envoys: n.AwaitEnvoys,
		Table:  n.routes.Table,
		IsStored: func(upstream string) bool {
			return n.routes.Store().Trace(routetable.ID{Kind: routetable.KindUpstream, Name: upstream}, nil).There
		},
		CheckUpgraded: n.checkUpgraded,
		Changed:       func() { n.plane.RefreshEndpoints() },
		Enforce:       n.publishTables,
	}, n.routes.Table())
}
