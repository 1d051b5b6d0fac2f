package issuance_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/certificates/issuance"
)

// mesh is a mesh in virtual time, in which nodes order certificates for the same names.
type mesh struct {
	t        *testing.T
	rng      *rand.Rand
	now      time.Time
	names    []string
	nodes    []*meshNode
	cut      func(a, b int) bool // whether two nodes cannot reach each other; nil = all can
	asksAny  bool                // the authority validates a name at any node, as DNS leads it there
	placed   map[string]int      // orders by name, as the authority counts them
	issued   map[string]int      // certificates by name
	running  map[string]int      // orders in progress by name
	overlaps int                 // orders that began while another one of the name was in progress
}

type meshNode struct {
	name   string
	store  *issuance.Store
	down   bool
	orders map[string]order
	absent map[string]time.Time // since when others cannot be reached
	scope  issuance.Scope
	scopes map[string]issuance.Scope // of view
	view   issuance.View
}

type order struct{ begun, ends time.Time }

// Steps are short while orders are in progress: for a minute after each change.
const (
	shortStep = 200 * time.Millisecond
	longStep  = 2 * time.Second
)

func newMesh(t *testing.T, seed uint64, nodes, names int) *mesh {
	t.Helper()
	m := &mesh{t: t, rng: rand.New(rand.NewPCG(seed, 1)), now: noon, placed: map[string]int{}, issued: map[string]int{}, running: map[string]int{}}
	for i := range names {
		m.names = append(m.names, fmt.Sprintf("n%d.example", i))
	}
	for i := range nodes {
		n := &meshNode{name: fmt.Sprintf("node-%d", i), store: newStore(), orders: map[string]order{}, absent: map[string]time.Time{}, scope: issuance.Scope{Select: []string{"auto"}}}
		m.nodes = append(m.nodes, n)
	}
	return m
}

func (m *mesh) reaches(a, b int) bool {
	return !m.nodes[a].down && !m.nodes[b].down && (m.cut == nil || !m.cut(a, b))
}

// run lets time pass.
func (m *mesh) run(d time.Duration) {
	m.t.Helper()
	begin, step := m.now, shortStep
	for end := m.now.Add(d); m.now.Before(end); m.now = m.now.Add(step) {
		if m.now.Sub(begin) > 40*time.Second {
			step = longStep
		}
		for i, n := range m.nodes {
			if !n.down {
				m.gossip(i)
				m.look(i)
				m.order(n)
			}
		}
	}
}

// gossip exchanges records with one node that can be reached.
func (m *mesh) gossip(i int) {
	j := m.rng.IntN(len(m.nodes))
	if i == j || !m.reaches(i, j) {
		return
	}
	for _, pair := range [][2]*issuance.Store{{m.nodes[i].store, m.nodes[j].store}, {m.nodes[j].store, m.nodes[i].store}} {
		delta, err := pair[0].Delta(pair[1].Digest())
		if err == nil && delta != nil {
			err = pair[1].Merge(delta)
		}
		if err != nil {
			m.t.Fatal(err)
		}
	}
}

// look updates which nodes a node takes for alive, and what they order.
func (m *mesh) look(i int) {
	n, lacked := m.nodes[i], len(m.nodes[i].absent)
	var nodes []string
	for j, other := range m.nodes {
		if m.reaches(i, j) {
			delete(n.absent, other.name)
		} else if _, known := n.absent[other.name]; !known {
			n.absent[other.name] = m.now
		}
		if since, gone := n.absent[other.name]; !gone || m.now.Sub(since) < issuance.Takeover {
			nodes = append(nodes, other.name)
		}
	}
	n.store.SetScope(n.name, n.scope)
	scopes := n.store.Scopes()
	if !slices.Equal(nodes, n.view.Nodes) || !reflect.DeepEqual(scopes, n.scopes) {
		n.view.Since = m.now
	}
	if lacked > 0 && len(n.absent) == 0 {
		n.view.Returned = m.now
	}
	n.view.Self, n.view.Nodes, n.scopes = n.name, nodes, scopes
	n.view.Orders = func(node, name string) bool {
		scope, reported := scopes[node]
		return !reported || scope.Includes(name, []string{"auto"})
	}
}

// order ends the orders of a node that are done, and begins those that are due, four at a time.
func (m *mesh) order(n *meshNode) {
	for _, name := range m.names {
		if o, ok := n.orders[name]; ok && !m.now.Before(o.ends) {
			if asked := m.rng.IntN(len(m.nodes)); m.asksAny && !m.reaches(slices.Index(m.nodes, n), asked) {
				n.store.Fail(m.now, n.name, name, o.begun, issuance.Failure{Problem: "no answer", Refused: true})
			} else {
				n.store.Succeed(n.name, name, certificate(o.begun))
				m.issued[name]++
			}
			delete(n.orders, name)
			m.running[name]--
		}
	}
	due, _ := n.store.Plan(m.now, n.view, m.names)
	for _, name := range due {
		if _, mine := n.orders[name]; mine || len(n.orders) == 4 {
			continue
		}
		if begun, ok := n.store.Begin(m.now, n.view, name); ok {
			if m.running[name] > 0 {
				m.overlaps++
			}
			m.running[name]++
			m.placed[name]++
			n.orders[name] = order{begun, m.now.Add(time.Second + time.Duration(m.rng.IntN(5000))*time.Millisecond)}
		}
	}
}

// kill stops a node and returns how many orders it had in progress.
func (m *mesh) kill(i int) int {
	n := m.nodes[i]
	n.down = true
	for name := range n.orders {
		m.running[name]--
	}
	return len(n.orders)
}

func (m *mesh) total() (all, most int) {
	for _, count := range m.placed {
		all, most = all+count, max(most, count)
	}
	return all, most
}

// complete checks that each live node has a certificate for each name.
func (m *mesh) complete() {
	m.t.Helper()
	for _, n := range m.nodes {
		if has := len(n.store.Certificates()); !n.down && has != len(m.names) {
			m.t.Errorf("%s has %d certificates of %d", n.name, has, len(m.names))
		}
	}
}

const meshSeeds = 3

func TestManyChangesAreAnnouncedAtOnce(t *testing.T) {
	t.Parallel()
	s := newStore()
	for i := range 1000 {
		s.Succeed("a", fmt.Sprint(i), certificate(noon))
	}
	restored := newStore()
	if err := restored.Restore(s.Snapshot()); err != nil {
		t.Fatal(err)
	}
	messages := 0
	for {
		data, oversized := restored.Changes(1250)
		if data == nil && !oversized {
			break
		}
		messages++
	}
	if messages != 1 {
		t.Errorf("%d messages", messages)
	}
}

func TestAMeshOrdersEachNameOnce(t *testing.T) {
	t.Parallel()
	for seed := range uint64(meshSeeds) {
		m := newMesh(t, seed, 3+int(seed), 30)
		m.run(2 * time.Minute)
		m.complete()
		if all, _ := m.total(); all != len(m.names) {
			t.Errorf("seed %d: %d orders for %d names", seed, all, len(m.names))
		}
	}
}

func TestOthersTakeOverFromADeadNode(t *testing.T) {
	t.Parallel()
	for seed := range uint64(meshSeeds) {
		m := newMesh(t, seed, 3, 30)
		m.run(6*time.Second + time.Duration(seed)*time.Second)
		lost := m.kill(int(seed % 3))
		m.run(issuance.Takeover - 10*time.Second)
		before, _ := m.total()
		if before == len(m.names)+lost {
			t.Errorf("seed %d: the others did not wait", seed)
		}
		m.run(2 * time.Minute)
		m.complete()
		if all, _ := m.total(); all < len(m.names) || all > len(m.names)+lost {
			t.Errorf("seed %d: %d orders for %d names, %d were lost", seed, all, len(m.names), lost)
		}
	}
}

func TestAShortSplitCausesNoSecondOrder(t *testing.T) {
	t.Parallel()
	for seed := range uint64(meshSeeds) {
		m := newMesh(t, seed, 4, 30)
		m.run(7 * time.Second)
		m.cut = func(a, b int) bool { return a%2 != b%2 }
		m.run(time.Minute)
		m.cut = nil
		m.run(2 * time.Minute)
		m.complete()
		if all, _ := m.total(); all != len(m.names) || m.overlaps > 0 {
			t.Errorf("seed %d: %d orders for %d names, %d at the same time", seed, all, len(m.names), m.overlaps)
		}
	}
}

// The authority asks nodes on the wrong side, too, and refuses what they cannot answer.
func TestAfterAShortSplitEachNameHasOneCertificate(t *testing.T) {
	t.Parallel()
	for seed := range uint64(meshSeeds) {
		m := newMesh(t, seed, 4, 30)
		m.asksAny = true
		m.run(7 * time.Second)
		m.cut = func(a, b int) bool { return a%2 != b%2 }
		m.run(time.Minute)
		m.cut = nil
		m.run(time.Minute)
		m.complete()
		for name, issued := range m.issued {
			if issued != 1 || m.placed[name] > 2 {
				t.Errorf("seed %d: %s has %d certificates by %d orders", seed, name, issued, m.placed[name])
			}
		}
	}
}

func TestNodesWithOtherSettingsLeaveNoNameOut(t *testing.T) {
	t.Parallel()
	for seed := range uint64(meshSeeds) {
		m := newMesh(t, seed, 4, 30)
		m.names = append(m.names, "*.wild.example")
		m.nodes[0].scope = issuance.Scope{Select: []string{"n1.example", "n2.example"}}
		m.nodes[1].scope.Files = []string{"n3.example", "n4.example", "n5.example"}
		m.nodes[2].scope.DNS = true
		m.run(time.Minute)
		m.complete()
		// The operator gives the second node the settings of the others.
		m.nodes[1].scope.Files = nil
		m.run(time.Minute)
		if all, _ := m.total(); all != len(m.names) {
			t.Errorf("seed %d: %d orders for %d names", seed, all, len(m.names))
		}
	}
}

func TestInALongSplitEachSideOrdersOnce(t *testing.T) {
	t.Parallel()
	for seed := range uint64(meshSeeds) {
		m := newMesh(t, seed, 4, 20)
		m.run(6 * time.Second)
		m.cut = func(a, b int) bool { return a%2 != b%2 }
		m.run(10 * time.Minute)
		m.complete()
		m.cut = nil
		m.run(time.Minute)
		m.complete()
		if _, most := m.total(); most > 2 {
			t.Errorf("seed %d: a name was ordered %d times", seed, most)
		}
	}
}

func TestRenewalsAreOrderedOnce(t *testing.T) {
	t.Parallel()
	m := newMesh(t, 1, 3, 30)
	m.run(time.Minute)
	m.now = m.now.Add(60 * 24 * time.Hour)
	m.run(time.Minute)
	if all, most := m.total(); all != 2*len(m.names) || most != 2 {
		t.Errorf("%d orders for %d names and one renewal each", all, len(m.names))
	}
}
