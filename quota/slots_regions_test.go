package quota_test

import (
	"cmp"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// A slotClient sends one request after the other, each to a random node.
type slotClient struct {
	node    int
	ticket  quota.Ticket // not zero while its request waits
	hasSlot bool
	nextAt  time.Duration // when its request ends, or its next request begins
}

// A slotTenant is a group of clients that share a concurrency limit.
type slotTenant struct {
	mesh    *mesh
	ask     quota.Cost
	nodes   []int
	clients []slotClient
	longest time.Duration // that a request takes; the default is 3 s

	inUse, peak, rejected int
}

func (s *slotTenant) step() {
	m := s.mesh
	for i := range s.clients {
		switch c := &s.clients[i]; {
		case c.ticket != 0:
			if d, ok := m.answer(c.node, c.ticket); ok {
				s.decide(c, d)
			}
		case m.now < c.nextAt:
		case c.hasSlot:
			m.release(c.node, s.ask)
			c.hasSlot = false
			s.inUse--
		default:
			c.node = s.nodes[m.rng.IntN(len(s.nodes))]
			s.decide(c, m.take(c.node, s.ask))
		}
	}
	s.peak = max(s.peak, s.inUse)
}

func (s *slotTenant) decide(c *slotClient, d quota.Decision) {
	c.ticket = 0
	switch d.Verdict {
	case quota.Wait:
		c.ticket = d.Ticket
	case quota.Allow:
		c.hasSlot = true
		c.nextAt = s.mesh.now + time.Duration(s.mesh.rng.Int64N(cmp.Or(s.longest.Milliseconds(), 3000)))*ms
		s.inUse++
	default:
		c.nextAt = s.mesh.now + 100*ms
		s.rejected++
	}
}

// placeInRegions puts the nodes into up to four regions, with round trips of 20 to 160 ms between them.
func (m *mesh) placeInRegions() {
	var oneWay [4][4]time.Duration
	for a := range oneWay {
		for b := range a {
			oneWay[a][b] = time.Duration(10+m.rng.IntN(70)) * ms
			oneWay[b][a] = oneWay[a][b]
		}
	}
	regions := make([]int, len(m.engines))
	for i := range regions {
		regions[i] = m.rng.IntN(len(oneWay))
	}
	m.delay = func(*rand.Rand) time.Duration { return ms }
	m.distance = func(from, to int) time.Duration { return oneWay[regions[from]][regions[to]] }
}

// joinGradually starts a node. Each other node hears of it after the time that it takes to connect and send a message.
func (m *mesh) joinGradually(joiner int) {
	m.incs[joiner]++
	m.boot(joiner)
	for passed := time.Duration(0); passed < 250*ms; passed += ms {
		for i := range m.engines {
			if passed == 3*m.distance(joiner, i) {
				m.members(i, func(int) quota.MemberState { return quota.Alive })
			}
		}
		m.step()
	}
}

// restartOfTheHome runs clients while the home of their key restarts in good order.
func restartOfTheHome(t *testing.T, seed uint64, l *quota.Limit, clients int) *slotTenant {
	t.Helper()
	m := newMesh(t, 3+int(seed%5), l)
	m.rng = newRand(seed)
	m.placeInRegions()
	s := &slotTenant{mesh: m, ask: ask(l, "acme"), clients: make([]slotClient, clients)}
	home := m.home(s.ask)
	for i := range m.engines {
		if i != home {
			s.nodes = append(s.nodes, i)
		}
	}
	m.afterStep = s.step
	m.run(time.Duration(m.rng.IntN(3000)) * ms)
	m.leave(home)
	m.run(100*ms + time.Duration(m.rng.IntN(4000))*ms) // a restart takes longer than a round trip
	m.joinGradually(home)
	m.run(time.Second)
	return s
}

func TestSlotsAreNotGivenOutTwiceWhileTheHomeRestartsInAnotherRegion(t *testing.T) {
	for name, wait := range map[string]time.Duration{"without a queue": quota.HoldAuto, "with a queue": 10 * time.Second} {
		t.Run(name, func(t *testing.T) {
			for seed := range draws(200) {
				l := slots(5 + int64(seed%26))
				l.Hold = wait
				if s := restartOfTheHome(t, seed, l, int(l.Slots)*(4+int(seed%7))/4); s.peak > int(l.Slots) {
					t.Errorf("seed %d: %d of %d slots were in use", seed, s.peak, l.Slots)
				}
			}
		})
	}
}

func TestALoweredLimitAppliesToATenantThatKeepsAllSlotsBusy(t *testing.T) {
	for _, wait := range []time.Duration{quota.HoldAuto, 10 * time.Second} {
		before := slots(30)
		before.Hold = wait
		after := *before
		after.Slots = 10
		m := newMesh(t, 3, before)
		s := &slotTenant{mesh: m, ask: ask(before, "acme"), nodes: []int{0, 1, 2}, clients: make([]slotClient, 100)}
		m.afterStep = s.step
		m.run(3 * time.Second)
		m.change(&after)
		s.ask = ask(&after, "acme")
		m.run(4 * time.Second) // the requests from before the change end
		s.peak = 0
		m.run(3 * time.Second)
		if s.peak != 10 {
			t.Errorf("with a wait of %v, up to %d slots are in use, want 10", wait, s.peak)
		}
	}
}

// The node with the lease hears late that the home has left. Meanwhile it tells the new home, as a successor, that it
// uses no slots.
func TestANewHomeWaitsForANodeWithAnUnusedLease(t *testing.T) {
	l := slots(4)
	a := ask(l, "acme")
	for offset := range 2 { // one of the two remaining nodes is the new home
		m := newMesh(t, 3, l)
		gone := m.home(a)
		early := (gone + 1 + offset) % 3
		late := (gone + 2 - offset) % 3
		m.fill(late, a, 4)
		m.cut = func(from, to int) bool { return from == gone && to == late }
		m.engines[gone].Leave(m.now)
		m.poll(gone)
		m.run(20 * ms)
		waiting := m.take(early, a)
		m.run(20 * ms)
		m.release(late, a)
		m.take(late, a) // the key is not idle, so the node keeps its lease
		for range 4 {
			m.release(late, a)
		}
		m.run(150 * ms)
		if d, ok := m.answer(early, waiting.Ticket); ok && d.Verdict == quota.Allow {
			t.Errorf("node %d has admitted a request while node %d may have a lease of all slots", early+1, late+1)
		}
	}
}

func TestShortRequestsThatMoveBetweenNodesAreNotRejected(t *testing.T) {
	for seed := range uint64(20) {
		l := slots(5 * int64(1+seed%4))
		m := newMesh(t, 3, l)
		m.rng = newRand(seed)
		m.placeInRegions()
		s := &slotTenant{mesh: m, ask: ask(l, "acme"), nodes: []int{0, 1, 2}, clients: make([]slotClient, l.Slots*4/5), longest: 60 * ms}
		m.afterStep = s.step
		m.run(5 * time.Second)
		if s.rejected > 0 {
			t.Errorf("seed %d: %d requests were rejected at 80 %% of the limit", seed, s.rejected)
		}
	}
}

func TestTheHomeGivesItselfASlotWithoutWaitingForARoundTrip(t *testing.T) {
	l := slots(4)
	m := newMesh(t, 3, l)
	m.distance = func(int, int) time.Duration { return 70 * ms }
	a := ask(l, "acme")
	home := m.home(a)
	for i := range 10 { // the node measures round trips with the keys of other homes
		m.acquire(home, ask(l, strconv.Itoa(i)))
	}
	began := m.now
	if !m.acquire(home, a) || m.now-began > 20*ms {
		t.Errorf("the request was not admitted within 20ms, but decided after %v", m.now-began)
	}
}
