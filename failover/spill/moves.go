package spill

import (
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/failover"
)

const (
	// returnTime is how long the requests for the home region count as moved after it has got more of them.
	returnTime = time.Minute

	// fullFor is how long a region counts as full after a refusal. It spans the cycle in which a limit rises and falls.
	fullFor = 5 * time.Second

	// openAfter is the time without refusals after which a region counts as having room for all requests.
	openAfter = 10 * time.Second

	// guestsFor is how long a region counts as taking the requests of other regions after the last such request.
	guestsFor = 5 * time.Second

	// shareWindow is about the time over which the shares of refused requests are measured.
	shareWindow = 3 * time.Second

	// rounding is a share that is only the rounding error of other shares.
	rounding = 1e-9
)

// A Situation is what a node knows about the regions of an upstream.
type Situation struct {
	Regions []failover.Region
	Split   *failover.RegionSplit

	// Home names the region that serves the node while all regions are healthy. It may be missing from Regions.
	Home string

	// HasLimitingGateways is set if the requests for other regions pass gateways, which limit them. Otherwise
	// this node does.
	HasLimitingGateways bool

	HasAlternative bool   // a region other than Home is available
	HasTraffic     bool   // the node's clients have sent requests lately
	Requests       uint64 // all requests of the node's clients so far
}

// Moves is what a node remembers about the moved requests of one upstream. The zero value is ready to use. It is not
// safe for concurrent use, but its gates are.
type Moves struct {
	regions   map[string]*region
	updatedAt time.Time
	requests  fadingCount

	home        string
	homeLevel   float64   // the share of the requests that the home region is fit for
	returnedAt  time.Time // when homeLevel last rose
	isReturning bool
}

// region is the state behind the gates of one region.
type region struct {
	limit   Limit        // unused while the region's gateways decide
	moved   atomic.Int64 // the moved requests in flight
	waiting atomic.Int64 // the moved requests that wait for the limit

	guestAt   moment // the latest moved request that was not returning home
	refusedAt moment // the latest refusal of a request of this node's clients
	fullAt    time.Time

	gained, rejected fadingCount
}

// Home returns Situation.Home of the last update.
func (m *Moves) Home() string { return m.home }

// IsFull reports whether a region has refused a request of this node in the last few seconds.
func (m *Moves) IsFull(now time.Time, name string) bool {
	r := m.regions[name]
	return r != nil && r.refusedAt.isWithin(now, fullFor)
}

// IsSettled reports whether Update needs no further call until the next request: no region has lately got moved
// requests or refused any, and no requests are returning to the home region.
func (m *Moves) IsSettled(now time.Time) bool {
	for _, r := range m.regions {
		if r.refusedAt.isWithin(now, openAfter) || r.guestAt.isWithin(now, guestsFor) {
			return false
		}
	}
	return !m.isReturning
}

// Update returns a gate for each of s.Regions, and the share of the node's requests that the gates have lately
// rejected. While there are requests, it has to be called at least once a second.
func (m *Moves) Update(now time.Time, s Situation) (gates []Gate, rejected float64) {
	m.keepRegions(s.Regions)
	m.followHome(now, s)
	gates = make([]Gate, len(s.Regions))
	for i, r := range s.Regions {
		gates[i] = m.newGate(now, r, s.Split.Dark)
		gates[i].decides = i == 0 || !s.HasLimitingGateways
		gates[i].region.limit.SetViaMesh(s.HasLimitingGateways)
	}
	return gates, m.measure(now, s.Requests, gates)
}

// keepRegions adds the state of new regions, and forgets the regions that are gone.
func (m *Moves) keepRegions(regions []failover.Region) {
	if m.regions == nil {
		m.regions = map[string]*region{}
	}
	maps.DeleteFunc(m.regions, func(name string, _ *region) bool { return indexOf(regions, name) < 0 })
	for i, r := range regions {
		if m.regions[r.Name] == nil {
			m.regions[r.Name] = &region{limit: Limit{IsRemote: i > 0}}
		}
	}
}

// followHome decides whether requests are returning to the home region. Its endpoints may be fewer than before the
// outage, so returning requests count as moved for returnTime, and then for as long as the limit holds them back.
func (m *Moves) followHome(now time.Time, s Situation) {
	var level, share float64
	if i := indexOf(s.Regions, s.Home); i >= 0 {
		level = min(s.Split.Levels[i], 1-s.Regions[i].Withheld)
		share = s.Split.Shares[i]
	}
	hasRisen := m.home != "" && (s.Home != m.home || level > m.homeLevel+rounding)
	if s.HasTraffic && (hasRisen || share > level+rounding) {
		m.returnedAt = now
	}
	m.home = s.Home
	m.homeLevel = level
	home := m.regions[s.Home]
	isHeldBack := m.isReturning && home != nil && home.refusedAt.isWithin(now, openAfter)
	m.isReturning = s.HasAlternative && (now.Sub(m.returnedAt) < returnTime || isHeldBack)
}

// newGate returns the gate of a region. isDark says that no region is healthy.
func (m *Moves) newGate(now time.Time, r failover.Region, isDark bool) Gate {
	state := m.regions[r.Name]
	state.limit.Hear(r.IsHurt)
	g := Gate{
		region:    state,
		hasLimit:  r.Fault != failover.FaultErrors, // such a region has no successes to protect
		isHome:    r.Name == m.home,
		hasGuests: r.HasGuests,
		isWanted:  r.HasGuests || r.Wanted > 0,
		IsFull:    state.refusedAt.isWithin(now, fullFor),
	}
	// If no region is healthy, the home region is as good a place as any. Other regions keep their limits, because
	// overload may be all that is wrong with them.
	g.GetsMoved = g.hasLimit && (!g.isHome || (m.isReturning && !isDark))
	if g.IsFull {
		g.BecameFull = now.Sub(state.fullAt) > time.Minute
		state.fullAt = now
	}
	return g
}

// measure sets the shifts of the gates, and returns the share of rejected requests. requests is Situation.Requests.
func (m *Moves) measure(now time.Time, requests uint64, gates []Gate) (rejected float64) {
	kept := math.Exp(-now.Sub(m.updatedAt).Seconds() / shareWindow.Seconds())
	if m.updatedAt.IsZero() {
		m.requests.seen = int64(requests) // the earlier requests belong to no period
	}
	m.updatedAt = now
	m.requests.total.Store(int64(requests))
	all := max(1, m.requests.fade(kept))
	if !slices.ContainsFunc(gates, func(g Gate) bool { return g.IsFull }) {
		all = math.Inf(1) // faded counts never reach zero by themselves
	}
	for i := range gates {
		g := &gates[i]
		g.Shift = g.region.gained.fade(kept) / all
		rejected += g.region.rejected.fade(kept) / all
	}
	return rejected
}

func indexOf(regions []failover.Region, name string) int {
	return slices.IndexFunc(regions, func(r failover.Region) bool { return r.Name == name })
}

// A fadingCount is a count in which older events weigh less. Only the method add is safe for concurrent use.
type fadingCount struct {
	total atomic.Int64
	seen  int64 // total at the last call of fade
	value float64
}

func (c *fadingCount) add(n int64) { c.total.Add(n) }

// fade keeps the given part of the count, adds the new events, and returns the result.
func (c *fadingCount) fade(kept float64) float64 {
	total := c.total.Load()
	c.value = kept*c.value + float64(total-c.seen)
	c.seen = total
	return c.value
}
