package quota_test

import (
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// A clientBase is many clients that send their requests to random nodes.
type clientBase struct {
	clients   int
	perSecond int // requests of all clients together
	lasts     time.Duration
}

// servedRequests is what the clients got.
type servedRequests struct {
	sent, rejected int
	p99Wait        time.Duration
	bytesPerNode   float64 // sent per second, with the headers of IP and UDP
}

// newMeshWith returns a mesh of engines with the settings of cfg, whose round trips take 2 ms.
func newMeshWith(t *testing.T, nodes int, cfg quota.Config, l *quota.Limit) *mesh {
	t.Helper()
	m := newMesh(t, nodes, l)
	m.delay = func(*rand.Rand) time.Duration { return ms }
	for i := range nodes {
		cfg.Self = quota.NodeID(i + 1)
		m.engines[i] = quota.New(m.now, cfg)
		m.engines[i].Configure(m.now, m.limits)
		m.members(i, func(int) quota.MemberState { return quota.Alive })
	}
	m.run(4 * time.Second)
	return m
}

// serve sends the requests of all clients under the mesh's first limit, and waits for all decisions.
func (m *mesh) serve(c clientBase) (result servedRequests) {
	var waits []time.Duration
	decided := func(d quota.Decision, wait time.Duration) {
		waits = append(waits, wait)
		if d.Verdict != quota.Allow {
			result.rejected++
		}
	}
	waitingSince := map[quota.Ticket]time.Duration{}
	bytesBefore := m.sentBytes
	for end := m.now + c.lasts; m.now < end || len(waitingSince) > 0; {
		for i := 0; i < c.perSecond/1000 && m.now < end; i++ {
			result.sent++
			node := m.rng.IntN(len(m.engines))
			d := m.take(node, ask(m.limits[0], strconv.Itoa(m.rng.IntN(c.clients))))
			if d.Verdict == quota.Wait {
				waitingSince[quota.Ticket(node)<<32|d.Ticket] = m.now
			} else {
				decided(d, 0)
			}
		}
		m.step()
		for ticket, d := range m.answers {
			decided(d, m.now-waitingSince[ticket])
			delete(waitingSince, ticket)
		}
		clear(m.answers)
	}
	slices.Sort(waits)
	result.p99Wait = waits[len(waits)*99/100]
	result.bytesPerNode = float64(m.sentBytes-bytesBefore) / c.lasts.Seconds() / float64(len(m.engines))
	return result
}

func limitsOfManyClients() []*quota.Limit {
	return []*quota.Limit{
		rate("10 a second", 10, 10),
		rate("60 a minute", 1, 60),
		rate("5000 an hour", 5000.0/3600, 5000),
	}
}

// Each client sends a request every three seconds on average. MESHGW_FULL=1 runs until nodes forget idle keys.
func TestManyModestClientsAreNotRejected(t *testing.T) {
	c := clientBase{clients: 150_000, perSecond: 50_000, lasts: time.Second}
	if os.Getenv("MESHGW_FULL") != "" {
		c.lasts = 45 * time.Second
	}
	for _, nodes := range []int{3, 10} {
		for _, l := range limitsOfManyClients() {
			t.Run(strconv.Itoa(nodes)+" nodes, "+l.Name, func(t *testing.T) {
				m := newMeshWith(t, nodes, quota.Config{}, l)
				got := m.serve(c)
				t.Logf("%+v", got)
				if got.rejected > 0 || got.p99Wait > 10*ms {
					t.Errorf("got %+v, want no rejection and a wait of at most 10 ms", got)
				}
				if s := m.engines[0].Stats(); s.TrafficShortage.Count+s.KeyShortage.Count > 0 {
					t.Errorf("got shortages of traffic %+v and of keys %+v", s.TrafficShortage, s.KeyShortage)
				}
			})
		}
	}
}

// With MESHGW_FULL=1, two million clients meet the default bound. Otherwise a twentieth of each is used.
func TestModestClientsAreServedBeyondTheBoundOfKeys(t *testing.T) {
	cfg := quota.Config{MaxKeys: 10_000, Shards: 16}
	c := clientBase{clients: 100_000, perSecond: 5000, lasts: 8 * time.Second}
	if os.Getenv("MESHGW_FULL") != "" {
		cfg = quota.Config{}
		c = clientBase{clients: 2_000_000, perSecond: 50_000, lasts: 25 * time.Second}
	}
	for _, l := range limitsOfManyClients() {
		t.Run(l.Name, func(t *testing.T) {
			m := newMeshWith(t, 3, cfg, l)
			got := m.serve(c)
			t.Logf("%+v", got)
			if got.rejected > 0 {
				t.Errorf("got %+v, want no rejection", got)
			}
			if s := m.engines[0].Stats(); !s.KeyShortage.Within(m.now, time.Second) {
				t.Errorf("got the shortage %+v at %v with %d keys, want a recent shortage", s.KeyShortage, m.now, s.Keys)
			}
		})
	}
}

func TestAShortageOfTheTrafficBudgetIsReportedWhileItLasts(t *testing.T) {
	m := newMeshWith(t, 3, quota.Config{EgressBudget: 16 << 10}, rate("l", 1, 60))
	m.serve(clientBase{clients: 10_000, perSecond: 3000, lasts: time.Second})
	if got := m.engines[0].Stats().TrafficShortage; !got.Within(m.now, time.Second) {
		t.Errorf("got %+v at %v, want a recent shortage", got, m.now)
	}
	m.run(30 * time.Second)
	if got := m.engines[0].Stats().TrafficShortage; got.Within(m.now, 10*time.Second) {
		t.Errorf("got %+v at %v in an idle mesh", got, m.now)
	}
}

// A receiver's socket holds about 250 KB by default, and drops the rest of a larger burst.
func TestHandoversAreSentInBurstsThatFitASocketBuffer(t *testing.T) {
	m := newMeshWith(t, 2, quota.Config{}, rate("l", 0.1, 5))
	m.serve(clientBase{clients: 1_000_000, perSecond: 40_000, lasts: time.Second})
	m.run(400 * ms)
	m.engines[0].Retire(m.now)
	m.next[0] = m.now
	began := m.sentBytes
	for range 100 {
		before := m.sentBytes
		m.step()
		if burst := m.sentBytes - before; burst > 100_000 {
			t.Fatalf("%d bytes are sent at once", burst)
		}
	}
	if total := m.sentBytes - began; total < 300_000 {
		t.Errorf("only %d bytes are sent in 100 ms", total)
	}
}
