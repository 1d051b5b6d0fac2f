package gossip

import (
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"github.com/meshgw/meshgw/gossip/wire"
)

// wideMesh has replicators without Serf and goroutines, in steps of a millisecond. Its regions are up to 100 ms apart, and
// 1 % of the packets is lost. All random numbers come from one seeded source, so every run is the same.
type wideMesh struct {
	t      *testing.T
	random *rand.Rand
	nodes  []*replicator
	states []mapState
	places [][2]float64 // of the regions, on a map
	now    int          // ms
	onWay  map[int][]widePacket
	bytes  int // sent by all
}

type widePacket struct {
	to   int
	data []byte
}

func newWideMesh(t *testing.T, size int) *wideMesh {
	t.Helper()
	const nodesOfRegion = 30
	m := &wideMesh{t: t, random: rand.New(rand.NewPCG(1, 2)), onWay: map[int][]widePacket{}}
	var all []serf.Member
	for i := range size {
		all = append(all, serfMember(strconv.Itoa(i), "10.0.0.1", serf.StatusAlive))
		if i%nodesOfRegion == 0 {
			m.places = append(m.places, [2]float64{m.random.Float64(), m.random.Float64()})
		}
	}
	local, members := localForTest(t, "all share this list", "10.0.0.1:7946", Config{}, all...)
	members.randomIndex = m.random.IntN
	for i := range size {
		rep, state := newReplicator(local, members, nil), newMapState()
		rep.replicas["s"] = newReplica("s", state, members)
		rep.replicas["s"].inbox = nil // it is not used, and large
		rep.send = func(peer memberlist.Address, msg []byte) { m.send(i, peer, msg) }
		m.nodes, m.states = append(m.nodes, rep), append(m.states, state)
	}
	return m
}

func (m *wideMesh) send(from int, peer memberlist.Address, msg []byte) {
	const packetCost = 80 // of encryption and the network
	m.bytes += len(msg) + packetCost
	if m.random.IntN(100) == 0 {
		return
	}
	to, _ := strconv.Atoi(peer.Name)
	a, b := m.places[from%len(m.places)], m.places[to%len(m.places)]
	at := m.now + 1 + int(100*math.Hypot(a[0]-b[0], a[1]-b[1])/math.Sqrt2)
	m.onWay[at] = append(m.onWay[at], widePacket{to, msg})
}

// step does what mergeLoop and the gossip rounds of memberlist do in a millisecond.
func (m *wideMesh) step() {
	m.now++
	for _, p := range m.onWay[m.now] {
		msg, err := wire.DecodeMessage(p.data[1:])
		if err != nil {
			m.t.Fatal(err)
		}
		rep := m.nodes[p.to]
		r := rep.replicas["s"]
		rep.mergeMessage(r, msg)
		if r.pushPending.Load() {
			rep.sendChanges(r)
		}
	}
	delete(m.onWay, m.now)
	const roundMS, roundPeers = 100, 4 // of the profile LAN
	for i := m.now % roundMS; i < len(m.nodes); i += roundMS {
		for _, peer := range m.nodes[i].members.randomPeers(roundPeers) {
			for _, msg := range m.nodes[i].nextBroadcasts(0, MaxDatagram) {
				m.send(i, peer, msg)
			}
		}
	}
}

func TestAnEditDoesNotWaitForTheReportsOfAllNodes(t *testing.T) {
	m := newWideMesh(t, 100)
	rep, reports := m.nodes[0], newMapState()
	rep.replicas["reports"] = newReplica("reports", reports, rep.members)
	for i := range 100 {
		reports.Put(strconv.Itoa(i), 0, make([]byte, 1100))
	}
	m.states[0].Put("route", 0, make([]byte, 400))
	var states []string
	for _, data := range rep.nextBroadcasts(0, MaxDatagram) {
		msg, err := wire.DecodeMessage(data[1:])
		if err != nil {
			t.Fatal(err)
		}
		states = append(states, msg.State)
	}
	if !slices.Contains(states, "s") {
		t.Errorf("the next packet has changes of %q, want the edit among them", states)
	}
}

func TestAnEditReachesTenThousandNodes(t *testing.T) {
	if os.Getenv("MESHGW_FULL") == "" {
		t.Skip("simulates 10,000 nodes; MESHGW_FULL=1 runs it")
	}
	m := newWideMesh(t, 10_000)
	m.states[0].Put("route", 0, make([]byte, 400))
	m.nodes[0].push("s")
	m.nodes[0].sendChanges(m.nodes[0].replicas["s"])
	lacking, everywhere := slices.Clone(m.states), 0
	for m.now < 2000 {
		m.step()
		if m.now%10 == 0 && len(lacking) > 0 {
			lacking = slices.DeleteFunc(lacking, func(s mapState) bool { _, has := s.Get("route"); return has })
			everywhere = m.now
		}
	}
	t.Logf("everywhere after %d ms, for %d bytes sent by each", everywhere, m.bytes/len(m.nodes))
	if everywhere > 500 {
		t.Errorf("everywhere after %d ms, want at most 500; %d nodes still lack it", everywhere, len(lacking))
	}
}
