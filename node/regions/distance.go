package regions

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/internal/loop"
)

// This file measures the round-trip time to each region, by pinging a few of its nodes. Failover uses these times to
// find the nearest region.

const (
	nodesPerRegion = 3
	pingsPerNode   = 3 // the fastest counts, because a ping can be lost or wait for a CPU

	measureInterval = 30 * time.Second
	retryInterval   = 3 * time.Second        // for a node that has never answered
	checkInterval   = 250 * time.Millisecond // how often Run looks for nodes that are due
)

// A Ping sends one packet to a node, and returns the time until its answer.
type Ping func(node string) (rtt time.Duration, answered bool)

// A Meter knows the round-trip times to the regions. The zero value is ready to use, and is safe for concurrent use.
type Meter struct {
	newPeers   atomic.Pointer[map[string][]string] // nil once Run has taken them
	roundTrips atomic.Pointer[map[string]time.Duration]
	revision   atomic.Uint64
}

// A target is a node that is pinged.
type target struct {
	region string
	due    time.Time
	rtt    time.Duration // the latest measurement, or zero if the node has never answered
}

// SetPeers sets the names of the other live nodes, by region. The Meter takes ownership of the map.
func (m *Meter) SetPeers(byRegion map[string][]string) { m.newPeers.Store(&byRegion) }

// RoundTrips returns the shortest time to each region that has answered. The map must not be modified.
func (m *Meter) RoundTrips() map[string]time.Duration {
	if times := m.roundTrips.Load(); times != nil {
		return *times
	}
	return nil
}

// Revision returns a number that changes whenever the result of RoundTrips does.
func (m *Meter) Revision() uint64 { return m.revision.Load() }

// Run measures until ctx ends. self is the name of this node.
func (m *Meter) Run(ctx context.Context, self string, ping Ping) {
	var targets map[string]*target
	loop.Every(ctx, checkInterval, func(now time.Time) {
		peers := m.newPeers.Swap(nil)
		if peers != nil {
			targets = chooseTargets(self, *peers, targets)
		}
		if measured := measureDue(ctx, now, targets, ping); measured || peers != nil {
			m.publish(targets)
		}
	})
}

// chooseTargets returns a few nodes of each region, by name. Nodes that are in old keep their measurements.
// Each node chooses other targets, so that the pings of a large mesh are spread out.
func chooseTargets(self string, byRegion map[string][]string, old map[string]*target) map[string]*target {
	rank := func(name string) uint64 { return xxhash.Sum64String(self + "/" + name) }
	targets := map[string]*target{}
	for region, names := range byRegion {
		slices.SortFunc(names, func(a, b string) int { return cmp.Compare(rank(a), rank(b)) })
		for _, name := range names[:min(len(names), nodesPerRegion)] {
			t := old[name]
			if t == nil || t.region != region {
				t = &target{region: region}
			}
			targets[name] = t
		}
	}
	return targets
}

// measureDue measures all targets that are due at the same time, and reports whether there were any.
func measureDue(ctx context.Context, now time.Time, targets map[string]*target, ping Ping) (measured bool) {
	var pings sync.WaitGroup
	for name, t := range targets {
		if now.Before(t.due) {
			continue
		}
		measured = true
		pings.Go(func() {
			t.rtt = cmp.Or(fastestPing(ctx, name, ping), t.rtt) // lost packets don't change the distance
			if t.rtt == 0 {
				t.due = now.Add(retryInterval)
			} else {
				t.due = now.Add(measureInterval)
			}
		})
	}
	pings.Wait()
	return measured
}

// fastestPing returns zero if the node does not answer.
func fastestPing(ctx context.Context, name string, ping Ping) time.Duration {
	var times []time.Duration
	for range pingsPerNode {
		if ctx.Err() != nil {
			break
		}
		if rtt, answered := ping(name); answered {
			times = append(times, max(rtt, time.Nanosecond))
		}
	}
	if len(times) == 0 {
		return 0
	}
	return slices.Min(times)
}

func (m *Meter) publish(targets map[string]*target) {
	times := map[string]time.Duration{}
	for _, t := range targets {
		if least, known := times[t.region]; t.rtt > 0 && (!known || t.rtt < least) {
			times[t.region] = t.rtt
		}
	}
	if !maps.Equal(times, m.RoundTrips()) {
		m.roundTrips.Store(&times)
		m.revision.Add(1)
	}
}
