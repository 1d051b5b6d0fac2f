package node

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/enroll"
	"github.com/meshgw/meshgw/internal/sched/loop"
	"github.com/meshgw/meshgw/internal/state/rotating"
	"github.com/meshgw/meshgw/internal/state/states"
	"github.com/meshgw/meshgw/node/bans"
	"github.com/meshgw/meshgw/node/calls"
	"github.com/meshgw/meshgw/node/credentials"
	"github.com/meshgw/meshgw/node/datadir"
	"github.com/meshgw/meshgw/node/drift"
	"github.com/meshgw/meshgw/node/health"
	"github.com/meshgw/meshgw/node/internal/availability"
	"github.com/meshgw/meshgw/node/internal/endpointsets"
	"github.com/meshgw/meshgw/node/internal/listeners"
	"github.com/meshgw/meshgw/node/internal/members"
	"github.com/meshgw/meshgw/node/internal/reach"
	"github.com/meshgw/meshgw/node/internal/secrets"
	"github.com/meshgw/meshgw/node/internal/startup"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/links"
	"github.com/meshgw/meshgw/node/table"
	"github.com/meshgw/meshgw/node/trials"
	"github.com/meshgw/meshgw/telemetry"
)

// longestHold is how long after the start the requests of shared limits may wait for the node to know its peers.
const longestHold = 5 * time.Second

// gateway is a running node. It creates the parts (open.go), passes events between them, and starts and stops them.
// The work itself belongs in the parts. Each part has a constructor that takes what the part needs.
type gateway struct {
	self   *localNode
	opened chan struct{} // closed when open has returned

	// open sets the other fields. They do not change afterwards.

	mesh    *meshRef
	members *members.List
	reach   *reach.Monitor
	calls   *meshCalls
	states  *states.Table
	peers   *members.PeerSaver
	gone    members.GoneMembers // used only by memberChanged

	routes      *table.Routes
	trials      *trials.Trials
	limitState  *limits.State
	limiter     *limits.Limiter
	limitMesh   limitMesh
	bans        *bans.Bans
	sets        *endpointsets.Sets
	secrets     *secrets.Secrets
	tickets     *rotating.Keys // of TLS sessions
	credentials *credentials.Store
	meshTLS     *credentials.MeshTLS
	enrollment  *enroll.Node // nil unless the mesh certificate is automatic
	automatic   *automaticTLS
	needs       *requirements
	features    features

	ports          *listeners.FromSettings
	tableListeners *listeners.FromTable
	addresses      *listeners.Addresses
	admin          adminPort
	dns            *meshDNS
	plane          *dataplane.Server

	report        *availability.Report
	rotation      *availability.Rotation
	startup       *startup.Startup
	availability  *availability.Manager
	observability *observability

	health      *health.State
	tallies     *members.Tallies
	drift       drift.Watch
	convergence *drift.Convergence
	regionLinks *links.Links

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
		Ref: s.Ref, Table: s.Table, All: s.All, Split: s.Split, Key: s.Key, Preview: s.Preview, Counter: s.Counter,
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
	g.limiter.MembersChanged()
	g.automatic.membersChanged()
	for _, id := range g.gone.Update(m.Name, change, g.members.Roster.Nodes()) {
		g.members.Roster.Delete(id)
		g.health.DeleteNode(id)
	}
}

func (g *gateway) gossipConfig(queries map[string]func([]byte) []byte, services map[string]gossip.Service) gossip.Config {
	c := g.self.Config.Gossip
	encrypted, _ := datadir.ReadJSON[map[string]uint64](g.self.Dir, keyUsageFile) // without it, keys seem to be newer than they are
	var secure *gossip.StreamTLS
	if g.meshTLS.Enabled() {
		secure = &gossip.StreamTLS{Client: g.meshTLS.StreamClient, Server: g.meshTLS.StreamServer, Prefer: c.Streams == "prefer"}
	}
	services[calls.RelayService] = func(q []byte) ([]byte, error) { return calls.ServeRelay(q, g.self.Now, g.mesh.Call) } // for callAll of others
	return gossip.Config{
		Name: g.self.Config.Node.Name, ID: g.self.Identity.ID, Region: g.self.Config.Node.Region,
		Bind: c.Bind, Advertise: c.Advertise, RPC: c.RPC, RPCAuth: string(c.RPCAuth),
		Seeds: c.Join, Peers: members.SavedPeers(g.self.Dir), Profile: gossip.Profile(c.Profile), KeyringFile: c.KeyringFile, ReplaceFile: datadir.ReplaceAnywhere, Sealed: encrypted,
		ReconnectTimeout: c.ForgetFailedAfter,
		TLS:              secure, Queries: queries, Services: services,
		Datagrams: g.states.Datagrams(),
		OnChange:  g.memberChanged,
		OnMove: func() {
			g.report.Publish()
			g.addresses.Moved()
		},
		OnLeaveCommand: func() { g.limiter.Retire() },
		Network:        g.self.env.Gossip,
	}
}

func (g *gateway) planeConfig() dataplane.Config {
	var link func(node string) *tls.Config
	if g.self.Config.Listen.Mesh != "" {
		link = g.meshTLS.LinkClient
	}
	var linkRevoked func([]*x509.Certificate) bool
	if g.enrollment != nil {
		linkRevoked = g.enrollment.IsRevokedLink
	}
	var traced func(*telemetry.Record)
	if g.observability.spans != nil {
		traced = g.observability.spans.Add
	}
	var challenge func(host, token string) string
	if c := g.automatic.certificates; c != nil {
		challenge = c.HTTPChallenge
	}
	live := g.self.Live.Load()
	return dataplane.Config{
		Link: link, LinkRevoked: linkRevoked, Challenge: challenge, Traced: traced, TraceRatio: live.Tracing.Ratio,
		Node: g.self.Config.Node.Name, Region: g.self.Config.Node.Region,
		TrustedProxies: live.TrustedProxies,
		ForwardedHost:  live.Forwarded.Host, ForwardedPrefix: live.Forwarded.Prefix, ForwardedCert: live.Forwarded.Cert,
		ForwardedHeaders: live.ForwardedHeaders,
		ProxyProtocol:    live.ProxyProtocol,
		MaxInflight:      live.MaxInflight,
		MaxConns:         live.MaxConns,
		MaxConnsPerIP:    live.MaxConnsPerIP,
		AccessLog:        g.self.accessLog(),
		Control:          g.addresses.IsManagementAddr,
		Banned:           g.bans.Contains,
		EndpointSets:     g.sets,
		Secrets:          g.secrets.Find,
		DrainFinish:      live.Drain.FinishIn,
		Traffic:          g.observability.traffic,
		Requests:         g.observability.requests,
		Limiter:          g.limiter,
		Secret:           g.limiter.Secret,
		Credentials:      g.credentials,
		Features:         g.features.all,
		Now:              g.self.Now,
		Dial:             g.self.env.Dial,
		Resolve:          g.self.env.Resolve,
		SocketDirs:       g.self.Config.SocketDirs,

		IdleTimeout: live.IdleTimeout, ProxyIdleTimeout: live.ProxyIdleTimeout,
		MaxRequestLine: g.self.Config.MaxRequestLine, MaxHeader: g.self.Config.MaxHeader,
	}
}

// serve runs all parts until ctx ends or the node leaves the mesh, and then stops them in
// order. admin and loops run beside them.
func (g *gateway) serve(ctx context.Context, admin func(context.Context) error, loops ...func(context.Context)) error {
	group, inner := errgroup.WithContext(context.WithoutCancel(ctx))
	g.releaseRequests = g.limiter.HoldRequests(longestHold)
	defer g.releaseRequests()
	plane := startTask(inner, group, func(ctx context.Context) error { return g.plane.Serve(ctx, g.ports.ForRequests...) })
	limiter := startTask(inner, group, func(ctx context.Context) error { g.limiter.Run(ctx); return nil })
	mesh := startTask(inner, group, func(ctx context.Context) error {
		err := g.mesh.Run(ctx)
		if errors.Is(err, gossip.ErrLeft) { // Serf has stopped before the departure was complete
			g.drainAfterLeaving(ctx)
		}
		return err
	})
	rest, endRest := context.WithCancel(inner)
	defer endRest()
	group.Go(func() error { return admin(rest) })
	group.Go(func() error { return g.startup.Run(rest) })
	if g.observability.spans != nil {
		group.Go(func() error { return g.observability.spans.Run(rest) })
	}
	for _, run := range append(loops, g.loops()...) {
		group.Go(func() error { run(rest); return nil })
	}
	group.Go(func() error {
		defer endRest()
		select {
		case <-ctx.Done():
			g.availability.DrainForStop(inner)
			g.limiter.Retire()
			g.mesh.Leave() // before the plane ends: it takes seconds, in which clients are still accepted
		case <-g.mesh.LeftByCommand():
			g.drainAfterLeaving(inner)
		case <-mesh.done:
		case <-inner.Done():
		}
		plane.stop()
		limiter.stop() // before the mesh, so that leases can be given back
		mesh.stop()
		return nil
	})
	select {
	case <-g.mesh.Started():
	case <-inner.Done():
		return group.Wait()
	}
	g.startup.Wait(rest)
	if ctx.Err() == nil && rest.Err() == nil { // not stopped meanwhile
		if g.startup.IsDone() {
			g.availability.StartServing()
		} else {
			group.Go(func() error { g.availability.BecomeReady(rest); return nil }) // inner lasts until it returns
		}
		g.addresses.Announce(g.routes.Table().Version())
	}
	err := group.Wait()
	if errors.Is(err, gossip.ErrLeft) {
		err = nil
	}
	return err
}

func (g *gateway) drainAfterLeaving(ctx context.Context) {
	g.self.Log.Info().Msg("left the mesh because of serf leave")
	g.availability.DrainForStop(ctx)
}

// loops returns the parts that need no special order at the end.
func (g *gateway) loops() []func(context.Context) {
	health := healthExchange{
		health: g.health, mesh: g.mesh.Mesh, plane: g.plane, members: g.members, reach: g.reach, self: g.report.State, trials: g.trials.Holders,
	}
	if g.enrollment != nil {
		health.revoked = g.enrollment.Shunned
	}
	sendTally := func(node string, message []byte) { g.mesh.SendDatagram(node, nodesState, message) }
	all := []func(context.Context){
		func(ctx context.Context) { g.tallies.Run(ctx, g.self.Identity.ID, g.members, sendTally) },
		g.routes.Run, g.states.Run, health.run, g.peers.Run, g.credentials.Run, g.bans.Run, g.observability.reports.Run, g.trials.Run, g.tickets.Run,
		g.reach.Run, g.report.Introduce, g.availability.FollowRotationRequests,
		func(ctx context.Context) { loop.Every(ctx, diskProbeInterval, func(time.Time) { g.self.Dir.Probe() }) },
		func(ctx context.Context) { g.availability.ReportLoad(ctx, &g.drift) },
		func(ctx context.Context) { members.WarnIsolated(ctx, g.mesh.Mesh, g.self.Log) },
		func(ctx context.Context) { members.LogUnsupported(ctx, g.members, g.self.Log) },
		func(ctx context.Context) { g.convergence.Run(ctx, g.members.ServedTables) },
		func(ctx context.Context) { g.sets.Run(ctx, g.self.Log) },
		func(ctx context.Context) {
			loop.Every(ctx, time.Second, func(time.Time) { members.MarkStopped(g.mesh.Mesh, g.members, g.self.Log) })
		},
		g.tableListeners.Run,
	}
	all = append(all, g.dns.loops()...)
	if c := g.automatic.certificates; c != nil {
		all = append(all, c.Run)
	}
	if !g.self.IsSimulated { // there is a real network to test
		all = append(all, g.regionLinks.Run)
	}
	return all
}
