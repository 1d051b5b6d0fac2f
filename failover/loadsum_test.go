package failover_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/failover"
)

// loadMesh is a mesh of two regions in simulated time. Each node of eu has the same load, and tells it to all or to the
// reporters of eu.
type loadMesh struct {
	rng   *rand.Rand
	now   time.Time
	nodes []*loadNode // the last one is in us and only listens
}

type loadNode struct {
	name      string
	region    string
	dead      bool
	large     bool // takes the mesh for large
	reporting failover.Reporting
	sender    failover.LoadSender
	told      failover.LoadSum
	single    [2]replicated // what it publishes: its own loads, and the sum of its region
	known     map[string][2]replicated
	late      map[string]bool // whose news did not arrive in the last second
}

// replicated is a version of what a node publishes for all.
type replicated struct {
	version int
	loads   failover.Loads
}

var oneLoad = failover.Load{Upstream: "a", Headroom: 100, Demand: 1000, Wanted: 10}

func newLoadMesh(nodes int, large bool) *loadMesh {
	m := &loadMesh{rng: rand.New(rand.NewPCG(1, 2)), now: start}
	for i := range nodes + 1 {
		m.nodes = append(m.nodes, &loadNode{name: fmt.Sprint("n", i), region: "eu", large: large, known: map[string][2]replicated{}, late: map[string]bool{}})
	}
	m.nodes[nodes].region = "us"
	return m
}

func (m *loadMesh) living() []*loadNode {
	return slices.DeleteFunc(slices.Clone(m.nodes), func(n *loadNode) bool { return n.dead })
}

// view returns what n knows.
func (m *loadMesh) view(n *loadNode) *failover.View {
	var self failover.Peer
	var peers []failover.Peer
	for _, other := range m.living() {
		known := n.known[other.name]
		p := failover.Peer{ID: other.name, Region: other.region, Incarnation: 1, Weight: 100, Ready: true, Loads: known[0].loads, Sum: known[1].loads}
		if other == n {
			self = p
		} else {
			peers = append(peers, p)
		}
	}
	return failover.NewView(self, peers)
}

// second lets a second pass. What is replicated arrives within the next one, or the one after; datagrams may be lost.
func (m *loadMesh) second() {
	m.now = m.now.Add(time.Second)
	for _, n := range m.living() {
		for _, other := range m.living() {
			n.late[other.name] = !n.late[other.name] && other != n && m.rng.IntN(3) == 0
			if !n.late[other.name] {
				n.known[other.name] = other.single
			}
		}
	}
	for _, n := range m.living() {
		if n.region == "us" {
			continue
		}
		v, own := m.view(n), []failover.Load{oneLoad}
		n.reporting.Update(m.now, n.large, v.HasSum())
		var sum []failover.Load
		if n.reporting.ToReporters {
			due := n.sender.Due(m.now, v.Reporters(), own)
			for _, other := range m.living() {
				if len(due) > 0 && slices.Contains(v.Reporters(), other.name) && m.rng.IntN(20) > 0 {
					other.told.Receive(m.now, n.name, failover.Loads{Incarnation: 1, Loads: due})
				}
			}
			sum = n.told.Of(m.now, v, own)
		}
		if !n.reporting.ToAll {
			own = nil
		}
		n.publish(0, own)
		n.publish(1, sum)
	}
}

func (n *loadNode) publish(kind int, loads []failover.Load) {
	if last := n.single[kind]; !slices.Equal(last.loads.Loads, loads) {
		n.single[kind] = replicated{last.version + 1, failover.Loads{Loads: loads}}
		if loads != nil {
			n.single[kind].loads.Incarnation = 1
		}
	}
}

// counted returns how many nodes of eu a node counts, by demand and by capacity.
func (m *loadMesh) counted(n *loadNode) (demand, capacity float64) {
	v := m.view(n)
	if n.region == "eu" {
		d := v.Demand("a", oneLoad.Demand)
		return (d.Own + d.Siblings) / oneLoad.Demand, 0
	}
	_, gateways := v.UsableGateways("a", "eu", 0, func(string) bool { return true })
	for _, g := range gateways {
		capacity += g.Room / oneLoad.Headroom
	}
	return v.Region("a", "other", false).Wanted / oneLoad.Wanted, capacity
}

func (m *loadMesh) published(kind int) (nodes int) {
	for _, n := range m.living() {
		if n.single[kind].loads.Loads != nil {
			nodes++
		}
	}
	return nodes
}

func TestALargeMeshKnowsLoadsByTwoSumsARegion(t *testing.T) {
	m := newLoadMesh(40, true)
	for range 30 {
		m.second()
	}
	if single, sums := m.published(0), m.published(1); single != 0 || sums != 2 {
		t.Errorf("%d nodes tell all, and %d publish sums; want 0 and 2", single, sums)
	}
	if wanted, capacity := m.counted(m.nodes[40]); wanted != 40 || capacity < 39.99 || capacity > 40.01 {
		t.Errorf("another region counts %v and %v nodes, want 40", wanted, capacity)
	}
	if _, gateways := m.view(m.nodes[40]).UsableGateways("a", "eu", 0, func(string) bool { return true }); len(gateways) != 8 {
		t.Errorf("%d gateways, want 8", len(gateways))
	}
	even := func(node string) bool { return strings.HasSuffix(node, "0") }
	if names, _ := m.view(m.nodes[40]).UsableGateways("a", "eu", 0, even); len(names) != 4 {
		t.Errorf("gateways %v, want the 4 that are usable", names)
	}
}

// While a mesh becomes large or small, or an older node comes and goes, nodes notice at different times.
func TestEachNodeCountsOnceWhileAMeshChangesItsSize(t *testing.T) {
	for seed := range uint64(40) {
		m := newLoadMesh(1+int(seed%7), seed%2 == 0)
		m.rng = rand.New(rand.NewPCG(seed, 3))
		for range 30 {
			m.second()
		}
		large, want := m.nodes[0].large, float64(len(m.nodes)-1)
		for second := range 60 {
			large = large != (m.rng.IntN(10) == 0)
			for _, n := range m.nodes {
				if m.rng.IntN(4) > 0 {
					n.large = large
				}
			}
			m.second()
			for _, n := range m.nodes {
				counted, capacity := m.counted(n)
				if counted != want || (n.region == "us" && math.Abs(capacity-want) > 0.01) {
					t.Fatalf("seed %d after %d s: %s of %s counts %v and %v nodes, want %v", seed, second, n.name, n.region, counted, capacity, want)
				}
			}
		}
	}
}

func TestASumOutlivesItsReporter(t *testing.T) {
	m := newLoadMesh(20, true)
	for range 30 {
		m.second()
	}
	for left := 19.; left > 12; left-- {
		reporter := failover.Reporters(namesIn(m.living(), "eu"), "eu")[0]
		for _, n := range m.nodes {
			n.dead = n.dead || n.name == reporter
		}
		for second := range 12 {
			if wanted, _ := m.counted(m.nodes[20]); wanted < left || wanted > left+1 {
				t.Fatalf("%d s after a reporter has died, another region counts %v nodes, want %v", second, wanted, left)
			}
			m.second()
		}
		if m.published(0) != 0 {
			t.Fatal("nodes tell all, although there is a sum")
		}
	}
}

func namesIn(nodes []*loadNode, region string) (names []string) {
	for _, n := range nodes {
		if n.region == region {
			names = append(names, n.name)
		}
	}
	return names
}
