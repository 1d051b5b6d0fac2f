package failover

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"sync/atomic"
	"time"
)

// ErrNoEndpoint is returned by Pick if no endpoint can take the request.
var ErrNoEndpoint = errors.New("no endpoint can take the request")

// Policy is the load balancing algorithm of a Balancer.
type Policy uint8

// The policies. All respect weights. All but ConsistentHash apply slow start.
const (
	LeastRequest Policy = iota // the endpoint with the fewest requests in flight per weight; beyond 16 endpoints, the better of two random ones (Mitzenmacher 2001)
	RoundRobin                 // one after the other, interleaved by weight
	Random                     // any
	// EWMA draws two random endpoints, and picks the endpoint whose latency times requests in flight is lower
	// (Finagle's PeakEwma).
	EWMA
	ConsistentHash // the same endpoint for the same key; see also NewBoundedBalancer
)

// Candidate is an endpoint for a Balancer. Weight is relative to the other candidates;
// an endpoint of weight 0 is drained and gets no requests.
type Candidate struct {
	Endpoint *Endpoint
	Weight   int
	Priority int // priority level: endpoints of a higher value are used only if no other one can be
}

// Balancer picks among the endpoints of one upstream in one region. Its candidates
// never change: a new route table gets a new Balancer, over the same Endpoints where
// they are still listed. It is safe for concurrent use. Pick takes a lock only for an
// endpoint that is being probed.
type Balancer struct {
	policy       Policy
	candidates   []candidate // sorted by URL and address, so that all nodes have the same order
	weights      float64     // sum over candidates
	nextPriority *Balancer   // the candidates of higher priority values; nil if there are none

	schedule      []int32 // for RoundRobin: indexes of candidates, repeated by weight
	_             [64]byte
	scheduleIndex atomic.Uint64
	_             [64]byte
	ring          ring    // for ConsistentHash
	loadBound     float64 // see NewBoundedBalancer; zero means no bound
	load          loadEstimate
}

type candidate struct {
	endpoint  *Endpoint
	weight    float64
	threshold uint32 // alias method: a random number below it selects this candidate, others select alias
	alias     uint32
}

// maxDraws is the number of random draws before all candidates are scanned.
const maxDraws = 6

// maxCompared is the largest number of candidates that LeastRequest compares completely. Among a few endpoints, a
// comparison of two would too often choose an endpoint that hangs, only because the other one is briefly busy.
const maxCompared = 16

// NewBalancer returns a Balancer over candidates. Slow start is skipped if all of them
// are new.
func NewBalancer(policy Policy, candidates []Candidate) *Balancer {
	b := &Balancer{policy: policy}
	candidates, reserve := byPriority(candidates)
	if len(reserve) > 0 {
		b.nextPriority = NewBalancer(policy, reserve)
	}
	for _, c := range candidates {
		if c.Weight > 0 {
			b.candidates = append(b.candidates, candidate{endpoint: c.Endpoint, weight: float64(c.Weight)})
			b.weights += float64(c.Weight)
		}
	}
	slices.SortFunc(b.candidates, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.endpoint.url, b.endpoint.url), cmp.Compare(a.endpoint.address, b.endpoint.address))
	})
	skipSlowStart(b.candidates)
	buildAliasTable(b.candidates, b.weights)
	switch policy {
	case RoundRobin:
		b.schedule = buildSchedule(b.candidates)
	case ConsistentHash:
		b.ring = newRing(b.candidates)
	}
	return b
}

// NewBoundedBalancer returns a Balancer with the policy ConsistentHash and bounded loads (Mirrokni, Thorup,
// Zadimoghaddam 2016). A key moves on to the next endpoint while its own has bound times its fair share of the requests
// in flight. bound is at least 1.
func NewBoundedBalancer(candidates []Candidate, bound float64) *Balancer {
	b := NewBalancer(ConsistentHash, candidates)
	for level := b; level != nil; level = level.nextPriority {
		level.loadBound = bound
	}
	return b
}

// byPriority splits off the candidates of the first priority level that has any weight.
func byPriority(candidates []Candidate) (first, behind []Candidate) {
	lowest := math.MaxInt
	for _, c := range candidates {
		if c.Weight > 0 {
			lowest = min(lowest, c.Priority)
		}
	}
	for _, c := range candidates {
		if c.Priority <= lowest {
			first = append(first, c)
		} else {
			behind = append(behind, c)
		}
	}
	return first, behind
}

// Pick chooses an endpoint that is not in tried. The caller calls its Begin and End
// afterwards, or CancelPick. key is the hash of what ConsistentHash should keep
// together; other policies want a random number. The error is ErrNoEndpoint. Pick does
// not allocate.
//
// An endpoint with a half-open breaker is picked for one request at a time, as a probe.
// If no endpoint is usable, Pick continues with PickLastResort.
func (b *Balancer) Pick(now time.Time, key uint64, tried []*Endpoint) (*Endpoint, error) {
	if e := b.pick(&choice{now: now, key: key, tried: tried}); e != nil {
		return e, nil
	}
	// A usable endpoint was tried already. That is no reason to use endpoints that are out of service.
	if b.AnyUsable(nil) {
		return nil, ErrNoEndpoint
	}
	return b.PickLastResort(now, key, tried)
}

// PickLastResort applies the policy to endpoints that are out of service but accept connections (Envoy's panic mode).
// Failed health checks and the errors of single requests must not take the whole upstream away. Endpoints that fail
// their health check come last, and are never used if the check is strict.
func (b *Balancer) PickLastResort(now time.Time, key uint64, tried []*Endpoint) (*Endpoint, error) {
	for _, ignored := range [...]uint32{gateMild, gateMild | gateChecks} {
		if e := b.pick(&choice{now: now, key: key, tried: tried, ignored: ignored}); e != nil {
			return e, nil
		}
	}
	return nil, ErrNoEndpoint
}

// gateMild has the reasons against an endpoint that a last resort ignores first.
const gateMild = gateEjected | gateNew | gateSlow

// IsLastResort reports whether PickLastResort could choose the endpoint.
func (e *Endpoint) IsLastResort() bool {
	ch := choice{ignored: gateMild | gateChecks}
	share, _ := ch.share(e)
	return share > 0
}

// choice is the state of one Pick.
type choice struct {
	now     time.Time
	key     uint64
	tried   []*Endpoint
	ignored uint32 // gate bits that don't count in a last resort; zero in a normal pick

	takesUnchecked bool // endpoints without a result of their health check take part, unless the check is strict
}

// random returns the next random number.
func (ch *choice) random() uint64 {
	ch.key = scramble(ch.key)
	return ch.key
}

// share returns the part of its weight that e has in this choice, which is zero if e cannot take the request. probe
// says that the request would be the probe of a half-open breaker, which has to be claimed.
func (ch *choice) share(e *Endpoint) (share float64, probe bool) {
	if slices.Contains(ch.tried, e) {
		return 0, false
	}
	if ch.takesUnchecked && e.OnlyUnchecked() && !e.settings.Load().Strict {
		return 1, false
	}
	gate := e.gate.Load()
	if ch.ignored != 0 {
		if gate&(gateChecks|gateNew) != 0 && e.settings.Load().Strict {
			return 0, false
		}
		if gate&gateReached != 0 {
			gate &^= gateBreaker
		}
		if gate&gatePeersReached != 0 {
			gate &^= gatePeers
		}
		if gate&^ch.ignored&gateUnusable != 0 {
			return 0, false
		}
		return 1, false
	}
	switch ok, probe := e.ready(ch.now, gate); {
	case !ok:
		return 0, false
	case probe:
		return 1, true
	}
	return e.slowStartShare(ch.now, gate), false
}

// admits is like share, but decides by chance whether an endpoint in slow start takes part.
func (ch *choice) admits(e *Endpoint) (ok, probe bool) {
	share, probe := ch.share(e)
	return share == 1 || (share > 0 && fraction(ch.random()) < share), probe
}

// pick returns an endpoint of the first priority level that can take the request, or nil. An endpoint that has not been
// checked yet has not failed, so it comes before the next level. If its check is strict, the result is nil.
func (b *Balancer) pick(ch *choice) *Endpoint {
	e := b.pickInLevel(ch)
	if e != nil || b.nextPriority == nil {
		return e
	}
	mayServe := func(c candidate) bool { return c.endpoint.HasNotFailed() && !slices.Contains(ch.tried, c.endpoint) }
	if !slices.ContainsFunc(b.candidates, mayServe) {
		return b.nextPriority.pick(ch)
	}
	ch.takesUnchecked = true
	return b.pickInLevel(ch)
}

// pickInLevel is like pick, but ignores the later priority levels.
func (b *Balancer) pickInLevel(ch *choice) *Endpoint {
	if e := b.pickByPolicy(ch); e != nil {
		return b.avoidQueue(ch, e)
	}
	for range 3 { // if another request claims the same probe first, scan again
		c, probe := b.scan(ch)
		switch {
		case c == nil:
		case probe && !c.endpoint.claim(ch.now):
			continue
		case !probe && b.comparesAll():
			return b.avoidQueue(ch, b.leastLoaded(ch, c).endpoint)
		default:
			return b.avoidQueue(ch, c.endpoint)
		}
		break
	}
	return nil
}

// pickByPolicy returns nil if it finds no usable candidate within a few attempts.
func (b *Balancer) pickByPolicy(ch *choice) *Endpoint {
	switch {
	case len(b.candidates) == 0:
		return nil
	case len(b.candidates) == 1:
		if only := b.candidates[0].endpoint; only.Usable() && !slices.Contains(ch.tried, only) {
			return only
		}
		return nil
	case b.policy == RoundRobin:
		return b.pickRoundRobin(ch)
	case b.policy == ConsistentHash:
		return b.pickByHash(ch)
	default:
		return b.pickRandom(ch)
	}
}

// pickRandom draws a usable candidate. Policies that compare then look for a better one.
func (b *Balancer) pickRandom(ch *choice) *Endpoint {
	var first *candidate
	for range maxDraws {
		c := b.draw(ch.random())
		switch ok, probe := ch.admits(c.endpoint); {
		case !ok || c == first:
		case probe:
			if c.endpoint.claim(ch.now) {
				return c.endpoint
			}
		case b.policy == Random:
			return c.endpoint
		case b.comparesAll():
			return b.leastLoaded(ch, c).endpoint
		case first == nil:
			first = c
		case b.mayReplace(ch.now, c, first) && b.cost(ch.now, c) < b.cost(ch.now, first):
			return c.endpoint
		default:
			return first.endpoint
		}
	}
	if first == nil {
		return nil
	}
	return first.endpoint
}

func (b *Balancer) comparesAll() bool {
	return b.policy == LeastRequest && len(b.candidates) <= maxCompared
}

// leastLoaded returns the drawn candidate, unless others have a lower cost. It chooses by weight among the cheapest.
func (b *Balancer) leastLoaded(ch *choice, drawn *candidate) *candidate {
	best := drawn
	least := b.cost(ch.now, drawn)
	tied := 0.0
	if least == 0 {
		return drawn
	}
	for i := range b.candidates {
		c := &b.candidates[i]
		cost := b.cost(ch.now, c)
		if cost > least ||
			(cost == least && best == drawn) ||
			!b.mayReplace(ch.now, c, drawn) {
			continue
		}
		if ok, probe := ch.admits(c.endpoint); !ok || probe {
			continue
		}
		if cost < least {
			least = cost
			tied = 0
		}
		tied += c.weight
		if fraction(ch.random())*tied < c.weight {
			best = c
		}
	}
	return best
}

// pickRoundRobin returns the next usable candidate of the schedule.
func (b *Balancer) pickRoundRobin(ch *choice) *Endpoint {
	hasShare := func(c candidate) bool {
		share, _ := ch.share(c.endpoint)
		return share > 0
	}
	if !slices.ContainsFunc(b.candidates, hasShare) {
		return nil // without using up turns, since a last resort may follow
	}
	for range 2 * maxDraws {
		e := b.candidates[b.schedule[b.scheduleIndex.Add(1)%uint64(len(b.schedule))]].endpoint
		if ok, probe := ch.admits(e); ok && (!probe || e.claim(ch.now)) {
			return e
		}
	}
	return nil
}

// draw returns a random candidate, with a probability proportional to its weight.
func (b *Balancer) draw(word uint64) *candidate {
	c := &b.candidates[(word>>32)*uint64(len(b.candidates))>>32]
	if uint32(word) >= c.threshold {
		c = &b.candidates[c.alias]
	}
	return c
}

// scan looks at all candidates and returns a random one that can take the request, or nil.
func (b *Balancer) scan(ch *choice) (found *candidate, isProbe bool) {
	sum := 0.0
	for i := range b.candidates {
		c := &b.candidates[i]
		share, probe := ch.share(c.endpoint)
		weight := c.weight * share
		sum += weight
		if fraction(ch.random())*sum < weight {
			found = c
			isProbe = probe
		}
	}
	return found, isProbe
}

// buildAliasTable prepares draw (Walker's alias method, built as in Vose 1991): each of
// n equal slots belongs to at most two candidates.
func buildAliasTable(candidates []candidate, sum float64) {
	var small, large []int
	rest := make([]float64, len(candidates))
	for i, c := range candidates {
		rest[i] = c.weight * float64(len(candidates)) / sum
		candidates[i].threshold = 1<<32 - 1
		candidates[i].alias = uint32(i)
		if rest[i] < 1 {
			small = append(small, i)
		} else {
			large = append(large, i)
		}
	}
	for len(small) > 0 && len(large) > 0 {
		s := small[len(small)-1]
		l := large[len(large)-1]
		small = small[:len(small)-1]
		candidates[s].threshold = uint32(rest[s] * (1<<32 - 1))
		candidates[s].alias = uint32(l)
		rest[l] -= 1 - rest[s]
		if rest[l] < 1 {
			large = large[:len(large)-1]
			small = append(small, l)
		}
	}
}
