package roster_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/members/roster"
)

// talliedMesh is a mesh in simulated time. Packets take up to 100 ms, and some are lost.
type talliedMesh struct {
	rng    *rand.Rand
	now    time.Time
	nodes  []*talliedNode
	byName map[string]*talliedNode
	onWay  map[time.Time][]packet
	loss   float64
	muted  *talliedNode // all that it sends is lost
}

type talliedNode struct {
	self  int
	tally roster.Tally
	known []roster.Served // of all nodes
	bytes int             // sent
}

type packet struct {
	to   string
	data []byte
}

// packetCost is what gossip, encryption and the network add to a datagram, in bytes.
const packetCost = 80

func newTalliedMesh(size int, loss float64, seed uint64) *talliedMesh {
	m := &talliedMesh{rng: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1e9, 0), byName: map[string]*talliedNode{}, onWay: map[time.Time][]packet{}, loss: loss}
	served := make([]roster.Served, size)
	for i := range served {
		served[i] = roster.Served{ID: fmt.Sprintf("id-%d", i), Name: fmt.Sprintf("n%d", i), Incarnation: 1, Table: roster.Table{Version: 1, Digest: "one"}}
	}
	for i := range served {
		n := &talliedNode{self: i, known: slices.Clone(served)}
		m.nodes, m.byName[served[i].Name] = append(m.nodes, n), n
		n.tally.Update(m.now, served[i].ID, n.known)
	}
	m.run(time.Second)
	return m
}

func (m *talliedMesh) serve(n *talliedNode, table roster.Table) {
	n.known[n.self].Table = table
	n.tally.Update(m.now, n.known[n.self].ID, n.known)
}

func (m *talliedMesh) send(from *talliedNode, data []byte, to string) {
	if data == nil {
		return
	}
	from.bytes += len(data) + packetCost
	if m.rng.Float64() >= m.loss && from != m.muted {
		at := m.now.Add(time.Duration(1+m.rng.IntN(10)) * 10 * time.Millisecond)
		m.onWay[at] = append(m.onWay[at], packet{to, data})
	}
}

func (m *talliedMesh) run(d time.Duration) {
	for end := m.now.Add(d); m.now.Before(end); m.now = m.now.Add(10 * time.Millisecond) {
		for _, p := range m.onWay[m.now] {
			n := m.byName[p.to]
			changed, answer, sender := n.tally.Receive(m.now, p.data)
			for _, s := range changed {
				n.known[m.byName[s.Name].self].Table = s.Table
			}
			m.send(n, answer, sender)
		}
		delete(m.onWay, m.now)
		m.sendDue()
	}
}

func (m *talliedMesh) sendDue() {
	for _, n := range m.nodes {
		message, to := n.tally.Next(m.now, m.rng.IntN)
		for _, name := range to {
			m.send(n, message, name)
		}
	}
}

// wrong returns how many times a node does not know what another serves.
func (m *talliedMesh) wrong() (count int) {
	for _, n := range m.nodes {
		for i, s := range n.known {
			if s.Table != m.nodes[i].known[i].Table {
				count++
			}
		}
	}
	return count
}

func (m *talliedMesh) bytesOfEach() int {
	total := 0
	for _, n := range m.nodes {
		total += n.bytes
		n.bytes = 0
	}
	return total / len(m.nodes)
}

func TestAllNodesLearnThatAllServeAnEdit(t *testing.T) {
	for _, tt := range []struct {
		size, bytes int
		within      time.Duration
	}{
		{2, 500, 200 * time.Millisecond}, {17, 3_500, 200 * time.Millisecond}, {18, 5_000, 2 * time.Second}, {100, 5_000, time.Second}, {300, 8_000, time.Second},
	} {
		m := newTalliedMesh(tt.size, 0, 1)
		m.bytesOfEach()
		two := roster.Table{Version: 2, Digest: "two"}
		for _, n := range m.nodes {
			m.serve(n, two)
		}
		begun := m.now
		for m.wrong() > 0 && m.now.Sub(begun) < time.Minute {
			m.run(50 * time.Millisecond)
		}
		took := m.now.Sub(begun)
		m.run(5 * time.Second)
		sent := m.bytesOfEach()
		t.Logf("%d nodes: %v, %d bytes each", tt.size, took, sent)
		if took > tt.within || sent > tt.bytes {
			t.Errorf("%d nodes: known to all after %v for %d bytes each, want at most %v and %d", tt.size, took, sent, tt.within, tt.bytes)
		}
		m.run(15 * time.Second)
		if m.bytesOfEach() > 0 {
			t.Errorf("%d nodes: still sending although all is known", tt.size)
		}
	}
}

func TestAnEditThatIsServedSlowlyCostsLittleMore(t *testing.T) {
	m := newTalliedMesh(100, 0, 1)
	m.bytesOfEach()
	for _, i := range m.rng.Perm(len(m.nodes)) {
		m.serve(m.nodes[i], roster.Table{Version: 2, Digest: strings.Repeat("2", 64)})
		m.run(40 * time.Millisecond)
	}
	m.run(3 * time.Second)
	sent := m.bytesOfEach()
	t.Logf("%d bytes each", sent)
	if m.wrong() > 0 || sent > 9_000 {
		t.Errorf("3 s after the last node has it: %d wrong, %d bytes each; want none and at most 9,000", m.wrong(), sent)
	}
}

func TestTalliesBecomeRightWhateverIsLost(t *testing.T) {
	for seed := range uint64(60) {
		m := newTalliedMesh(2+int(seed%30), 0.3, seed)
		version := uint64(1)
		for range 6 {
			version++
			for _, n := range m.nodes {
				if m.rng.IntN(4) > 0 { // others miss this one
					m.serve(n, roster.Table{Version: version, Digest: fmt.Sprint(version)})
				}
				m.run(10 * time.Millisecond)
			}
		}
		m.loss, m.muted = float64(seed%3)/2, m.nodes[0] // up to all messages
		for _, n := range m.nodes {                     // all get the last one at last
			m.serve(n, roster.Table{Version: version, Digest: fmt.Sprint(version)})
		}
		m.run(time.Duration(seed%5) * time.Second)
		m.loss, m.muted = 0, nil
		m.run(4 * time.Second)
		if m.wrong() > 0 {
			t.Errorf("seed %d: %d wrong 4 s after the last loss", seed, m.wrong())
		}
	}
}

func FuzzTally(f *testing.F) {
	m := newTalliedMesh(20, 0, 1)
	m.serve(m.nodes[3], roster.Table{Version: 2, Digest: "two"})
	message, _ := m.nodes[3].tally.Next(m.now, m.rng.IntN)
	f.Add(message)
	f.Add([]byte{1})
	f.Fuzz(func(t *testing.T, data []byte) {
		n := m.nodes[5]
		changed, _, _ := n.tally.Receive(m.now, data)
		for _, s := range changed {
			if s.Name == "n5" {
				t.Error("another node changed what this one says of itself")
			}
		}
	})
}
