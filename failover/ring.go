package failover

import (
	"math"
	"math/bits"
	"slices"
	"sync/atomic"
	"time"
)

const (
	// pointsPerEndpoint is the number of points for the URL with the most weight. The other URLs get fewer in
	// proportion. Loads then differ by about 8 %.
	pointsPerEndpoint = 160
	maxPoints         = 1 << 16
)

// ring is a consistent-hash ring: sorted points, each belonging to a candidate. It
// depends only on URLs, addresses and weights, so all nodes with the same route table
// send a key to the same endpoint.
type ring struct {
	points []uint64 // position on the ring << 32 | index of the candidate, ascending
	index  []uint32 // starting points for a search: the first point in each 1/len(index) of the ring
	shift  int      // a position >> shift is its place in index
}

// newRing places candidates, sorted by URL, on a ring. The addresses of one URL share
// its points, so that only keys of that URL move when an address appears or disappears.
func newRing(candidates []candidate) ring {
	groups := groupByURL(candidates)
	heaviest := 0.0
	for _, g := range groups {
		heaviest = max(heaviest, g.weight)
	}
	each := min(pointsPerEndpoint, max(1, maxPoints/max(1, len(groups))))
	var r ring
	for _, g := range groups {
		for n := range max(1, int(math.Round(float64(each)*g.weight/heaviest))) {
			point := scramble(candidates[g.first].endpoint.hash + uint64(n))
			r.points = append(r.points, point&^(1<<32-1)|uint64(g.owner(candidates, point)))
		}
	}
	slices.Sort(r.points)
	r.shift = 32 - bits.Len(uint(len(r.points)))
	r.index = make([]uint32, 1<<(32-r.shift))
	next := 0
	for i := range r.index {
		for next < len(r.points) && r.hash(next) < uint32(i)<<r.shift {
			next++
		}
		r.index[i] = uint32(next)
	}
	return r
}

// group is the candidates of one URL: those from first up to end.
type group struct {
	first, end int
	weight     float64 // sum over the candidates
}

func groupByURL(candidates []candidate) (groups []group) {
	for i, c := range candidates {
		if i == 0 || c.endpoint.url != candidates[i-1].endpoint.url {
			groups = append(groups, group{first: i})
		}
		g := &groups[len(groups)-1]
		g.end = i + 1
		g.weight += c.weight
	}
	return groups
}

// owner returns the candidate that a point belongs to, by rendezvous hashing.
func (g group) owner(candidates []candidate, point uint64) int {
	owner := g.first
	highest := uint64(0)
	for i := g.first; i < g.end; i++ {
		if score := scramble(point ^ candidates[i].endpoint.addressHash); score > highest {
			owner = i
			highest = score
		}
	}
	return owner
}

// hash returns the position of point i on the ring.
func (r *ring) hash(i int) uint32 { return uint32(r.points[i] >> 32) }

// firstPoint returns the index of the first point at or after the position of key.
func (r *ring) firstPoint(key uint64) int {
	hash := uint32(scramble(key) >> 32)
	i := int(r.index[hash>>r.shift])
	for i < len(r.points) && r.hash(i) < hash {
		i++
	}
	return i
}

// IsOwnerUsable reports whether the endpoint that gets a key while all endpoints are healthy is in service. It is
// false for policies other than ConsistentHash.
func (b *Balancer) IsOwnerUsable(key uint64) bool {
	if len(b.ring.points) == 0 {
		return false
	}
	point := b.ring.points[b.ring.firstPoint(key)%len(b.ring.points)]
	return b.candidates[uint32(point)].endpoint.Usable()
}

// pickByHash returns the first candidate from the key's position on that is usable and,
// if the Balancer has a load bound, below it. It stops after 8 points per candidate, by
// when it has very probably seen them all.
func (b *Balancer) pickByHash(ch *choice) *Endpoint {
	i := b.ring.firstPoint(ch.key)
	bounded := b.loadBound > 0 && ch.ignored == 0
	for range min(len(b.ring.points), 8*len(b.candidates)) {
		if i >= len(b.ring.points) {
			i = 0
		}
		c := &b.candidates[uint32(b.ring.points[i])]
		i++
		share, probe := ch.share(c.endpoint)
		if share == 0 ||
			(bounded && !b.belowLoadBound(ch.now, c)) ||
			(probe && !c.endpoint.claim(ch.now)) {
			continue
		}
		if bounded {
			b.load.inflight.Add(1)
		}
		return c.endpoint
	}
	return nil
}

// belowLoadBound reports whether c may get another request: it has less than loadBound
// times its fair share in flight. The limit is rounded up, so that one request is
// always allowed.
func (b *Balancer) belowLoadBound(now time.Time, c *candidate) bool {
	inflight := c.endpoint.inflight.Load()
	if inflight == 0 {
		return true
	}
	all, weights := b.load.at(b.candidates, b.candidates[0].endpoint.offset(now))
	return float64(inflight) < math.Ceil(b.loadBound*c.weight/weights*float64(all+1))
}

// loadEstimate is the number of requests in flight at the usable endpoints of a
// Balancer, and their weight. They are counted once a millisecond. In between, Pick
// adds its own choices and nothing is subtracted: too high an estimate does no harm,
// too low a one would skip endpoints without need.
type loadEstimate struct {
	_        [64]byte
	inflight atomic.Int64
	weights  atomic.Uint64 // sum over usable endpoints, as a float64
	due      atomic.Int64  // next time to count
	_        [64]byte
}

func (l *loadEstimate) at(candidates []candidate, now int64) (inflight int64, weights float64) {
	due := l.due.Load()
	if now < due || !l.due.CompareAndSwap(due, now+int64(time.Millisecond)) {
		return l.inflight.Load(), math.Float64frombits(l.weights.Load())
	}
	for i := range candidates {
		c := &candidates[i]
		if c.endpoint.gate.Load()&gateUnusable == 0 {
			inflight += c.endpoint.inflight.Load()
			weights += c.weight
		}
	}
	l.inflight.Store(inflight)
	l.weights.Store(math.Float64bits(weights))
	return inflight, weights
}
