package node

import (
	"context"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/enroll"
	"github.com/meshgw/meshgw/internal/sched/loop"
	"github.com/meshgw/meshgw/internal/state/rotating"
	"github.com/meshgw/meshgw/internal/state/states"
	"github.com/meshgw/meshgw/node/bans"
	"github.com/meshgw/meshgw/node/credentials"
	"github.com/meshgw/meshgw/node/drift"
	"github.com/meshgw/meshgw/node/health"
	"github.com/meshgw/meshgw/node/internal/endpointsets"
	"github.com/meshgw/meshgw/node/internal/reach"
	"github.com/meshgw/meshgw/node/internal/secrets"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/links"
	"github.com/meshgw/meshgw/node/table"
	"github.com/meshgw/meshgw/node/trials"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/routetable"
)

// meshRef refers to the mesh before it exists. gossip.New needs the node's states and services, and these in turn use
// the mesh once the node runs. A constructor may keep a meshRef, but must not call it or bind its methods.
type meshRef struct{ *gossip.Mesh }

// open creates the parts, and acquires everything that may be missing or in use. queries and services are the
// handlers for Serf queries and for calls from other nodes.
func (g *gateway) open(queries map[string]func([]byte) []byte, services map[string]gossip.Service) error {
	enrollment, err := enroll.New(&g.self.cfg, g.self.now, g.self.log)
	if err != nil {
		return err
	}
	g.features.all = append(g.features.all, enrollment.Feature())
	if g.self.cfg.MeshTLS.Auto {
		g.enrollment = enrollment
	}
	if err := g.self.open(); err != nil {
		return err
	}
	if err := enrollment.Prepare(g.self.dir.Write); err != nil {
		return err
	}
	g.mesh = new(meshRef)
	g.members = newMembers(membersConfig{
		Mesh: g.mesh, Self: g.self.identity, Large: g.self.env.LargeMesh, ForgetAfter: g.self.cfg.Gossip.ForgetFailedAfter,
		IsSynced: func() bool { return isClosed(g.mesh.Synced(nodesState)) },
	})
	g.reach = reach.NewMonitor(gossipPort{g.self, g.mesh, g.members})
	g.calls = newMeshCalls(g.self, g.mesh, g.members)
	g.states = states.NewTable(g.self.encryptsGossip())

	if err := g.loadStates(); err != nil {
		return err
	}
	if err := g.createParts(); err != nil {
		return err
	}
	if err := g.createMesh(queries, services); err != nil {
		return err
	}
	fetcher := newCatchUp(g.states, routesState, g.mesh.Mesh, g.self.isAlone())
	if err := g.openPorts(fetcher); err != nil {
		return err
	}
	if err := g.routes.ApplyFile(); err != nil {
		return err
	}

	g.createDataPlane()
	g.startup = newStartup(startupConfig{
		Self: &g.self.process, Routes: g.routes, Fetcher: fetcher, ExpectedTable: g.members.expectedTable, AwaitPeers: g.awaitPeers, UseStates: g.useStates,
	})
	g.availability = newAvailability(availabilityConfig{
		Self: &g.self.process, Routes: g.routes, Plane: g.plane, Members: g.members, Startup: g.startup, Report: g.report, Rotation: g.rotation,
		PushRequests: func() { g.mesh.Push(rotationState) }, Call: g.mesh.Call,
	})
	g.routes.Start(g.tableHooks())
	g.tableListeners.start(g.plane, g.report.publish)
	g.connectEnrollment(enrollment)
	return nil
}

// loadStates creates the replicated states that depend on no other part, and loads those that open their own files.
// The callbacks that it passes run only after open has returned or, for Lacks and Secret, when open applies the route file.
func (g *gateway) loadStates() (err error) {
	self, cfg := g.self, &g.self.cfg
	g.routes, err = table.Open(table.Config{
		Node: cfg.Node.Name, File: cfg.RoutesFile, Upstream: cfg.Upstream, Alone: self.isAlone(), Now: self.now, Unsupported: dataplane.Unsupported,
		Lacks: func(rules []*routetable.Rule, upstreams []*routetable.Service) []api.Mistake {
			return g.needs.lacks(rules, upstreams)
		},
		Secret: func() *quota.Secret { return g.limiter.Secret() },
	}, self.dir, self.log)
	if err != nil {
		return err
	}
	if g.limitState, err = limits.OpenState(self.dir, self.now, self.log); err != nil {
		return err
	}
	if g.bans, err = bans.Open(bans.Config{Node: cfg.Node.Name, Now: self.now, Push: g.states.Pusher(bansState)}, self.dir, self.log); err != nil {
		return err
	}
	g.sets = endpointsets.New(cfg.Node.Name, cfg.Node.Region, self.now, func() { g.plane.RefreshEndpoints() })
	g.secrets = secrets.New(self.encryptsGossip, self.now, g.tablesInService, g.secretsChanged)
	g.tickets = rotating.New(rotating.Config{Name: ticketKeysState, Lifetime: ticketLifetime, Now: self.now, Push: g.states.Push})
	g.health = health.New(self.identity.ID, self.identity.Incarnation, cfg.Node.Region)
	g.rotation = newRotation()
	g.tallies = newTallies()
	return nil
}

// createParts creates the parts that must exist before the mesh. It opens no port.
func (g *gateway) createParts() (err error) {
	self := g.self
	g.ports = newListeners(&self.process, g.tickets)
	g.tableListeners = newTableListeners(&self.process, g.routes, g.ports, g.secrets.Find, g.tickets)
	g.addresses = newAddresses(&self.process, g.mesh, g.ports, g.tableListeners)

	g.credentials = credentials.New(self.dir, g.addresses.isForbiddenAddr, self.log)
	g.credentials.UseSecrets(g.secrets.Find)
	if g.meshTLS, err = credentials.LoadMeshTLS(self.cfg.Node.Name, self.cfg.MeshTLS, self.now); err != nil {
		return err
	}
	if g.automatic, err = newAutomaticTLS(self, g.members, g.ports.filesForClients); err != nil {
		return err
	}
	g.automatic.askThrough(askTransport(g))
	g.needs = newRequirements(self, g.routes, g.members, &g.features, g.credentials, g.secrets.Find)

	publicAddresses := formatAddresses(self.cfg.DNS.PublicAddresses)
	g.report = newSelfReport(&self.process, g.members.roster, g.routes, g.addresses, g.automatic.sharedAuthority(), publicAddresses, g.states.Pusher(nodesState))
	if g.observability, err = newObservability(self, g.mesh, g.calls, g.report); err != nil {
		return err
	}
	g.convergence = drift.NewConvergence(g.observability.registry)
	g.gone = goneMembers{}
	g.peers = newPeerSaver(&self.process, g.mesh)
	g.dns = newMeshDNS(self, g.mesh, g.members, g.reach, g.report)

	g.limitMesh = limitMesh{gossipPort: gossipPort{self, g.mesh, g.members}, reach: g.reach, absent: newAbsentPeers(self.cfg.Gossip)}
	g.limiter = limits.Config{ReclaimAfter: self.cfg.Gossip.ReclaimLimitsAfter, Reach: g.reach}.New(self.identity, g.limitMesh, g.limitState, self.log)
	g.members.onArrival(g.limiter.MembersChanged)
	g.trials = trials.New(trials.Config{
		Node: self.cfg.Node.Name, ID: self.identity.ID, Incarnation: self.identity.Incarnation, Routes: g.routes, Now: self.now, Log: self.log,
		Mesh: trialMesh{mesh: g.mesh, members: g.members, requests: g.observability.requests, publish: g.publishTables},
	})
	g.features.create(g)
	return nil
}

// createMesh creates the mesh with the states and services of the node and its features.
func (g *gateway) createMesh(queries map[string]func([]byte) []byte, services map[string]gossip.Service) (err error) {
	if err := g.states.Add(g.stateRows()...); err != nil {
		return err
	}
	if err := g.features.join(g.states, services); err != nil {
		return err
	}
	if g.mesh.Mesh, err = gossip.New(g.gossipConfig(queries, services), gossipStates(g.states), g.self.log); err != nil {
		return err
	}
	g.states.Connect(g.mesh.Push)
	return nil
}

// openPorts opens all ports before anything is served, so that a port in use is found in time. It also loads the
// remaining states, which may need the keyring that the mesh reads when it listens.
func (g *gateway) openPorts(fetcher *catchUp) (err error) {
	if g.admin.tokens, err = readAdminTokens(&g.self.cfg); err != nil {
		return err
	}
	if err := g.mesh.Listen(); err != nil {
		return err
	}
	g.automatic.open(g.mesh.Mesh, g.addresses.announced.Load, g.dns.publisher)
	if err := g.states.Open(g.self.dir, g.mesh.Mesh, fetcher.meshFor, g.self.log); err != nil {
		return err
	}
	if !g.self.isSimulated {
		g.ports.takePassed(g.self.log)
	}
	if g.ports.bound.DNS, err = g.dns.listen(g.ports.passed, g.observability.registry); err != nil {
		return err
	}
	if err := g.ports.openAll(&g.self.process, g.automatic.certificates, g.meshTLS); err != nil {
		return err
	}
	g.admin.local = g.admin.newLocalAccess(g.self, g.ports.bound.Admin)
	return nil
}

// createDataPlane creates the data plane with the current table.
func (g *gateway) createDataPlane() {
	current := g.routes.Table()
	g.plane = dataplane.New(g.planeConfig(), g.self.log, g.observability.registry)
	if g.ports.http3 != nil {
		g.plane.AddHTTP3(g.ports.http3, 0)
	}
	g.features.connect(g.plane.Proxy())
	g.features.registerMetrics(g.observability.registry)
	g.features.prepare(current, nil)
	g.plane.Publish(current)
	g.credentials.Retain(current)
	g.automatic.setRoutes(current)
	g.regionLinks = links.New(links.Config{
		Region: g.self.cfg.Node.Region, Enabled: g.self.cfg.Listen.Mesh != "", Nodes: g.members.linkedNodes, Table: g.routes.Table, SetRegions: g.sets.Regions,
		Check: g.plane.CheckLink,
	}, g.self.log)
}

// tableHooks returns what the route table needs from the other parts. Each provider fills in its own hooks.
func (g *gateway) tableHooks() table.Hooks {
	hooks := table.Hooks{
		Edited: func() {
			g.states.Push(routesState)
			g.convergence.Add(g.routes.Store().Table().Version(), time.Now())
		},
		Served:        g.tableServed,
		ReportChanged: g.report.publish,

		Obstacle:          func(question []byte) error { return obstacle(g.calls.callAll, question) },
		MemberSynced:      g.mesh.Synced(routesState),
		UnknownRegions:    g.unknownRegions,
		MissingSecrets:    g.secrets.Missing,
		LacksForListeners: g.tableListeners.lacksForListeners,
		ExplainIntercept:  g.features.explain,
		RedirectsToHTTPS:  httpsRedirect(g).Applies,
	}
	g.needs.fillHooks(&hooks)
	g.members.fillHooks(&hooks)
	g.startup.fillHooks(&hooks)
	g.trialRoutes().fillHooks(&hooks)
	return hooks
}

// trialRoutes returns the route table together with the checks and trials that involve the whole mesh.
func (g *gateway) trialRoutes() trialRoutes {
	return trialRoutes{meshRoutes{g.routes, g.calls.callAll}, g.trials}
}

// close releases what open has acquired, unless serve has closed it.
func (g *gateway) close() {
	if g.ports != nil {
		g.ports.close()
	}
	if g.dns != nil {
		g.dns.close()
	}
	if g.mesh != nil && g.mesh.Mesh != nil {
		g.mesh.Close()
	}
	g.self.close()
}

// awaitPeers returns when the limiter knows the other nodes, and the data plane can send requests to their regions.
func (g *gateway) awaitPeers(ctx context.Context) {
	g.limitMesh.introduceTo(ctx, g.limiter)
	g.releaseRequests()
	region := g.self.cfg.Node.Region
	isElsewhere := func(info memberInfo) bool { return info.alive() && info.member.Node && info.member.Region != region }
	if slices.ContainsFunc(g.members.all(), isElsewhere) {
		loop.Pause(ctx, planningDelay)
	}
}
