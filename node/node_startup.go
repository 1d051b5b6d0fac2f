package node

import (
	"context"
	"errors"

	"github.com/meshgw/meshgw/internal/state/meshrecord"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/routes/meshroutes"
	"github.com/meshgw/meshgw/node/startup"
)

// openRecord opens the record of whether this node has its mesh's data, and of the mesh's ID. It has to be called
// after the route table is loaded, and before any state is saved.
func (n *Node) openRecord() (err error) {
	dir := n.self.Dir
	tenantFiles, _ := dir.List("tenants") // the tenants report an error when they are loaded
	hasData := n.routes.HasTable() || len(tenantFiles) > 0 || dir.Exists("secrets.snapshot")
	if n.record, err = meshrecord.Open(dir, hasData, n.self.Log); err != nil {
		return err
	}
	if members.IsAlone(&n.self.Node) && n.record.Status() == meshrecord.Empty {
		n.record.MarkComplete(true) // the node founds a mesh
	}
	n.establishment = startup.NewIDWatcher(startup.IDConfig{
		Record:     n.record,
		HasStarted: func() bool { return members.IsAlone(&n.self.Node) || n.startup.IsDone() },
		HasData:    n.hasTenantOrSecret,
		HasPeer:    func() bool { return n.limitMesh.HasPeers() },
		Secret:     func() []byte { return n.limitState.MeshSecret() },
		Compare:    func(ctx context.Context) { startup.CompareLimitSecrets(ctx, n.mesh) },
	})
	return nil
}

func (n *Node) hasTenantOrSecret() bool {
	return startup.HasEntries(n.tenants.Map, n.secrets.Map, n.tokens.Map)
}

func (n *Node) newFetcher() *startup.Fetcher {
	return startup.NewFetcher(startup.FetcherConfig{
		Mesh:      n.mesh,
		Record:    n.record,
		States:    n.states,
		Routes:    meshroutes.StateName,
		Alone:     members.IsAlone(&n.self.Node),
		Committed: n.establishment.Changed,
	})
}

// saveStates writes the route table and the other states to disk.
func (n *Node) saveStates() error { return errors.Join(n.routes.Flush(), n.states.Save()) }

// useCounts returns when the limiter applies the usage that a new node has fetched.
func (n *Node) useCounts(ctx context.Context) {
	n.publishTables() // the limiter ignores the usage of limits that it does not know
	n.statements.ApplyOwnQuotas()
	n.limiter.AwaitRecords(ctx)
}
