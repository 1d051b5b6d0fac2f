package failover_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/failover"
)

// checkingRegion is a region whose nodes exchange heartbeats, which may be lost, in simulated time.
type checkingRegion struct {
	names   []string
	beats   map[string]*failover.Heartbeats
	urls    []string
	every   time.Duration // between two checks of an endpoint
	loss    float64
	rng     *rand.Rand
	stopped string // a node that lives, but sends nothing
}

func newCheckingRegion(nodes, endpoints int, every time.Duration, loss float64) *checkingRegion {
	r := &checkingRegion{beats: map[string]*failover.Heartbeats{}, every: every, loss: loss, rng: rand.New(rand.NewPCG(1, 2))}
	for i := range nodes {
		r.names = append(r.names, fmt.Sprintf("n%d", i))
		r.beats[r.names[i]] = new(failover.Heartbeats)
	}
	for i := range endpoints {
		r.urls = append(r.urls, fmt.Sprintf("http://10.0.0.%d", i))
	}
	return r
}

func (r *checkingRegion) reports(now time.Time, self, url string) failover.EndpointReports {
	var own failover.Peer
	var peers []failover.Peer
	for _, name := range r.names {
		p := failover.Peer{ID: name, Region: "eu", Ready: true}
		if name == self {
			own = p
		} else {
			peers = append(peers, p)
		}
	}
	return failover.NewView(own, peers).WithHeartbeats(r.beats[self]).ReportsOn(now, "a", url, "eu", r.every)
}

// run lets 100 ms pass after another, and returns how many heartbeats were sent.
func (r *checkingRegion) run(from, until time.Time) (sent int) {
	partners := map[string]map[string]time.Duration{}
	for _, self := range r.names {
		partners[self] = map[string]time.Duration{}
		for _, url := range r.urls {
			for _, name := range r.reports(from, self, url).Partners() {
				partners[self][name] = r.every
			}
		}
	}
	for now := from; now.Before(until); now = now.Add(100 * time.Millisecond) {
		for _, self := range r.names {
			for _, to := range r.beats[self].Due(now, partners[self]) {
				sent++
				if self != r.stopped && r.rng.Float64() >= r.loss {
					r.beats[to].Heard(now, self)
				}
			}
		}
	}
	return sent
}

func TestTheThirdCheckerTakesOverFromASilentNode(t *testing.T) {
	for _, every := range []time.Duration{time.Second, 10 * time.Second} {
		r := newCheckingRegion(8, 20, every, 0.01)
		later := start.Add(5 * time.Minute)
		if sent := r.run(start, later); sent > 300*8*7*2 {
			t.Errorf("checks every %v: %d heartbeats in 5 min, want at most 2 a second to each other node", every, sent)
		}
		r.stopped = r.reports(later, "n0", r.urls[0]).Checkers[0]
		r.expectThirds(t, later, false)
		silentBy := later.Add(3*every + 2*time.Second)
		r.run(later, silentBy)
		r.expectThirds(t, silentBy, true)
	}
}

// expectThirds expects that the third checkers of endpoints check those of the stopped node, or none, and nodes that
// are no checkers none.
func (r *checkingRegion) expectThirds(t *testing.T, now time.Time, known bool) {
	t.Helper()
	for _, url := range r.urls {
		order := r.reports(now, "n0", url).Checkers
		for _, name := range r.names {
			place := slices.Index(order, name)
			want := place == 0 || place == 1 || (place == 2 && known && slices.Contains(order[:2], r.stopped))
			if got := r.reports(now, name, url).Assigned(); got != want {
				t.Errorf("checks every %v: number %d of %v checks: %v, want %v", r.every, place+1, order, got, want)
			}
		}
	}
}

func TestANewPartnerIsNotSilentAtOnce(t *testing.T) {
	r := newCheckingRegion(3, 1, time.Second, 1)
	r.run(start, start.Add(time.Second))
	if r.reports(start.Add(time.Second), "n0", r.urls[0]).Witnesses[1].Silent {
		t.Error("a node counts as silent before it had time to send a heartbeat")
	}
	if !r.reports(start.Add(3*time.Second), "n0", r.urls[0]).Witnesses[1].Silent {
		t.Error("a node that was never heard does not count as silent")
	}
}

func FuzzHeartbeat(f *testing.F) {
	f.Add(failover.AppendHeartbeat(nil, "eu-1"))
	f.Add(failover.AppendToldLoads(nil, "eu-1", failover.Loads{Incarnation: 1, Loads: []failover.Load{{Upstream: "a", Demand: 1}}}))
	f.Add([]byte("eu-1"))
	f.Fuzz(func(t *testing.T, data []byte) {
		node, loads, err := failover.DecodeHeartbeat(data)
		if err != nil {
			if !errors.Is(err, failover.ErrMalformed) {
				t.Errorf("error %v, want ErrMalformed", err)
			}
			return
		}
		again, same, err := failover.DecodeHeartbeat(failover.AppendToldLoads(nil, node, loads))
		if again != node || err != nil || !reflect.DeepEqual(same, loads) {
			t.Errorf("%q with %+v becomes %q with %+v, %v", node, loads, again, same, err)
		}
	})
}
