package sim

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry/logs"
	"github.com/meshgw/meshgw/node"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/test/meshtest"
)

const (
	gossipPort = "7946"
	adminPort  = "9901"
	httpPort   = "8080"
	httpsPort  = "8443"
	linkPort   = "7443"
)

// machine is one machine of the mesh, over all starts of its node.
type machine struct {
	world      *world
	index      int
	name       string
	ip         string
	dir        string // the data directory
	starts     int
	off        bool // switched off: its address does not answer
	diskFails  bool
	noSeeds    bool          // its node starts without addresses to join
	seeds      []*machine    // if not nil, they replace the seeds of the world
	clock      atomic.Int64  // how far its wall clock is ahead, in ns
	slow       time.Duration // extra delay of all that it sends
	capability int           // what its node reports from the next start on; zero means that of this release
	process    *process      // nil while down

	mu    sync.Mutex // guards acked
	acked []*changeset
}

// process is one start of a node.
type process struct {
	machine   *machine
	node      *node.Node
	host      *meshtest.Host
	client    *api.Client
	transport *http.Transport // connects from the operator's host
	stop      context.CancelFunc
	killed    atomic.Bool
	ended     chan struct{}
	err       error // of Run; valid when ended is closed
}

// currentHost returns the machine's host on the network.
func (m *machine) currentHost() *meshtest.Host {
	if m.process != nil {
		return m.process.host
	}
	return m.world.net.Host(m.ip)
}

// start starts the machine's node with the files on its disk.
func (m *machine) start() {
	w := m.world
	m.starts++
	m.off = false
	b := &process{machine: m, host: w.net.Host(m.ip), ended: make(chan struct{})}
	b.host.Slow(m.slow)
	m.process = b
	log := w.log.logOf(m.name)
	b.node = node.New(m.config(), "sim", &logs.Log{Events: log, Requests: log}).WithEnvironment(node.Environment{
		Gossip: b.host, Listen: b.host.ListenStream,
		Now:        func() time.Time { return time.Now().Add(time.Duration(m.clock.Load())) },
		Dial:       func(ctx context.Context, _, addr string) (net.Conn, error) { return b.host.Dial(ctx, addr) },
		CPUTime:    func() time.Duration { return 0 }, // the test's process has the CPU time of all meshes
		Capability: m.capability,
		LargeMesh:  cmp.Or(w.scenario.largeMesh, 4), // so that most meshes pass it up and down
	})
	transport := &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, addr string) (net.Conn, error) { return w.operator.Dial(ctx, addr) },
	}
	b.transport = transport
	var err error
	if b.client, err = api.New(net.JoinHostPort(m.ip, adminPort), "", &http.Client{Transport: transport}); err != nil {
		w.t.Fatal(err)
	}
	ctx, stop := context.WithCancel(w.t.Context())
	b.stop = stop
	w.goroutines.Go(func() {
		b.err = b.node.Run(ctx)
		close(b.ended)
	})
	if !w.scenario.hasClients && !w.scenario.hasOwnRoutes {
		w.goroutines.Go(func() { b.watch() })
	}
	w.log.logf("%s starts at %s", m.name, m.ip)
}

func (m *machine) config() settings.Config {
	c := settings.Config{DataDir: m.dir, Insecure: true}
	c.Node = settings.Identity{Name: m.name, Region: "eu", Weight: 100}
	c.Listen = settings.Listen{HTTP: net.JoinHostPort(m.ip, httpPort), Admin: net.JoinHostPort(m.ip, adminPort)}
	if regions := m.world.scenario.regions; regions != nil {
		c.Node.Region, c.Listen.Mesh = regions[m.index%len(regions)], net.JoinHostPort(m.ip, linkPort)
	}
	c.Gossip = settings.Gossip{Bind: net.JoinHostPort(m.ip, gossipPort), KeyringFile: m.keyringFile(), Profile: cmp.Or(m.world.scenario.profile, "lan")}
	c.Gossip.ForgetFailedAfter = m.world.scenario.forgetFailedAfter
	seeds := m.seeds
	if seeds == nil {
		seeds = m.world.machines[:m.world.seeds()]
	}
	for _, seed := range seeds {
		c.Gossip.Join = append(c.Gossip.Join, net.JoinHostPort(seed.ip, gossipPort))
	}
	if m.noSeeds {
		c.Gossip.Join = nil
	}
	if m.world.scenario.enrolled {
		m.useEnrollment(&c)
	}
	if m.world.scenario.certificates {
		c.Listen.HTTPS, c.Listen.Automatic = net.JoinHostPort(m.ip, httpsPort), []string{"routes"}
		c.ACME.Directory = "none:" // no request can be sent there
	}
	if m.world.certificate != nil {
		c.Listen.HTTPS = net.JoinHostPort(m.ip, httpsPort)
		c.Listen.Certificates = []settings.Certificate{*m.world.certificate}
	}
	if m.world.scenario.hasClients {
		c.Listen.DNS = net.JoinHostPort(m.ip, dnsPort)
		c.DNS = settings.DNS{Zone: dnsZone, NameServers: []string{"ns.example"}, TTL: time.Second, PublicAddresses: []netip.Addr{netip.MustParseAddr(m.ip)}}
	}
	c.Drain = settings.Drain{AcceptFor: 100 * time.Millisecond, FinishIn: time.Second}
	return c
}

// seeds returns the number of machines that are seeds; these never change their address.
func (w *world) seeds() int { return min(3, w.scenario.nodes-1) }

// watch checks every table that the node serves, until it ends or is killed.
func (b *process) watch() {
	var last *routetable.Table
	judged := 0
	for {
		select {
		case <-b.ended:
			if !b.killed.Load() && b.err != nil {
				b.machine.world.log.fail("%s ended by itself: %v", b.machine.name, b.err)
			}
			return
		case <-time.After(20 * time.Millisecond):
		}
		if ready, _ := b.node.Ready(); !ready || b.killed.Load() {
			continue
		}
		must := b.machine.mustHave()
		table := b.node.Table()
		if table == last && len(must) == judged {
			continue
		}
		if last != nil && table.Stamp().Less(last.Stamp()) {
			b.machine.world.log.fail("%s went back from %s to %s", b.machine.name, last.Stamp(), table.Stamp())
		}
		b.checkTable(table, must)
		last, judged = table, len(must)
	}
}

// checkTable checks a table against the ledger. If it contains an unknown changeset, the
// node's history is read first: a change can be served before its edit is answered.
func (b *process) checkTable(table *routetable.Table, must []*changeset) {
	w := b.machine.world
	if w.ledger.check(table, must) == nil {
		return
	}
	if b.hasSetAside() {
		must = nil // it still has them, which settle checks
	}
	if err := b.loadHistory(); err != nil {
		if !b.killed.Load() && !b.stopped() {
			w.log.fail("%s does not return its history: %v", b.machine.name, err)
		}
		return
	}
	if err := w.ledger.check(table, must); err != nil && !b.killed.Load() {
		w.log.fail("%s serves an impossible table at %s: %v", b.machine.name, table.Stamp(), err)
	}
}

// hasSetAside reports whether the node serves an older table, since it died twice soon after a change.
func (b *process) hasSetAside() bool {
	return slices.ContainsFunc(b.node.Status().Routes.Pending, func(p api.Pending) bool { return p.Kind == "version" })
}

func (b *process) stopped() bool {
	ready, _ := b.node.Ready()
	return !ready
}

// loadHistory adds the node's history to the ledger.
func (b *process) loadHistory() error {
	history, err := b.history()
	for _, c := range history {
		b.machine.world.ledger.record(c)
	}
	return err
}

func (b *process) history() ([]*changeset, error) {
	ctx, cancel := b.machine.world.ask()
	defer cancel()
	revisions, err := b.client.History(ctx)
	var all []*changeset
	for _, t := range revisions {
		c, bad := changesetOf(t.ID, t.Message, t.Changes)
		if bad != nil {
			return nil, bad
		}
		all = append(all, c)
	}
	return all, err
}

// mustHave returns the changesets that the machine has acknowledged.
func (m *machine) mustHave() []*changeset {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.acked)
}

func (m *machine) addAcked(c *changeset) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.acked = append(m.acked, c)
}

const (
	tableFile    = "routes.snapshot"
	identityFile = "identity.json"
	peersFile    = "peers.json"
)

// stored returns the table with which the machine's node would start: the newest valid
// snapshot on its disk, or an empty table.
func (m *machine) stored() *replica.Store {
	for _, name := range []string{tableFile, tableFile + ".previous"} {
		s := replica.NewStore(m.name)
		data, err := os.ReadFile(filepath.Join(m.disk(), name))
		if err == nil && s.Restore(data) == nil {
			return s
		}
	}
	return replica.NewStore(m.name)
}

// disk returns the directory with the machine's files, even while the node cannot write to
// it.
func (m *machine) disk() string {
	if m.diskFails {
		return m.dir + ".away"
	}
	return m.dir
}

// apply sends an edit to the machine's node and records the result.
func (m *machine) apply(what string, send func(ctx context.Context, c *api.Client, o api.ApplyOptions) (api.Applied, error)) {
	w, b := m.world, m.process
	message, ok := w.ledger.next()
	if !ok {
		return
	}
	w.log.logf("%s at %s: %s", message, m.name, what)
	ctx, cancel := w.ask()
	defer cancel()
	a, err := send(ctx, b.client, api.ApplyOptions{Message: message})
	if p, rejected := errors.AsType[*api.Problem](err); rejected {
		w.ledger.reject(message, p)
		w.log.logf("%s rejected: %v", message, p)
		return
	}
	if err != nil {
		w.log.logf("%s in doubt: %v", message, err)
		return
	}
	if a.ID == "" {
		w.log.logf("%s changes nothing", message)
		return
	}
	c, err := changesetOf(a.ID, message, a.Changes)
	if err != nil {
		w.log.fail("%s: %v", m.name, err)
		return
	}
	w.log.logf("%s acknowledged as %s", message, a.ID)
	w.ledger.acknowledge(c)
	if !b.killed.Load() {
		m.addAcked(c)
	}
}
