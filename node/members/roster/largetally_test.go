package roster_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/members/roster"
)

// Unlike in talliedMesh, nodes only count whom they know to serve the edit, since each list of all takes 640 kB.
func TestTenThousandNodesLearnThatAllServeAnEdit(t *testing.T) {
	if os.Getenv("MESHGW_FULL") == "" {
		t.Skip("takes two minutes; MESHGW_FULL=1 runs it")
	}
	const size, maxDatagram = 10_000, 1400
	one, two := roster.Table{Version: 1, Digest: strings.Repeat("1", 64)}, roster.Table{Version: 2, Digest: strings.Repeat("2", 64)}
	m := &talliedMesh{rng: rand.New(rand.NewPCG(1, 0)), now: time.Unix(1e9, 0), byName: map[string]*talliedNode{}, onWay: map[time.Time][]packet{}, loss: 0.01}
	served := make([]roster.Served, size)
	for i := range served {
		served[i] = roster.Served{ID: fmt.Sprintf("%05d", i), Name: fmt.Sprintf("n%d", i), Incarnation: 1, Table: one}
	}
	for i := range served {
		n := &talliedNode{self: i}
		m.nodes, m.byName[served[i].Name] = append(m.nodes, n), n
		served[i].Table = two
		n.tally.Update(m.now.Add(time.Duration(m.rng.IntN(300))*time.Millisecond), served[i].ID, served) // when the edit arrives
		served[i].Table = one
	}
	began, unknown, took := m.now, size*(size-1), time.Duration(0)
	for ; m.now.Sub(began) < took+2*time.Second && took < 10*time.Second; m.now = m.now.Add(10 * time.Millisecond) {
		for _, p := range m.onWay[m.now] {
			if len(p.data) > maxDatagram {
				t.Fatalf("a message of %d bytes", len(p.data))
			}
			n := m.byName[p.to]
			changed, answer, sender := n.tally.Receive(m.now, p.data)
			unknown -= len(changed)
			m.send(n, answer, sender)
		}
		delete(m.onWay, m.now)
		m.sendDue()
		if unknown > 0 {
			took = m.now.Sub(began)
		}
	}
	sent := m.bytesOfEach()
	t.Logf("known to all after %v, for %d bytes sent by each", took, sent)
	if unknown > 0 || sent > 50_000 {
		t.Errorf("%d times a node does not know it of another; each sent %d bytes, want at most 50,000", unknown, sent)
	}
}
