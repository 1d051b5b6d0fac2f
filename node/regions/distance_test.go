package regions_test

import (
	"fmt"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/node/regions"
)

const ms = time.Millisecond

// network answers pings. Every third ping of a node is late, and nodes without a time don't answer.
type network struct {
	mu    sync.Mutex
	times map[string]time.Duration
	pings map[string]int
}

func (n *network) ping(node string) (time.Duration, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pings[node]++
	rtt, answers := n.times[node]
	if n.pings[node]%3 == 1 {
		rtt += 200 * ms
	}
	return rtt, answers
}

func (n *network) set(times map[string]time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.times = times
}

func start(t *testing.T) (*regions.Meter, *network) {
	t.Helper()
	meter := new(regions.Meter)
	n := &network{pings: map[string]int{}}
	go meter.Run(t.Context(), "eu-1", n.ping)
	return meter, n
}

func TestRoundTripsFollowTheMembersAndTheNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		meter, n := start(t)
		wantAfter := func(wait time.Duration, want map[string]time.Duration) {
			t.Helper()
			time.Sleep(wait)
			if got := meter.RoundTrips(); !maps.Equal(got, want) {
				t.Fatalf("got %v, want %v", got, want)
			}
		}
		n.set(map[string]time.Duration{"us-1": 90 * ms, "us-2": 80 * ms})
		meter.SetPeers(map[string][]string{"us": {"us-1", "us-2"}, "ap": {"ap-1"}})
		wantAfter(time.Second, map[string]time.Duration{"us": 80 * ms})

		// A node that has never answered is asked again soon, and the other nodes after half a minute.
		n.set(map[string]time.Duration{"us-1": 120 * ms, "us-2": 130 * ms, "ap-1": 240 * ms})
		wantAfter(4*time.Second, map[string]time.Duration{"us": 80 * ms, "ap": 240 * ms})
		wantAfter(30*time.Second, map[string]time.Duration{"us": 120 * ms, "ap": 240 * ms})

		n.set(nil)
		wantAfter(time.Minute, map[string]time.Duration{"us": 120 * ms, "ap": 240 * ms})

		meter.SetPeers(map[string][]string{"us": {"us-2"}})
		wantAfter(time.Second, map[string]time.Duration{"us": 130 * ms})
	})
}

func TestOnlyAFewNodesOfALargeRegionArePinged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		meter, n := start(t)
		times := map[string]time.Duration{}
		var names []string
		for i := range 500 {
			names = append(names, fmt.Sprint("us-", i))
			times[names[i]] = 80 * ms
		}
		n.set(times)
		meter.SetPeers(map[string][]string{"us": names})
		time.Sleep(50 * time.Second)
		n.mu.Lock()
		defer n.mu.Unlock()
		if len(n.pings) != 3 {
			t.Errorf("%d nodes were pinged, want 3", len(n.pings))
		}
		for node, pings := range n.pings {
			if pings != 6 {
				t.Errorf("%s got %d pings, want two rounds of 3", node, pings)
			}
		}
	})
}
