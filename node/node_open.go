package node

import (
	"context"
	"net"
	"slices"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/gossip/retiredkeys"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/rotating"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/availability"
	"github.com/meshgw/meshgw/node/backup"
	"github.com/meshgw/meshgw/node/bans"
	"github.com/meshgw/meshgw/node/certificates"
	"github.com/meshgw/meshgw/node/endpointsets"
	"github.com/meshgw/meshgw/node/enroll"
	"github.com/meshgw/meshgw/node/health"
	"github.com/meshgw/meshgw/node/health/meshhealth"
	"github.com/meshgw/meshgw/node/keystore"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/node/listeners"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/reach"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/node/nameserver"
	"github.com/meshgw/meshgw/node/regions"
	"github.com/meshgw/meshgw/node/routes"
	"github.com/meshgw/meshgw/node/routes/drift"
	"github.com/meshgw/meshgw/node/routes/meshroutes"
	"github.com/meshgw/meshgw/node/routes/trials"
	"github.com/meshgw/meshgw/node/secrets"
	"github.com/meshgw/meshgw/node/startup"
	"github.com/meshgw/meshgw/node/status"
	"github.com/meshgw/meshgw/node/tenants/usage"
	"github.com/meshgw/meshgw/node/tokens"
	"github.com/meshgw/meshgw/quota"
)

// open creates the parts, and acquires everything that may be missing or in use.
func (n *Node) open() error {
	enrollment, err := enroll.New(&n.self.Config, n.self.Now, n.self.Log)
	if err != nil {
		return err
	}
	if n.self.Config.MeshTLS.Auto {
		n.enrollment = enrollment
	}
	if err := n.self.open(); err != nil {
		return err
	}
	if err := enrollment.Prepare(n.self.Dir.Write); err != nil {
		return err
	}
	n.states = saved.NewTable(n.self.HasKeyring())
	if err := n.openTable(); err != nil {
		return err
	}
	if err := n.createMesh(); err != nil {
		return err
	}
	if err := n.loadStates(); err != nil {
		return err
	}
	if err := n.createParts(); err != nil {
		return err
	}
	if err := n.addParts(n.earlyParts(enrollment.Part())); err != nil {
		return err
	}
	if err := n.registerStates(); err != nil {
		return err
	}
	fetcher := n.newFetcher()
	if err := n.openPorts(fetcher); err != nil {
		return err
	}
	n.watchFiles()
	n.damage = startup.FindDamage(n.self.Dir, n.self.Config.DataDir, n.states, n.record)
	startup.NoteIfAlone(n.record, n.self.Dir, n.hasTenantOrSecret())
	n.statements.NameCounts() // the route file may have other limits than those that have counted
	if err := n.routes.ApplyFile(); err != nil {
		return err
	}

	n.drains.FollowTable() // the route file may have removed endpoints
	n.statements.ApplyOwnQuotas()
	n.createDataPlane()
	n.startup = startup.New(startup.Config{
		Self:            &n.self.Node,
		Routes:          n.routes,
		Fetcher:         fetcher,
		Damage:          n.damage,
		RetiredKeys:     n.retiredKeys,
		OutdatedChanged: n.report.Publish,
		ExpectedTable:   n.members.ExpectedTable,
		AwaitPeers:      n.awaitPeers,
		UseFetched:      n.useFetched,
		UseStates:       n.useStates,
		SaveStates:      n.saveStates,
		UseCounts:       n.useCounts,
	})
	n.record.DistrustWhile(n.startup.MisleadsPeers)
	n.report.HoldBackWhile(n.startup.IsOutdated)
	n.availability = availability.New(availability.Config{
		Self:         &n.self.Node,
		Routes:       n.routes,
		Plane:        n.plane,
		Members:      n.members,
		Startup:      n.startup,
		Report:       n.report,
		Rotation:     n.rotation,
		PushRequests: func() { n.mesh.Push(availability.RotationState) },
		Call:         n.mesh.Call,
	})
	n.routes.Start(tableNode{n}, tableMesh{n.members, n}, n.trialRoutes())
	n.tableListeners.Start(n.plane, n.report.Publish)
	n.connectEnrollment(enrollment)
	n.createAPIParts()
	return n.addParts(n.lateParts())
}

// openTable loads the route table, and the record of which mesh the node's data belongs to, which the mesh needs.
// The callbacks Lacks and Secret first run when open applies the route file.
func (n *Node) openTable() (err error) {
	self := n.self
	cfg := &n.self.Config
	n.tenants = newTenants(n)
	n.routes, err = routes.Open(routes.Config{
		Node:          cfg.Node.Name,
		File:          cfg.RoutesFile,
		Upstream:      cfg.Upstream,
		Alone:         members.IsAlone(&self.Node),
		Now:           self.Now,
		Unsupported:   dataplane.Unsupported,
		Lacks:         tableNode{n}.Lacks,
		Secret:        func() *quota.Secret { return n.limiter.Secret() },
		StoredTenants: n.tenants,
		IsDrained:     func(upstream, url string) bool { return n.drains.IsDrained(upstream, url) },
	}, self.Dir, self.Log)
	if err != nil {
		return err
	}
	return n.openRecord()
}

// createMesh creates the mesh and the view of its members, so that all further parts can use them. It opens no port.
func (n *Node) createMesh() (err error) {
	self := n.self
	n.retiredKeys = retiredkeys.New(retiredkeys.Config{
		Started: self.Started,
		Now:     self.Now,
		Record:  n.record,
		Push:    n.states.Push,
	})
	if n.meshTLS, err = keystore.LoadMeshTLS(self.Config.Node.Name, self.Config.MeshTLS, self.Now); err != nil {
		return err
	}
	cfg := n.gossipConfig()
	if err := n.excludeOtherAccounts(&cfg); err != nil {
		return err
	}
	if n.mesh, err = gossip.New(cfg, self.Log); err != nil {
		return err
	}
	n.members = members.New(members.Config{
		Mesh:        n.mesh,
		Self:        n.self.Identity,
		Large:       n.self.env.LargeMesh,
		ForgetAfter: n.self.Config.Gossip.ForgetFailedAfter,
		IsSynced:    func() bool { return loop.IsClosed(n.mesh.Synced(members.StateName)) },
	})
	n.reach = reach.NewMonitor(members.GossipPort{Mesh: n.mesh, List: n.members, Network: n.self.env.Gossip})
	n.calls = members.NewCaller(&n.self.Node, n.mesh, n.members)
	n.tenants.ConfirmWith(n.calls.Confirming())
	return nil
}

// loadStates creates the replicated states that depend on no other part, and loads those that open their own files.
// The callbacks that it passes run only after open has returned.
func (n *Node) loadStates() (err error) {
	self := n.self
	cfg := &n.self.Config
	if n.limitState, err = limits.OpenState(self.Dir, self.Now, self.Log); err != nil {
		return err
	}
	bansConfig := bans.Config{Node: cfg.Node.Name, Now: self.Now, Push: n.states.Pusher(bans.StateName)}
	if n.bans, err = bans.Open(bansConfig, self.Dir, self.Log); err != nil {
		return err
	}
	n.sets = endpointsets.New(cfg.Node.Name, cfg.Node.Region, self.Now, func() { n.plane.RefreshEndpoints() })
	n.envoys = newEnvoys(n)
	n.drains = newEndpointDrains(n)
	n.secrets = secrets.New(self.HasKeyring, self.Now, n.tablesInService, n.secretsChanged)
	n.tickets = rotating.New(rotating.Config{
		Name:     ticketKeysState,
		Lifetime: listeners.TicketLifetime,
		Now:      self.Now,
		Push:     n.states.Push,
	})
	n.health = health.New(self.Identity.ID, self.Identity.Incarnation, cfg.Node.Region)
	n.rotation = availability.NewRotation()
	n.tallies = members.NewTallies()
	return n.openAudit()
}

// createParts creates the parts that must exist before the states are loaded. It opens no port.
func (n *Node) createParts() (err error) {
	self := n.self
	n.ports = listeners.NewFromSettings(&self.Node, n.tickets)
	n.tableListeners = listeners.NewFromTable(&self.Node, n.routes, n.ports, n.secrets.Find, n.tickets)
	n.addresses = listeners.NewAddresses(&self.Node, n.mesh, n.ports, n.tableListeners)

	n.credentials = keystore.New(self.Dir, n.addresses.IsForbiddenAddr, self.Log)
	n.credentials.UseSecrets(n.secrets.Find)
	n.tokens = tokens.New(tokens.Config{
		Now:           self.Now,
		Log:           self.Log,
		Mesh:          n.calls.Confirming(),
		Keys:          n.credentials,
		CheckUpgraded: n.checkUpgraded,
	})
	if n.automatic, err = certificates.NewCoordinator(&self.Node, n.members, n.ports.FilesForClients); err != nil {
		return err
	}
	n.automatic.AskThrough(askTransport(n))
	n.needs = newRequirements(self, n.routes, n.members, &n.features, n.credentials, n.secrets.Find)

	publicAddresses := nameserver.FormatAddresses(self.Config.DNS.PublicAddresses)
	n.report = availability.NewReport(
		&self.Node,
		n.members.Roster,
		n.routes,
		n.addresses,
		n.automatic.SharedAuthority(),
		publicAddresses,
		n.states.Pusher(members.StateName),
	)
	if n.observability, err = status.NewObservability(&self.Node, n.mesh, n.calls, n.report); err != nil {
		return err
	}
	n.convergence = drift.NewConvergence(n.observability.Registry)
	n.gone = members.GoneMembers{}
	n.peers = members.NewPeerSaver(&self.Node, n.mesh)
	n.dns = nameserver.NewMeshDNS(&self.Node, n.mesh, n.members, n.reach, n.report.Phase)

	n.limitMesh = members.NewLimitMesh(&self.Node, n.mesh, n.members, n.reach)
	n.limiter = limits.Config{
		ReclaimAfter: self.Config.Gossip.ReclaimLimitsAfter,
		Reach:        n.reach,
		Routes:       n.routes,
	}.New(self.Identity, n.limitMesh, n.limitState, self.Log)
	n.members.OnArrival(n.limiter.MembersChanged)
	n.trials = trials.New(trials.Config{
		Node:        self.Config.Node.Name,
		ID:          self.Identity.ID,
		Incarnation: self.Identity.Incarnation,
		Routes:      n.routes,
		Now:         self.Now,
		Log:         self.Log,
		Mesh:        meshroutes.TrialMesh(n.mesh, n.members, n.observability.Requests, n.publishTables),
	})
	accounts := n.limitState.Books()
	accounts.Headings().PushWith(n.states.Pusher(books.HeadingsState))
	accounts.MarkOwnQuotasIf(func() bool { return len(n.members.OlderNodes()) == 0 })
	n.statements = usage.New(usage.Config{
		Limiter: n.limiter,
		Books:   accounts,
		Stored:  n.tenants,
		Tables:  n.tablesInService,
	})
	n.features.create(n)
	n.lastBackup = backup.OpenLastSave(self.Dir, self.Now, self.Log)
	return nil
}

// openPorts opens all ports before anything is served, so that a port in use is found in time. It also loads the
// remaining states, which may need the keyring that the mesh reads when it listens.
func (n *Node) openPorts(fetcher *startup.Fetcher) (err error) {
	if n.admin.tokens, err = readAdminTokens(&n.self.Config); err != nil {
		return err
	}
	if err := n.mesh.Listen(); err != nil {
		return err
	}
	n.automatic.Open(n.mesh, n.addresses.Announced.Load, n.dns.Publisher)
	if err := n.states.Open(n.self.Dir, n.mesh, fetcher.MeshFor, n.self.Log); err != nil {
		return err
	}
	if !n.self.IsSimulated {
		n.ports.TakePassed(n.self.Log)
	}
	if n.ports.Bound.DNS, err = n.dns.Listen(n.openDNSSockets, n.observability.Registry); err != nil {
		return err
	}
	if err := n.ports.Open(&n.self.Node, n.automatic.Automatic, n.meshTLS); err != nil {
		return err
	}
	n.admin.local = newLocalAccess(n.self, n.ports.Bound.Admin)
	return nil
}

// createDataPlane creates the data plane with the current table.
func (n *Node) createDataPlane() {
	current := n.routes.Table()
	cfg := n.planeConfig()
	cfg.IsIncomplete = func() bool { return !n.startup.DataState().HasTenants() || n.startup.MayBeBehind() }
	cfg.PlanHasRegions = n.tenants.PlanHasRegions
	cfg.TenantChanges = &n.tenantChanges
	cfg.IsStarting = func() bool { return n.report.Phase() == roster.Starting }
	n.plane = dataplane.New(cfg, n.self.Log, n.observability.Registry)
	if n.ports.HTTP3 != nil {
		n.plane.AddHTTP3(n.ports.HTTP3, 0)
	}
	n.features.connect(n.plane.Proxy())
	n.features.prepare(current, nil)
	n.plane.Publish(current, nil)
	n.credentials.Retain(current)
	n.automatic.SetTable(current)
	n.regionLinks = regions.NewLinks(regions.LinksConfig{
		Region:     n.self.Config.Node.Region,
		Enabled:    n.self.Config.Listen.Mesh != "",
		Nodes:      n.members.LinkedNodes,
		Table:      n.routes.Table,
		SetRegions: n.sets.Regions,
		Check:      n.plane.CheckLink,
	}, n.self.Log)
}

// trialRoutes returns the route table together with the checks and trials that involve the whole mesh.
func (n *Node) trialRoutes() meshroutes.Routes {
	return meshroutes.New(n.routes, n.trials, n.calls.CallAll).During(n.startup)
}

// close releases what open has acquired, unless serve has closed it.
func (n *Node) close() {
	if n.ports != nil {
		n.ports.Close()
	}
	if n.dns != nil {
		n.dns.Close()
	}
	if n.mesh != nil {
		n.mesh.Close()
	}
	n.self.close()
}

// awaitPeers returns when the limiter knows the other nodes, and the data plane can send requests to their regions.
func (n *Node) awaitPeers(ctx context.Context) {
	n.limitMesh.IntroduceTo(ctx, n.limiter)
	n.releaseRequests()
	region := n.self.Config.Node.Region
	isElsewhere := func(info members.Info) bool { return info.Alive() && info.Member.Node && info.Member.Region != region }
	if slices.ContainsFunc(n.members.All(), isElsewhere) {
		loop.Pause(ctx, meshhealth.PlanningDelay)
	}
}

// openDNSSockets lets systemd keep the sockets during a restart. Resolvers avoid a name server for up to a minute after
// they have found its port closed, and by then the next name server may be restarting.
func (n *Node) openDNSSockets(addr string) (net.PacketConn, net.Listener, error) {
	switch {
	case n.self.env.Gossip != nil:
		return n.self.env.Gossip.Listen(addr)
	case n.ports.Passed != nil:
		return n.ports.Passed.ListenWithUDP("zone.dns", addr, gossip.Sockets{}.Listen)
	}
	return gossip.Sockets{}.Listen(addr)
}

// connectEnrollment gives the enrollment the parts that it works with.
func (n *Node) connectEnrollment(enrollment *enroll.Node) {
	enrollment.Connect(enroll.Parts{
		Mesh:         n.mesh,
		TLS:          n.meshTLS,
		Dir:          n.self.Dir,
		Reseal:       n.states.Reseal,
		Exposed:      n.exposedSecrets,
		RetireKey:    n.retiredKeys.Retire,
		RecheckLinks: n.plane.RecheckClientCertificates,
	})
	if n.self.Config.MeshTLS.Auto {
		n.mesh.SetEnrollment(gossip.Enrollment{ServeTLS: enrollment.ServeJoin, KeysFrozen: enrollment.IsRotating})
	}
}

func (n *Node) exposedSecrets() []string {
	var names []string
	for _, secret := range n.secrets.Secrets() {
		names = append(names, secret.Name)
	}
	slices.Sort(names)
	return enroll.ExposedSecrets(names, n.automatic.Automatic != nil)
}
