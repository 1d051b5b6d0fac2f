package node

import (
	"context"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/gossip/retiredkeys"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/rotating"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/availability"
	"github.com/meshgw/meshgw/node/backup"
	"github.com/meshgw/meshgw/node/bans"
	"github.com/meshgw/meshgw/node/endpointsets"
	"github.com/meshgw/meshgw/node/enroll"
	"github.com/meshgw/meshgw/node/health"
	"github.com/meshgw/meshgw/node/keystore"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/listeners"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/reach"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/node/regions"
	"github.com/meshgw/meshgw/node/routes"
	"github.com/meshgw/meshgw/node/routes/drift"
	"github.com/meshgw/meshgw/node/routes/meshroutes"
	"github.com/meshgw/meshgw/node/routes/trials"
	"github.com/meshgw/meshgw/node/secrets"
	"github.com/meshgw/meshgw/node/startup"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/routetable"
)

// meshRef refers to the mesh before it exists. gossip.New needs the node's states and services, and these in turn use
// the mesh once the node runs. A constructor may keep a meshRef, but must not call it or bind its methods.
type meshRef struct{ *gossip.Mesh }

// open creates the parts, and acquires everything that may be missing or in use. queries and services are the
// handlers for Serf queries and for calls from other nodes.
func (g *gateway) open(queries map[string]func([]byte) []byte, services map[string]gossip.Service) error {
	enrollment, err := enroll.New(&g.self.Config, g.self.Now, g.self.Log)
	if err != nil {
		return err
	}
	g.features.all = append(g.features.all, enrollment.Feature())
	if g.self.Config.MeshTLS.Auto {
		g.enrollment = enrollment
	}
	if err := g.self.open(); err != nil {
		return err
	}
	if err := enrollment.Prepare(g.self.Dir.Write); err != nil {
		return err
	}
	g.mesh = new(meshRef)
	g.members = members.New(members.Config{
		Mesh:        g.mesh,
		Self:        g.self.Identity,
		Large:       g.self.env.LargeMesh,
		ForgetAfter: g.self.Config.Gossip.ForgetFailedAfter,
		IsSynced:    func() bool { return isClosed(g.mesh.Synced(nodesState)) },
	})
	g.reach = reach.NewMonitor(gossipPort{g.self, g.mesh, g.members})
	g.calls = newMeshCalls(g.self, g.mesh, g.members)
	g.states = saved.NewTable(g.self.encryptsGossip())

	if err := g.loadStates(); err != nil {
		return err
	}
	if err := g.createParts(); err != nil {
		return err
	}
	if err := g.createMesh(queries, services); err != nil {
		return err
	}
	fetcher := g.newFetcher()
	if err := g.openPorts(fetcher); err != nil {
		return err
	}
	damage := startup.FindDamage(g.self.Dir, g.self.Config.DataDir, g.states, g.record)
	g.noteIfAlone()
	if err := g.routes.ApplyFile(); err != nil {
		return err
	}

	g.createDataPlane()
	g.startup = startup.New(startup.Config{
		Self:            &g.self.Node,
		Routes:          g.routes,
		Fetcher:         fetcher,
		Damage:          damage,
		RetiredKeys:     g.retiredKeys,
		OutdatedChanged: g.report.Publish,
		ExpectedTable:   g.members.ExpectedTable,
		AwaitPeers:      g.awaitPeers,
		UseStates:       g.useStates,
		SaveStates:      g.saveStates,
		UseCounts:       g.useCounts,
	})
	g.record.DistrustWhile(g.startup.MisleadsPeers)
	g.report.HoldBackWhile(g.startup.IsOutdated)
	g.availability = availability.New(availability.Config{
		Self:         &g.self.Node,
		Routes:       g.routes,
		Plane:        g.plane,
		Members:      g.members,
		Startup:      g.startup,
		Report:       g.report,
		Rotation:     g.rotation,
		PushRequests: func() { g.mesh.Push(rotationState) },
		Call:         g.mesh.Call,
	})
	g.routes.Start(g.tableHooks())
	g.tableListeners.Start(g.plane, g.report.Publish)
	g.connectEnrollment(enrollment)
	return nil
}

// loadStates creates the replicated states that depend on no other part, and loads those that open their own files.
// The callbacks that it passes run only after open has returned or, for Lacks and Secret, when open applies the route file.
func (g *gateway) loadStates() (err error) {
	self := g.self
	cfg := &g.self.Config
	g.tenants = newTenants(g)
	g.routes, err = routes.Open(routes.Config{
		Node:        cfg.Node.Name,
		File:        cfg.RoutesFile,
		Upstream:    cfg.Upstream,
		Alone:       self.isAlone(),
		Now:         self.Now,
		Unsupported: dataplane.Unsupported,
		Lacks: func(rules []*routetable.CompiledRoute, upstreams []*routetable.CompiledUpstream) []api.Mistake {
			return g.needs.lacks(rules, upstreams)
		},
		Secret:        func() *quota.Secret { return g.limiter.Secret() },
		StoredTenants: g.tenants,
	}, self.Dir, self.Log)
	if err != nil {
		return err
	}
	if err := g.openRecord(); err != nil {
		return err
	}
	if g.limitState, err = limits.OpenState(self.Dir, self.Now, self.Log); err != nil {
		return err
	}
	bansConfig := bans.Config{Node: cfg.Node.Name, Now: self.Now, Push: g.states.Pusher(bansState)}
	if g.bans, err = bans.Open(bansConfig, self.Dir, self.Log); err != nil {
		return err
	}
	g.sets = endpointsets.New(cfg.Node.Name, cfg.Node.Region, self.Now, func() { g.plane.RefreshEndpoints() })
	g.secrets = secrets.New(self.encryptsGossip, self.Now, g.tablesInService, g.secretsChanged)
	g.tickets = rotating.New(rotating.Config{
		Name:     ticketKeysState,
		Lifetime: listeners.TicketLifetime,
		Now:      self.Now,
		Push:     g.states.Push,
	})
	g.retiredKeys = retiredkeys.New(retiredkeys.Config{
		Started: self.Started,
		Now:     self.Now,
		Record:  g.record,
		Push:    g.states.Push,
	})
	g.health = health.New(self.Identity.ID, self.Identity.Incarnation, cfg.Node.Region)
	g.rotation = availability.NewRotation()
	g.tallies = members.NewTallies()
	return nil
}

// createParts creates the parts that must exist before the mesh. It opens no port.
func (g *gateway) createParts() (err error) {
	self := g.self
	g.ports = listeners.NewFromSettings(&self.Node, g.tickets)
	g.tableListeners = listeners.NewFromTable(&self.Node, g.routes, g.ports, g.secrets.Find, g.tickets)
	g.addresses = listeners.NewAddresses(&self.Node, g.mesh, g.ports, g.tableListeners)

	g.credentials = keystore.New(self.Dir, g.addresses.IsForbiddenAddr, self.Log)
	g.credentials.UseSecrets(g.secrets.Find)
	if g.meshTLS, err = keystore.LoadMeshTLS(self.Config.Node.Name, self.Config.MeshTLS, self.Now); err != nil {
		return err
	}
	if g.automatic, err = newAutomaticTLS(self, g.members, g.ports.FilesForClients); err != nil {
		return err
	}
	g.automatic.askThrough(askTransport(g))
	g.needs = newRequirements(self, g.routes, g.members, &g.features, g.credentials, g.secrets.Find)

	publicAddresses := formatAddresses(self.Config.DNS.PublicAddresses)
	g.report = availability.NewReport(
		&self.Node,
		g.members.Roster,
		g.routes,
		g.addresses,
		g.automatic.sharedAuthority(),
		publicAddresses,
		g.states.Pusher(nodesState),
	)
	if g.observability, err = newObservability(self, g.mesh, g.calls, g.report); err != nil {
		return err
	}
	g.convergence = drift.NewConvergence(g.observability.registry)
	g.gone = members.GoneMembers{}
	g.peers = members.NewPeerSaver(&self.Node, g.mesh)
	g.dns = newMeshDNS(self, g.mesh, g.members, g.reach, g.report)

	g.limitMesh = limitMesh{
		gossipPort: gossipPort{self, g.mesh, g.members},
		reach:      g.reach,
		absent:     members.NewAbsentPeers(self.Config.Gossip),
		hasData:    func() bool { return g.startup.IsDone() && !g.record.IsIncomplete() },
	}
	g.limiter = limits.Config{
		ReclaimAfter: self.Config.Gossip.ReclaimLimitsAfter,
		Reach:        g.reach,
		Routes:       g.routes,
	}.New(self.Identity, g.limitMesh, g.limitState, self.Log)
	g.members.OnArrival(g.limiter.MembersChanged)
	g.trials = trials.New(trials.Config{
		Node:        self.Config.Node.Name,
		ID:          self.Identity.ID,
		Incarnation: self.Identity.Incarnation,
		Routes:      g.routes,
		Now:         self.Now,
		Log:         self.Log,
		Mesh: trialMesh{
			mesh:     g.mesh,
			members:  g.members,
			requests: g.observability.requests,
			publish:  g.publishTables,
		},
	})
	g.features.create(g)
	g.lastBackup = backup.OpenLastSave(self.Dir, self.Now, self.Log)
	g.features.all = append(g.features.all, backupFeature(g))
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
	gossipConfig := g.gossipConfig(queries, services)
	gossipConfig.Record = g.record
	if g.mesh.Mesh, err = gossip.New(gossipConfig, gossipStates(g.states), g.self.Log); err != nil {
		return err
	}
	g.states.Connect(g.mesh.Push)
	return nil
}

// openPorts opens all ports before anything is served, so that a port in use is found in time. It also loads the
// remaining states, which may need the keyring that the mesh reads when it listens.
func (g *gateway) openPorts(fetcher *startup.Fetcher) (err error) {
	if g.admin.tokens, err = readAdminTokens(&g.self.Config); err != nil {
		return err
	}
	if err := g.mesh.Listen(); err != nil {
		return err
	}
	g.automatic.open(g.mesh.Mesh, g.addresses.Announced.Load, g.dns.publisher)
	if err := g.states.Open(g.self.Dir, g.mesh.Mesh, fetcher.MeshFor, g.self.Log); err != nil {
		return err
	}
	if !g.self.IsSimulated {
		g.ports.TakePassed(g.self.Log)
	}
	if g.ports.Bound.DNS, err = g.dns.listen(g.ports.Passed, g.observability.registry); err != nil {
		return err
	}
	if err := g.ports.Open(&g.self.Node, g.automatic.certificates, g.meshTLS); err != nil {
		return err
	}
	g.admin.local = g.admin.newLocalAccess(g.self, g.ports.Bound.Admin)
	return nil
}

// createDataPlane creates the data plane with the current table.
func (g *gateway) createDataPlane() {
	current := g.routes.Table()
	cfg := g.planeConfig()
	cfg.IsIncomplete = func() bool { return !g.startup.DataState().HasTenants() }
	cfg.IsStarting = func() bool { return g.report.Phase() == roster.Starting }
	g.plane = dataplane.New(cfg, g.self.Log, g.observability.registry)
	if g.ports.HTTP3 != nil {
		g.plane.AddHTTP3(g.ports.HTTP3, 0)
	}
	g.features.connect(g.plane.Proxy())
	g.features.registerMetrics(g.observability.registry)
	g.features.prepare(current, nil)
	g.plane.Publish(current)
	g.credentials.Retain(current)
	g.automatic.setRoutes(current)
	g.regionLinks = regions.NewLinks(regions.LinksConfig{
		Region:     g.self.Config.Node.Region,
		Enabled:    g.self.Config.Listen.Mesh != "",
		Nodes:      g.members.LinkedNodes,
		Table:      g.routes.Table,
		SetRegions: g.sets.Regions,
		Check:      g.plane.CheckLink,
	}, g.self.Log)
}

// tableHooks returns what the route table needs from the other parts. Each provider fills in its own hooks.
func (g *gateway) tableHooks() routes.Hooks {
	hooks := routes.Hooks{
		Edited: func() {
			g.states.Push(routesState)
			g.convergence.Add(g.routes.Store().Table().Version(), time.Now())
		},
		Served:        g.tableServed,
		ReportChanged: g.report.Publish,

		MemberSynced:      g.mesh.Synced(routesState),
		UnknownRegions:    g.unknownRegions,
		WithoutMonths:     func() []string { return members.Before(roster.LimitPlans, g.members.All()) },
		WithoutOverage:    func() []string { return members.Before(roster.LimitLedger, g.members.All()) },
		AdminAddress:      func() string { return g.ports.Bound.Admin },
		MissingSecrets:    g.secrets.Missing,
		LacksForListeners: g.tableListeners.Lacks,
		ExplainIntercept:  g.features.explain,
		RedirectsToHTTPS:  httpsRedirect(g).Applies,
	}
	g.needs.fillHooks(&hooks)
	g.members.FillHooks(&hooks)
	g.startup.FillHooks(&hooks)
	g.trialRoutes().FillHooks(&hooks)
	return hooks
}

// trialRoutes returns the route table together with the checks and trials that involve the whole mesh.
func (g *gateway) trialRoutes() meshroutes.Routes {
	return meshroutes.New(g.routes, g.trials, g.calls.callAll).During(g.startup)
}

// close releases what open has acquired, unless serve has closed it.
func (g *gateway) close() {
	if g.ports != nil {
		g.ports.Close()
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
	region := g.self.Config.Node.Region
	isElsewhere := func(info members.Info) bool { return info.Alive() && info.Member.Node && info.Member.Region != region }
	if slices.ContainsFunc(g.members.All(), isElsewhere) {
		loop.Pause(ctx, planningDelay)
	}
}
