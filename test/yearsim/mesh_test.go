package yearsim

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/metrics"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/node/bans"
	"github.com/meshgw/meshgw/node/certificates/issuance"
	"github.com/meshgw/meshgw/node/health"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/node/traffic"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/trial"
)

// state is gossip.State.
type state interface {
	Digest() []byte
	Delta(digest []byte) ([]byte, error)
	Merge(data []byte) error
}

// machine has the replicas of one node.
type machine struct {
	mesh        *mesh
	name        string
	incarnation uint32

	nodes        *roster.Roster
	health       *health.State
	bans         banState
	usage        *limits.State
	trials       *trial.Set
	certificates *issuance.Store
	routes       *replica.Store
}

// banState is a bans.List with the clock of the mesh.
type banState struct {
	*bans.List
	now func() time.Time
}

func (b banState) Delta(digest []byte) ([]byte, error) { return b.List.Delta(b.now(), digest) }
func (b banState) Merge(data []byte) error             { return b.List.Merge(b.now(), data) }

func (m *machine) states() map[string]state {
	return map[string]state{
		"nodes": m.nodes, "health": m.health, "bans": m.bans, "usage": m.usage, "trials": m.trials, "certificates": m.certificates, "routes": m.routes,
	}
}

// mesh has three machines that are replaced one by one, in virtual time.
type mesh struct {
	t         *testing.T
	now       time.Time
	machines  []*machine
	quota     *quota.Limit
	exchanged map[string]int // bytes of the day, by state
	users     int            // so far
	started   int            // machines so far
	host      string         // name of the day

	// Parts that only one node has, for the test of bounds.
	engine  *quota.Engine
	out     quota.Output
	history *traffic.History
	metrics *metrics.Requests
}

var began = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

func newMesh(t *testing.T) *mesh {
	t.Helper()
	m := &mesh{
		t: t, now: began, exchanged: map[string]int{},
		quota: &quota.Limit{Name: "day", Rate: 100.0 / 86400, Burst: 100, Hold: quota.HoldAuto, Isolated: 0.5},
	}
	for range 3 {
		m.machines = append(m.machines, m.start(nil))
	}
	return m
}

// start starts a new machine, or restarts old with what it had on disk.
func (m *mesh) start(old *machine) *machine {
	m.t.Helper()
	next := &machine{mesh: m, incarnation: 1}
	if old == nil {
		m.started++
		next.name = fmt.Sprintf("node-%d", m.started)
	} else {
		next.name, next.incarnation = old.name, old.incarnation+1
	}
	dir, err := datadir.Open(m.t.TempDir(), zerolog.Nop())
	if err != nil {
		m.t.Fatal(err)
	}
	clock := func() time.Time { return m.now }
	next.usage, err = limits.OpenState(dir, clock, zerolog.Nop())
	dir.Close()
	if err != nil {
		m.t.Fatal(err)
	}
	next.usage.SetQuotas([]*quota.Limit{m.quota})
	next.nodes, next.health = roster.New(next.name, next.incarnation), health.New(next.name, next.incarnation, "eu")
	next.bans = banState{bans.NewList(), clock}
	next.trials = trial.NewSet(next.name, next.incarnation)
	next.certificates = issuance.NewStore("https://ca.example", func() {})
	next.routes = replica.NewStore(next.name)
	if old != nil {
		for _, err := range []error{
			next.usage.Merge(old.usage.Snapshot()), next.bans.Restore(m.now, old.bans.Snapshot(m.now)),
			next.certificates.Restore(old.certificates.Snapshot()), next.routes.Restore(old.routes.Snapshot()),
		} {
			if err != nil {
				m.t.Fatal(err)
			}
		}
	}
	return next
}

// gossip has all machines exchange what they lack, in a ring and once more with the first.
func (m *mesh) gossip() {
	m.t.Helper()
	for i := range len(m.machines) + 1 {
		a, b := m.machines[i%len(m.machines)].states(), m.machines[(i+1)%len(m.machines)].states()
		for name := range a {
			m.send(name, a[name], b[name])
			m.send(name, b[name], a[name])
		}
	}
}

func (m *mesh) send(name string, from, to state) {
	m.t.Helper()
	for range 100 { // in parts
		digest := to.Digest()
		if string(digest) == string(from.Digest()) {
			return
		}
		delta, err := from.Delta(digest)
		if err == nil && delta != nil {
			err = to.Merge(delta)
		}
		if err != nil {
			m.t.Fatalf("%s: %v", name, err)
		}
		m.exchanged[name] += len(digest) + len(delta)
		if len(delta) < 8<<20 {
			return
		}
	}
	m.t.Fatalf("%s: the replicas do not become equal", name)
}

// spread sends the usage that each machine has charged to the others. Nodes do so every ten seconds, when
// there is little, and not for hours at once. A packet of each machine gets lost, which gossip repairs.
func (m *mesh) spread() {
	m.t.Helper()
	sent := make([][][]byte, len(m.machines))
	for i, from := range m.machines {
		for {
			data, _ := from.usage.Map.Changes(1250)
			if data == nil {
				break
			}
			sent[i] = append(sent[i], data)
		}
	}
	for to, one := range m.machines {
		for from, packets := range sent {
			for _, data := range packets[min(1, len(packets)):] {
				if from == to {
					continue
				}
				if err := one.usage.Merge(data); err != nil {
					m.t.Fatal(err)
				}
				m.exchanged["usage"] += len(data)
			}
		}
		one.usage.SkipChanges(0) // nodes do not send on what they got so
	}
}

// use has n new users send up to most requests each. Every call with the same arguments has the same
// amounts. An amount decides for how long its record is kept, so days could not be compared otherwise.
func (m *mesh) use(n, most int) {
	all := make([][]quota.Record, len(m.machines))
	for i := range n {
		m.users++
		home, taken := m.users%len(m.machines), int64(most-i%most)
		all[home] = append(all[home], quota.Record{
			Key: quota.Key(uint64(m.users) * 0x9e3779b97f4a7c15), Limit: m.quota.RecordID(), Home: quota.NodeID(limits.NodeID(m.machines[home].name)),
			Incarnation: m.machines[home].incarnation, Charged: taken, Taken: taken, At: m.now,
		})
	}
	for i, one := range m.machines {
		one.usage.AddRecords(all[i])
	}
}

// report has each node report its load and health.
func (m *mesh) report() {
	for i, one := range m.machines {
		one.nodes.SetSelf(roster.Report{Name: one.name, Region: "eu", Phase: roster.Serving, Load: roster.Load{CPU: float64(m.now.Hour()) / 100}})
		one.health.SetVerdicts([]failover.Verdict{{Upstream: "orders", URL: "http://10.0.0.1", Check: failover.CheckUp, Since: int64(i)}})
	}
}

// try begins a trial at the first machine, and ends it.
func (m *mesh) try(day int) {
	m.t.Helper()
	first := m.machines[0]
	tried := &trial.Trial{
		Number: uint64(day), Node: first.name, Seed: fmt.Sprintf("%016x", day), Steps: []trial.Share{100}, At: m.now,
		Changes: []trial.Change{{Kind: "route", Name: "orders", After: json.RawMessage(`{"x":"` + fmt.Sprintf("%0100000d", day) + `"}`)}},
	}
	if err := first.trials.Begin(tried); err != nil {
		m.t.Fatal(err)
	}
	m.gossip()
	for _, one := range m.machines {
		one.trials.SetNodeState(tried.Ref(), trial.NodeState{Node: one.name, End: &trial.End{Kind: trial.Stopped, Node: first.name}})
	}
	first.trials.DropContent(tried.Ref())
	m.gossip()
	for _, one := range m.machines {
		one.trials.Forget(tried.Ref())
	}
}
