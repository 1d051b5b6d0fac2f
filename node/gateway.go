package node

import (
	"sync"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/gossip/retiredkeys"
	"github.com/meshgw/meshgw/internal/state/meshrecord"
	"github.com/meshgw/meshgw/internal/state/rotating"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/availability"
	"github.com/meshgw/meshgw/node/backup"
	"github.com/meshgw/meshgw/node/bans"
	"github.com/meshgw/meshgw/node/endpointsets"
	"github.com/meshgw/meshgw/node/enroll"
	"github.com/meshgw/meshgw/node/health"
	"github.com/meshgw/meshgw/node/keystore"
	"github.com/meshgw/meshgw/node/listeners"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/reach"
	"github.com/meshgw/meshgw/node/routes/drift"
	"github.com/meshgw/meshgw/node/secrets"
	"github.com/meshgw/meshgw/node/startup"

	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/regions"
	"github.com/meshgw/meshgw/node/routes"
	"github.com/meshgw/meshgw/node/routes/trials"
	"github.com/meshgw/meshgw/node/tenants"
	"github.com/meshgw/meshgw/routetable"
)

// gateway is a running node. It creates the parts (gateway_open.go), passes events between them, and starts and stops
// them (gateway_serve.go). The work itself belongs in the parts.
// Each part has a constructor that takes what the part needs.
type gateway struct {
	self   *localNode
	opened chan struct{} // closed when open has returned

	// open sets the other fields. They do not change afterwards.

	mesh    *meshRef
	members *members.List
	reach   *reach.Monitor
	calls   *meshCalls
	states  *saved.Table
	record  *meshrecord.Record
	peers   *members.PeerSaver
	gone    members.GoneMembers // used only by memberChanged

	routes      *routes.Routes
	trials      *trials.Trials
	limitState  *limits.State
	limiter     *limits.Limiter
	limitMesh   limitMesh
	bans        *bans.Bans
	sets        *endpointsets.Sets
	secrets     *secrets.Secrets
	tenants     *tenants.Store
	tickets     *rotating.Keys // the keys of TLS session tickets
	retiredKeys *retiredkeys.List
	credentials *keystore.Store
	meshTLS     *keystore.MeshTLS
	enrollment  *enroll.Node // nil unless the mesh certificate is automatic
	automatic   *automaticTLS
	needs       *requirements
	features    features
	lastBackup  *backup.LastSave

	ports          *listeners.FromSettings
	tableListeners *listeners.FromTable
	addresses      *listeners.Addresses
	admin          adminPort
	dns            *meshDNS
	plane          *dataplane.Server

	report        *availability.Report
	rotation      *availability.Rotation
	startup       *startup.Startup
	establishment *startup.IDWatcher
	availability  *availability.Manager
	observability *observability

	health      *health.State
	tallies     *members.Tallies
	drift       drift.Watch
	convergence *drift.Convergence
	regionLinks *regions.Links

	publishMu sync.Mutex // held from reading the tables until the data plane serves them

	releaseRequests func() // set by serve: see limits.Limiter.HoldRequests
}

// secretsChanged has upstreams and credentials use the secrets as they are now.
func (g *gateway) secretsChanged() {
	g.plane.RefreshEndpoints()
	g.credentials.Reload()
	if err := g.tableListeners.Reload(); err != nil {
		g.self.Log.Error().Err(err).Msg("certificates of listeners not reloaded; the old ones stay in use")
	}
	g.plane.RecheckClientCertificates()
	g.tableListeners.Sync() // a listener may have waited for its certificate
}

// useStates puts the states that a starting node has fetched into use, without the usual delay. It returns why
// a listener is not open, or "".
func (g *gateway) useStates() string {
	g.publishTables()
	g.tableListeners.Sync()
	return g.tableListeners.WhyClosed()
}

// tableServed passes a new table to the data plane and reports its version.
func (g *gateway) tableServed() {
	g.publishTables()
	g.tableListeners.Sync()
	g.automatic.setRoutes(g.routes.Table())
	g.report.Publish()
	g.tallies.TableChanged()
}

// publishTables has the data plane serve the current table, and that of the running trial to its
// share of the clients.
func (g *gateway) publishTables() {
	g.publishMu.Lock()
	defer g.publishMu.Unlock()
	table := g.routes.Table()
	s := g.trials.Serving(table)
	if s == nil {
		g.features.prepare(table, nil)
		g.plane.Publish(table)
		g.credentials.Retain(table)
		return
	}
	g.features.prepare(table, s.Table)
	g.plane.PublishWithTrial(table, &dataplane.Trial{
		Ref:     s.Ref,
		Table:   s.Table,
		All:     s.All,
		Split:   s.Split,
		Key:     s.Key,
		Preview: s.Preview,
		Counter: s.Counter,
	})
	g.credentials.RetainAll(table, s.Table)
}

// memberChanged saves the peers at once, because a node without seeds could not rejoin after a
// crash. It also deletes the reports of a member that Serf has removed.
func (g *gateway) memberChanged(m gossip.Member, change gossip.Change) {
	g.peers.PeersChanged()
	if change == gossip.Joined && !m.Self {
		g.report.PeerJoined()
	}
	if m.Node && !m.Self {
		g.record.MarkJoined()
	}
	g.limiter.MembersChanged()
	g.automatic.membersChanged()
	for _, id := range g.gone.Update(m.Name, change, g.members.Roster.Nodes()) {
		g.members.Roster.Delete(id)
		g.health.DeleteNode(id)
	}
}

// tablesInService returns the route table, and the table of the running trial if there is one.
func (g *gateway) tablesInService() []*routetable.Table {
	table := g.routes.Table()
	if s := g.trials.Serving(table); s != nil {
		return []*routetable.Table{table, s.Table}
	}
	return []*routetable.Table{table}
}
