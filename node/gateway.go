package node

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/background"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/logs"
	"github.com/meshgw/meshgw/node/bans"
	"github.com/meshgw/meshgw/node/calls"
	"github.com/meshgw/meshgw/node/certificates"
	"github.com/meshgw/meshgw/node/config"
	"github.com/meshgw/meshgw/node/credentials"
	"github.com/meshgw/meshgw/node/datadir"
	"github.com/meshgw/meshgw/node/drift"
	"github.com/meshgw/meshgw/node/health"
	"github.com/meshgw/meshgw/node/internal/endpointsets"
	"github.com/meshgw/meshgw/node/internal/saved"
	"github.com/meshgw/meshgw/node/internal/secrets"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/links"
	"github.com/meshgw/meshgw/node/machine"
	"github.com/meshgw/meshgw/node/table"
	"github.com/meshgw/meshgw/node/traffic"
	"github.com/meshgw/meshgw/node/trials"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/roster"
	"github.com/meshgw/meshgw/telemetry"
	"github.com/meshgw/meshgw/tracing"
)

// Names of the replicated states. Other nodes know them, so they cannot change.
const (
	nodesState    = "nodes" // also for datagrams
	routesState   = "routes"
	healthState   = "health" // also for datagrams
	limitsState   = "limits" // also for datagrams
	bansState     = "bans"
	rotationState = "asks"
	trialsState   = "trials" // also for datagrams

	endpointSetsState = "endpoint-sets"
	secretsState      = "secrets"

	workloadDatagrams = "workload" // sent by nodes of version 0.3.0; they are discarded without counting as errors

	certificatesState = "certificates"
)

// gateway is a running node: it owns all parts, starts and stops them, and exchanges reports
// with the mesh.
type gateway struct {
	availability
	observability
	ports listeners

	mesh        *gossip.Mesh
	members     members
	limiter     *limits.Limiter
	bans        *bans.Bans
	sets        *endpointsets.Sets
	secrets     *secrets.Secrets
	trials      *trials.Trials
	credentials *credentials.Store
	meshTLS     *credentials.MeshTLS

	certificates *certificates.Automatic // nil = no name gets one by ACME

	health      *health.State
	tallies     *tallies
	drift       drift.Watch
	convergence *drift.Convergence
	regionLinks *links.Links

	tableListeners tableListeners
	peers          peerSaver

	publishMu sync.Mutex // held from reading the tables until the data plane serves them

	announced atomic.Bool // the ready file is written, or about to be
}

// base is what all parts of a node use.
type base struct {
	cfg      config.Config                 // what the node has started with
	live     atomic.Pointer[config.Config] // the same, or what was reloaded since, for the live settings: see config.Setting.Live
	env      Environment
	skew     atomic.Int64 // offset of the wall clock in ns; see SetClock
	build    string
	logs     *logs.Log
	log      zerolog.Logger // for events
	started  time.Time
	dir      *datadir.Dir
	identity datadir.Identity
}

// availability decides whether this node takes requests, and tells the mesh.
type availability struct {
	base
	routes    *table.Routes
	plane     *dataplane.Server
	report    selfReport
	discovery *tableDiscovery
	rotation  rotation
	opened    chan struct{} // closed when gateway.open has returned
}

// observability is what a node records of itself and of requests.
type observability struct {
	registry *prometheus.Registry
	requests *telemetry.Ring
	traffic  *telemetry.Traffic
	reports  *traffic.Reports
	spans    *tracing.Exporter // nil if tracing is off
}

func (g *gateway) init(cfg config.Config, build string, log *logs.Log) {
	g.cfg, g.build, g.logs = cfg, build, log
	g.live.Store(&cfg)
	g.opened, g.peers.changed, g.peers.gone = make(chan struct{}), make(chan struct{}, 1), goneMembers{}
	g.tallies = newTallies()
	g.log = namedLog(log.Events, cfg.Node)
	g.tableListeners.open, g.tableListeners.failed = map[string]*tableListener{}, map[string]string{}
	g.report.phase.Store(new(roster.Starting))
	g.report.load.Store(&roster.Load{})
	g.report.weight.Store(int64(cfg.Node.Weight))
}

// namedLog adds the node and its region to each log line.
func namedLog(log zerolog.Logger, node config.Identity) zerolog.Logger {
	return log.With().Str("node", node.Name).Str("region", node.Region).Logger()
}

// open acquires everything that may be missing or in use. queries and services are the
// handlers for Serf queries and for calls of other nodes.
func (g *gateway) open(queries map[string]func([]byte) []byte, services map[string]gossip.Service) error {
	g.env = g.env.withSkew(&g.skew)
	g.started = g.env.now()
	limitState, err := g.openDataDir()
	if err != nil {
		return err
	}
	if g.spans, err = newExporter(&g.cfg, g.build, g.log); err != nil {
		return err
	}
	g.limiter = limits.New(g.identity, limitMesh{g}, limitState, g.log)
	g.members.roster.Arrived = g.limiter.MembersChanged
	if g.meshTLS, err = credentials.LoadMeshTLS(g.cfg.Node.Name, g.cfg.MeshTLS, g.env.now); err != nil {
		return err
	}
	if err := g.createCertificates(); err != nil {
		return err
	}
	g.rotation.requests = newRotationRequests()
	g.trials = trials.New(trials.Config{
		Node: g.cfg.Node.Name, ID: g.identity.ID, Incarnation: g.identity.Incarnation, Routes: g.routes, Mesh: trialMesh{g}, Now: g.env.now, Log: g.log,
	})
	states := map[string]gossip.State{
		nodesState: g.members.roster, routesState: g.routes.Store(), healthState: g.health,
		limitsState: limitState, bansState: g.bans, endpointSetsState: g.sets, rotationState: g.rotation.requests, trialsState: g.trials,
	}
	if g.sharesCertificates() {
		states[certificatesState] = g.certificates.Store()
	}
	if g.encryptsGossip() {
		states[secretsState] = g.secrets
	}
	if g.mesh, err = gossip.New(g.gossipConfig(queries, services), states, g.log); err != nil {
		return err
	}
	g.members.mesh = g.mesh
	g.peers.mesh, g.peers.dir, g.peers.log = g.mesh, g.dir, g.log
	g.prepareReport()
	if g.ports.adminTokens, err = readAdminTokens(&g.cfg); err != nil {
		return err
	}
	if err := g.openListeners(); err != nil {
		return err
	}
	g.ports.adminLocal = g.newLocalAccess()
	if err := g.routes.ApplyFile(); err != nil {
		return err
	}
	g.discovery = g.newTableDiscovery()
	g.createDataPlane()
	g.openAndClose()
	return nil
}

// openDataDir opens the data directory and loads the state of earlier runs.
func (g *gateway) openDataDir() (limitState *limits.State, err error) {
	if g.dir, err = datadir.Open(g.cfg.DataDir, g.log); err != nil {
		return nil, err
	}
	if g.identity, err = g.dir.BeginAs(g.cfg.Node.Name); err != nil {
		return nil, err
	}
	g.members.roster, g.members.last = roster.New(g.identity.ID, g.identity.Incarnation), new(atomic.Pointer[membersAt])
	g.health = health.New(g.identity.ID, g.identity.Incarnation, g.cfg.Node.Region)
	g.credentials = credentials.New(g.dir, g.isForbiddenAddr, g.log)
	g.routes, err = table.Open(table.Config{
		Node: g.cfg.Node.Name, File: g.cfg.RoutesFile, Upstream: g.cfg.Upstream, Alone: g.isAlone(), Now: g.env.now, Unsupported: dataplane.Unsupported, Lacks: g.lacks,
		Secret: func() *quota.Secret { return g.limiter.Secret() },
	}, g.dir, g.log)
	if err != nil {
		return nil, err
	}
	if limitState, err = limits.OpenState(g.dir, g.env.now, g.log); err != nil {
		return nil, err
	}
	if g.bans, err = bans.Open(bans.Config{Node: g.cfg.Node.Name, Now: g.env.now, Push: func() { g.mesh.Push(bansState) }}, g.dir, g.log); err != nil {
		return nil, err
	}
	g.sets, err = endpointsets.Open(g.cfg.Node.Region, g.env.now, saved.Config{
		Dir: g.dir, Push: func() { g.mesh.Push(endpointSetsState) }, Changed: func() { g.plane.RefreshEndpoints() }, Log: g.log,
	})
	g.secrets = secrets.New(g.encryptsGossip, g.env.now, saved.Config{
		Dir: g.dir, Push: func() { g.mesh.Push(secretsState) }, Changed: g.secretsChanged, Log: g.log,
	})
	g.credentials.UseSecrets(g.secrets.Find)
	return limitState, err
}

// encryptsGossip reports whether this node has a gossip key. Without one, secrets must not leave the
// machine.
func (b *base) encryptsGossip() bool { return b.cfg.Gossip.KeyringFile != "" }

// secretsChanged has upstreams and credentials use the secrets as they are now.
func (g *gateway) secretsChanged() {
	g.plane.RefreshEndpoints()
	g.credentials.Reload()
	if err := g.tableListeners.reload(); err != nil {
		g.log.Error().Err(err).Msg("certificates of listeners not reloaded; the old ones stay in use")
	}
	g.plane.RecheckClientCertificates()
}

// isAlone reports whether this node knows no other, from its settings or an earlier run.
func (b *base) isAlone() bool { return len(b.cfg.Gossip.Join) == 0 && len(savedPeers(b.dir)) == 0 }

// prepareReport sets what this node reports about itself.
func (g *gateway) prepareReport() {
	r := &g.report
	r.constant = roster.Node{
		ID: g.identity.ID, Incarnation: g.identity.Incarnation,
		Name: g.cfg.Node.Name, Region: g.cfg.Node.Region, Zone: g.cfg.Node.Zone, Build: g.build, StartedAt: g.started.UnixMilli(),
	}
	if g.sharesCertificates() {
		r.constant.Authority = g.cfg.ACME.Directory
	}
	r.roster, r.routes, r.push = g.members.roster, g.routes.Report, func() { g.mesh.Push(nodesState) }
	r.tallied = func() bool { return understood(g.members.all()) >= roster.Tallies }
	r.listen = func() roster.Listen { return rosterListen(g.listenAddrs()) }
	r.listeners = func() string {
		return strings.Join(slices.Concat(g.cfg.Listen.Names(), slices.Sorted(maps.Keys(g.tableListeners.addresses()))), ",")
	}
}

// createDataPlane creates the data plane with the current table.
func (g *gateway) createDataPlane() {
	g.requests = telemetry.NewRing(g.cfg.Requests.Records, g.cfg.Requests.Bytes)
	g.traffic = telemetry.NewTraffic()
	g.traffic.SetYield(background.Yield)
	g.reports = traffic.New(traffic.Config{
		Node: g.cfg.Node.Name, Region: g.cfg.Node.Region, Now: g.env.now, CPU: func() float64 { return g.report.load.Load().CPU },
		Members: func() int { return len(g.mesh.Members()) }, CallAll: g.callAll, Call: g.callNode,
	}, g.traffic)
	g.registry = prometheus.NewRegistry()
	g.registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	g.convergence = drift.NewConvergence(g.registry)
	g.plane = dataplane.New(g.planeConfig(), g.log, g.registry)
	g.plane.Publish(g.routes.Table())
	g.credentials.Retain(g.routes.Table())
	g.updateCertificateNames()
	g.regionLinks = links.New(links.Config{
		Region: g.cfg.Node.Region, Enabled: g.cfg.Listen.Mesh != "", Nodes: g.members.linkedNodes, Table: g.routes.Table, SetRegions: g.sets.Regions,
		Secure: g.meshTLS.LinkClient,
	}, g.log)
	g.routes.Start(table.Hooks{
		MissingFor: g.missingFor, UnknownListeners: g.unknownListeners, NodeListeners: g.nodeListeners, WatchedFiles: g.members.watchedFiles, WatchedElsewhere: g.members.watchedElsewhere, Lacks: g.lacks, LacksForListeners: g.lacksForListeners, Obstacle: g.obstacle, Try: g.tryFile,
		ExplainTrial: g.trials.Explain, IsSetAside: g.members.haveSetAside,
		Edited: func() {
			g.mesh.Push(routesState)
			g.convergence.Add(g.routes.Store().Table().Version(), time.Now())
		},
		Served: g.tableServed, ReportChanged: g.report.publish,
		Known: g.discovery.known, Synced: g.discovery.synced.Load, MemberSynced: g.mesh.Synced(routesState), MayApplyFile: g.members.mayApplyFile,
	})
}

// tableServed passes a new table to the data plane and reports its version.
func (g *gateway) tableServed() {
	g.publishTables()
	g.syncListeners()
	g.updateCertificateNames()
	g.report.publish()
	loop.Wake(g.tallies.moved)
}

func (g *gateway) gossipConfig(queries map[string]func([]byte) []byte, services map[string]gossip.Service) gossip.Config {
	c := g.cfg.Gossip
	encrypted, _ := datadir.ReadJSON[map[string]uint64](g.dir, keyUsageFile) // without it, keys seem to be newer than they are
	var secure *gossip.StreamTLS
	if g.meshTLS.Enabled() {
		secure = &gossip.StreamTLS{Client: g.meshTLS.StreamClient, Server: g.meshTLS.StreamServer, Prefer: c.Streams == "prefer"}
	}
	services[calls.RelayService] = func(q []byte) ([]byte, error) { return calls.ServeRelay(q, g.env.now, g.mesh.Call) } // for callAll of others
	return gossip.Config{
		Name: g.cfg.Node.Name, ID: g.identity.ID, Region: g.cfg.Node.Region,
		Bind: c.Bind, Advertise: c.Advertise, RPC: c.RPC, RPCAuth: string(c.RPCAuth),
		Seeds: c.Join, Peers: savedPeers(g.dir), Profile: gossip.Profile(c.Profile), KeyringFile: c.KeyringFile, ReplaceFile: datadir.ReplaceAnywhere, Sealed: encrypted,
		TLS: secure, Queries: queries, Services: services,
		Datagrams: map[string]func([]byte){nodesState: g.tallies.receive, healthState: g.health.ReceiveHeartbeat, limitsState: g.limiter.Receive, trialsState: g.trials.Receive, workloadDatagrams: func([]byte) {}},
		OnChange:  g.memberChanged,
		OnMove:    g.addressChanged,
		Network:   g.env.Gossip,
	}
}

func (g *gateway) planeConfig() dataplane.Config {
	var link func(node string) *tls.Config
	if g.cfg.Listen.Mesh != "" {
		link = g.meshTLS.LinkClient
	}
	var traced func(*telemetry.Record)
	if g.spans != nil {
		traced = g.spans.Add
	}
	var challenge func(host, token string) string
	if g.certificates != nil {
		challenge = g.certificates.HTTPChallenge
	}
	live, lines := g.live.Load(), namedLog(g.logs.Requests, g.cfg.Node)
	access := live.Log.Access
	return dataplane.Config{
		Link: link, Challenge: challenge, Traced: traced, TraceRatio: live.Tracing.Ratio,
		Node: g.cfg.Node.Name, Region: g.cfg.Node.Region,
		TrustedProxies: live.TrustedProxies,
		ForwardedHost:  live.Forwarded.Host, ForwardedPrefix: live.Forwarded.Prefix, ForwardedCert: live.Forwarded.Cert,
		ProxyProtocol: live.ProxyProtocol,
		MaxInflight:   live.MaxInflight,
		MaxConns:      live.MaxConns,
		MaxConnsPerIP: live.MaxConnsPerIP,
		AccessLog:     dataplane.AccessLog{Off: access.Off || live.Log.Level > zerolog.InfoLevel, ErrorsOnly: access.ErrorsOnly, Ratio: access.Ratio, Slow: access.Slow, Log: &lines},
		Control:       g.isManagementAddr,
		Banned:        g.bans.Contains,
		EndpointSets:  g.sets,
		Secrets:       g.secrets.Find,
		DrainFinish:   live.Drain.FinishIn,
		Traffic:       g.traffic,
		Requests:      g.requests,
		Limiter:       g.limiter,
		Secret:        g.limiter.Secret,
		Credentials:   g.credentials,
		Now:           g.env.now,

		IdleTimeout: live.IdleTimeout, ProxyIdleTimeout: live.ProxyIdleTimeout,
		MaxRequestLine: g.cfg.MaxRequestLine, MaxHeader: g.cfg.MaxHeader,
	}
}

// openListeners opens all ports before anything is served, so that a port in use is found in
// time.
func (g *gateway) openListeners() error {
	if err := g.mesh.Listen(); err != nil {
		return err
	}
	if err := g.secrets.Load(g.mesh); err != nil {
		return err
	}
	g.openCertificates()
	g.ports.listen, g.ports.now = g.env.listen, g.env.now
	if err := g.ports.openAdmin(g.cfg.Listen.Admin, g.cfg.AdminTLS); err != nil {
		return err
	}
	if g.env.Listen == nil {
		g.ports.takePassed(g.log)
	}
	err := g.ports.openForClients(g.cfg.Listen)
	if err == nil && g.cfg.Listen.Mesh != "" {
		g.ports.bound.Mesh, err = g.ports.open(dataplane.Listener{Name: "mesh", TLS: g.meshTLS.LinkServer(), Link: true}, g.cfg.Listen.Mesh)
	}
	if err == nil && g.ports.passed != nil {
		g.ports.store(g.log)
	}
	return err
}

// listenAddrs returns the addresses that this node listens on. The gossip address may change
// while the node runs.
func (g *gateway) listenAddrs() api.Listen {
	l := g.ports.bound
	l.Gossip, l.RPC = g.mesh.Addr(), g.mesh.RPCAddr()
	if added := g.tableListeners.addresses(); len(added) > 0 {
		maps.Copy(added, l.More)
		l.More = added
	}
	return l
}

// close releases what open acquired, unless serve has closed it.
func (g *gateway) close() {
	g.ports.close()
	if g.mesh != nil {
		g.mesh.Close()
	}
	if g.dir != nil {
		g.dir.Remove(localTokenFile)
		g.dir.Close()
	}
}

// serve runs all parts until ctx ends or the node leaves the mesh, and then stops them in
// order. admin and loops run beside them.
func (g *gateway) serve(ctx context.Context, admin func(context.Context) error, loops ...func(context.Context)) error {
	group, inner := errgroup.WithContext(context.WithoutCancel(ctx))
	plane := startTask(inner, group, func(ctx context.Context) error { return g.plane.Serve(ctx, g.ports.forRequests...) })
	limiter := startTask(inner, group, func(ctx context.Context) error { g.limiter.Run(ctx); return nil })
	mesh := startTask(inner, group, func(ctx context.Context) error {
		err := g.mesh.Run(ctx)
		if errors.Is(err, gossip.ErrLeft) {
			g.log.Info().Msg("left the mesh because of serf leave")
			g.drainForStop(ctx)
		}
		return err
	})
	rest, endRest := context.WithCancel(inner)
	defer endRest()
	group.Go(func() error { return admin(rest) })
	if g.spans != nil {
		group.Go(func() error { return g.spans.Run(rest) })
	}
	for _, run := range append(loops, g.loops()...) {
		group.Go(func() error { run(rest); return nil })
	}
	group.Go(func() error {
		defer endRest()
		select {
		case <-ctx.Done():
			g.drainForStop(inner)
			g.mesh.Leave() // before the plane ends: it takes seconds, in which clients are still accepted
		case <-mesh.done: // by serf leave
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
	select {
	case <-g.routes.Settled():
	case <-g.discovery.late:
	case <-rest.Done():
	}
	if ctx.Err() == nil && rest.Err() == nil { // not stopped meanwhile
		if g.tableSettled() {
			g.startServing()
		} else {
			group.Go(func() error { g.becomeReady(rest); return nil }) // inner lasts until it returns
		}
		g.announce()
	}
	err := group.Wait()
	if errors.Is(err, gossip.ErrLeft) {
		err = nil
	}
	return err
}

// loops returns the parts that need no special order at the end.
func (g *gateway) loops() []func(context.Context) {
	health := healthExchange{
		health: g.health, mesh: g.mesh, plane: g.plane, members: g.members, self: g.report.state, trials: g.trials.Holders,
	}
	all := []func(context.Context){
		func(ctx context.Context) { g.tallies.run(ctx, g.identity.ID, g.members, g.mesh) },
		g.routes.Run, g.discovery.run, g.reportLoad, health.run, g.peers.run, g.credentials.Run, g.bans.Run, g.sets.Run, g.secrets.Run, g.reports.Run, g.trials.Run, g.warnIsolated,
		func(ctx context.Context) { g.convergence.Run(ctx, g.members.servedTables) },
		func(ctx context.Context) { loop.Every(ctx, time.Second, g.markStopped) },
		func(ctx context.Context) { loop.Every(ctx, listenerRetry, func(time.Time) { g.syncListeners() }) },
	}
	if g.certificates != nil {
		all = append(all, g.certificates.Run)
	}
	if g.env.Listen == nil { // there is a real network to test
		all = append(all, g.regionLinks.Run)
	}
	return all
}

// announce reports that this node serves: in the log, in the ready file and to systemd. It goes on
// serving if they can't be told.
func (g *gateway) announce() {
	l := g.listenAddrs()
	g.log.Info().Str("version", g.build).Str("id", g.identity.ID).Str("http", l.HTTP).Str("https", l.HTTPS).Str("mesh", l.Mesh).
		Str("admin", l.Admin).Str("gossip", l.Gossip).Str("rpc", l.RPC).
		Uint64("routes_version", g.routes.Table().Version()).Dur("after_ms", g.env.now().Sub(g.started)).Msg("serving")
	g.announced.Store(true)
	if err := errors.Join(machine.NotifySystemd("READY=1"), g.writeReady()); err != nil {
		g.log.Error().Err(err).Msg("serving, but could not report it")
	}
}

func (g *gateway) writeReady() error {
	if g.cfg.ReadyFile == "" {
		return nil
	}
	data, err := json.Marshal(g.listenAddrs())
	if err == nil {
		err = datadir.Replace(g.cfg.ReadyFile, data)
	}
	if err != nil {
		return fmt.Errorf("write ready file: %w", err)
	}
	return nil
}
