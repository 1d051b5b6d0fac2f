package node

import (
	"context"
	"errors"
	"slices"

	"github.com/meshgw/meshgw/internal/state/meshrecord"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/startup"

	"github.com/meshgw/meshgw/node/members/roster"
)

// openRecord opens the record of whether this node has its mesh's data, and of the mesh's ID. It has to be called
// after the route table is loaded, and before any state is saved.
func (g *gateway) openRecord() (err error) {
	dir := g.self.Dir
	tenantFiles, _ := dir.List("tenants") // the tenants report an error when they are loaded
	hasData := g.routes.HasTable() || len(tenantFiles) > 0 || dir.Exists("secrets.snapshot")
	if g.record, err = meshrecord.Open(dir, hasData, g.self.Log); err != nil {
		return err
	}
	if g.self.isAlone() && g.record.Status() == meshrecord.Empty {
		g.record.MarkComplete(true) // the node founds a mesh
	}
	g.establishment = startup.NewIDWatcher(startup.IDConfig{
		Record:     g.record,
		HasStarted: func() bool { return g.self.isAlone() || g.startup.IsDone() },
		HasData:    g.hasTenantOrSecret,
		HasPeer:    func() bool { return g.limitMesh.hasPeers() },
		Secret:     func() []byte { return g.limitState.MeshSecret() },
		Compare:    g.compareLimitSecrets,
	})
	return nil
}

func (g *gateway) hasTenantOrSecret() bool {
	return hasEntries(g.tenants.Map) || hasEntries(g.secrets.Map)
}

// noteIfAlone tells the record if nothing shows that this node has been part of a mesh. The states must be loaded.
func (g *gateway) noteIfAlone() {
	if len(members.SavedPeers(g.self.Dir)) == 0 && !g.hasTenantOrSecret() {
		g.record.MarkAlone()
	}
}

func hasEntries(m *saved.Map) bool {
	for range m.Values().All() {
		return true
	}
	return false
}

// comparedPeers is the number of peers, besides the seeds, with which a node compares its limit secret.
const comparedPeers = 8

func (g *gateway) compareLimitSecrets(ctx context.Context) {
	g.mesh.Push(limitsState)
	g.mesh.Fetch(ctx, limitsState, comparedPeers)
}

func (g *gateway) newFetcher() *startup.Fetcher {
	return startup.NewFetcher(startup.FetcherConfig{
		Mesh:      g.mesh.Mesh,
		Record:    g.record,
		States:    g.states,
		Routes:    routesState,
		Alone:     g.self.isAlone(),
		Committed: g.establishment.Changed,
		IsReady: func(id string) bool {
			return slices.ContainsFunc(g.members.Roster.Nodes(), func(n roster.Report) bool {
				return n.ID == id && n.Phase != "" && n.Phase != roster.Starting
			})
		},
	})
}

// saveStates writes the route table and the other states to disk.
func (g *gateway) saveStates() error { return errors.Join(g.routes.Flush(), g.states.Save()) }

// useCounts returns when the limiter applies the usage that a new node has fetched.
func (g *gateway) useCounts(ctx context.Context) {
	g.publishTables() // the limiter ignores the usage of limits that it does not know
	g.limiter.AwaitRecords(ctx)
}
