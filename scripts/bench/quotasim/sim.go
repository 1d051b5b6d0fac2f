package main

import (
	"cmp"
	"container/heap"
	"math"
	"math/rand/v2"
	"time"
)

// slotLength is the resolution of arrivals.
const slotLength = 5 * time.Millisecond

// network is what happens to datagrams on their way.
type network struct {
	minDelay, maxDelay time.Duration // one way, uniform
	loss, dup          float64
}

// faultKind is what goes wrong.
type faultKind int

const (
	crash faultKind = iota // the machine fails
	kill                   // the process is killed: its address refuses connections
	join
	partition    // the first fault.node nodes are cut off from the others
	dropOutbound // what fault.node sends is lost
	dropInbound  // what is sent to fault.node is lost
	overload     // half of what is sent to fault.node is lost, the rest is late
	restart      // fault.node restarts in its next incarnation
	heal
)

type fault struct {
	at   time.Duration
	kind faultKind
	node int
}

// limit is the limit under test.
type limit struct{ rate, burst float64 }

// scenario is a mesh with a load and faults.
type scenario struct {
	name            string
	nodes           int
	limit           limit
	duration        time.Duration
	demand          load
	cost            int64 // the cost of a request; zero means 1
	faults          []fault
	disturbances    []time.Duration // after each of them, the time to converge is measured
	clockSkew       time.Duration   // each node's clock is off by up to this
	net             network
	sync            time.Duration // quota.Config.SyncEvery
	joinsLater      map[int]bool  // nodes that are not there at the start
	detectionSpread time.Duration // a partition is detected node by node, over this time
	shortWindow     time.Duration // the window in which overshoot is measured
	longWindow      time.Duration
	seed            uint64
	budget          int // bytes/s that a node may send; 0 = default
}

// limiter is an algorithm under test, with the state of all nodes.
type limiter interface {
	start(s *sim)
	take(node int) bool // decides on a request; one that is admitted later goes to sim.admit
}

type event struct {
	at  time.Duration
	seq uint64
	do  func()
}

type events []event

func (q events) Len() int { return len(q) }
func (q events) Less(a, b int) bool {
	if q[a].at != q[b].at {
		return q[a].at < q[b].at
	}
	return q[a].seq < q[b].seq
}
func (q events) Swap(a, b int) { q[a], q[b] = q[b], q[a] }
func (q *events) Push(x any)   { *q = append(*q, x.(event)) }
func (q *events) Pop() any {
	old := *q
	e := old[len(old)-1]
	old[len(old)-1] = event{}
	*q = old[:len(old)-1]
	return e
}

// sim is the state of one run.
type sim struct {
	scenario
	now   time.Duration
	rng   *rand.Rand // shared by the network and the limiter
	queue events
	seq   uint64

	alive        []bool
	refuses      []bool // by node: whether it refuses connections
	group        []int  // nodes of different groups can't reach each other
	outboundDown []bool
	inboundDown  []bool
	overloaded   []bool
	views        [][]bool        // by node: which others it takes for alive
	known        [][]bool        // by node: which others it knows
	offset       []time.Duration // the offset of each node's clock
	onMembership func(node int)  // called when the node's view changed
	onRestart    func(node int)

	bytes      []float64
	admitted   []float64 // tokens per slot
	ideal      []float64 // what a central bucket would have admitted
	admittedBy []float64 // requests by node
	offeredAt  []float64 // requests by node
	central    bucket    // the ideal: one bucket that all nodes use without delay
}

// at schedules do for t.
func (s *sim) at(t time.Duration, do func()) {
	s.seq++
	heap.Push(&s.queue, event{t, s.seq, do})
}

// send delivers a datagram after a delay, twice, or not at all, by calling do. size is
// without the 28 bytes of IP and UDP.
func (s *sim) send(from, to, size int, do func()) {
	s.bytes[from] += float64(size) + 28*math.Ceil(float64(size)/1400)
	copies := 1
	if s.rng.Float64() < s.net.dup {
		copies = 2
	}
	for range copies {
		if s.rng.Float64() < s.net.loss {
			continue
		}
		delay := s.net.minDelay + time.Duration(s.rng.Float64()*float64(s.net.maxDelay-s.net.minDelay))
		if s.overloaded[to] {
			if s.rng.Float64() < 0.5 {
				continue
			}
			delay += 300*time.Millisecond + time.Duration(s.rng.Float64()*float64(200*time.Millisecond))
		}
		s.at(s.now+delay, func() {
			isConnected := s.group[from] == s.group[to] && !s.outboundDown[from] && !s.inboundDown[to]
			if s.alive[from] && s.alive[to] && isConnected {
				do()
			}
		})
	}
}

// setView changes what node knows of other.
func (s *sim) setView(node, other int, alive, known bool) {
	if s.views[node][other] != alive || s.known[node][other] != known {
		s.views[node][other] = alive
		s.known[node][other] = known
		if s.onMembership != nil {
			s.onMembership(node)
		}
	}
}

// membersInterval is how often a node looks which silent nodes refuse connections.
const membersInterval = 250 * time.Millisecond

// failureDelay is how long SWIM takes to declare a node failed.
func (s *sim) failureDelay() time.Duration {
	return 3*time.Second + time.Duration(s.rng.Float64()*float64(time.Second))
}

// joinDelay is how long it takes until a node learns of a new one.
func (s *sim) joinDelay() time.Duration {
	return 200*time.Millisecond + time.Duration(s.rng.Float64()*float64(600*time.Millisecond))
}

func (s *sim) inject(f fault) {
	switch f.kind {
	case crash:
		s.crash(f.node)
	case kill:
		s.refuses[f.node] = true
		s.crash(f.node)
		for t := membersInterval; t < 5*time.Second; t += membersInterval {
			s.at(s.now+t, func() {
				for i := range s.views {
					s.onMembership(i)
				}
			})
		}
	case join:
		s.join(f.node)
	case partition:
		s.partition(f.node)
	case heal:
		s.heal()
	case dropOutbound:
		s.outboundDown[f.node] = true
	case dropInbound:
		s.inboundDown[f.node] = true
	case overload:
		s.overloaded[f.node] = true
	case restart:
		if s.onRestart != nil {
			s.onRestart(f.node)
		}
	}
}

func (s *sim) crash(node int) {
	s.alive[node] = false
	for i := range s.views {
		s.at(s.now+s.failureDelay(), func() { s.setView(i, node, false, true) })
	}
}

func (s *sim) join(node int) {
	s.alive[node] = true
	for i := range s.views {
		s.at(s.now+s.joinDelay(), func() { s.setView(i, node, true, true) })
		s.setView(node, i, s.alive[i], s.alive[i])
	}
}

// partition separates the nodes from first on from the others.
func (s *sim) partition(first int) {
	for i := range s.group {
		if i >= first {
			s.group[i] = 1
		}
	}
	late := make([]time.Duration, len(s.group)) // by node that is cut off
	for i := range late {
		if s.detectionSpread > 0 {
			late[i] = time.Duration(s.rng.Float64() * float64(s.detectionSpread))
		}
	}
	s.eachPair(func(i, j int) {
		if s.group[i] == s.group[j] {
			return
		}
		s.at(s.now+late[j]+s.failureDelay(), func() {
			if s.group[i] != s.group[j] {
				s.setView(i, j, false, true)
			}
		})
	})
}

// heal ends all faults but crashes.
func (s *sim) heal() {
	clear(s.group)
	clear(s.outboundDown)
	clear(s.inboundDown)
	clear(s.overloaded)
	s.eachPair(func(i, j int) {
		s.at(s.now+s.joinDelay(), func() {
			if s.alive[j] {
				s.setView(i, j, true, true)
			}
		})
	})
}

func (s *sim) eachPair(do func(i, j int)) {
	for i := range s.group {
		for j := range s.group {
			do(i, j)
		}
	}
}

// admit counts one admitted request of node.
func (s *sim) admit(node int) {
	if k := int(s.now / slotLength); k < len(s.admitted) {
		s.admitted[k] += float64(s.cost)
	}
	s.admittedBy[node]++
}

// bucket is a token bucket.
type bucket struct {
	tokens float64
	at     time.Duration
}

func (b *bucket) take(now time.Duration, l limit, cost int64) bool {
	b.tokens = min(l.burst, b.tokens+(now-b.at).Seconds()*l.rate)
	b.at = now
	if b.tokens < float64(cost)-1e-9 {
		return false
	}
	b.tokens -= float64(cost)
	return true
}

func poisson(r *rand.Rand, mean float64) int {
	if mean <= 0 {
		return 0
	}
	if mean > 30 {
		return max(0, int(math.Round(mean+math.Sqrt(mean)*r.NormFloat64())))
	}
	l := math.Exp(-mean)
	p := 1.0
	for k := 0; ; k++ {
		p *= r.Float64()
		if p <= l {
			return k
		}
	}
}

// run simulates a scenario.
func run(sc scenario, a limiter) result {
	s := newSim(sc)
	arrivals := rand.New(rand.NewPCG(sc.seed, 0xa221))
	for i := range s.offset {
		s.offset[i] = time.Duration((arrivals.Float64()*2 - 1) * float64(sc.clockSkew))
	}
	a.start(s)
	for _, f := range sc.faults {
		s.at(f.at, func() { s.inject(f) })
	}
	order := make([]int, s.nodes)
	for i := range order {
		order[i] = i
	}
	count := make([]int, s.nodes)
	for k := range s.admitted {
		s.advance(time.Duration(k) * slotLength)
		arrivals.Shuffle(len(order), func(x, y int) { order[x], order[y] = order[y], order[x] })
		left := 0
		for _, i := range order {
			count[i] = 0
			if s.alive[i] {
				count[i] = poisson(arrivals, s.demand(s.nodes, i, s.now)*slotLength.Seconds())
				left += count[i]
			}
		}
		for left > 0 {
			for _, i := range order {
				if count[i] > 0 {
					count[i]--
					left--
					s.offer(a, i, k)
				}
			}
		}
	}
	return s.measure()
}

// offer sends one request to the limiter, and to the ideal, in the k-th slot.
func (s *sim) offer(a limiter, node, k int) {
	s.offeredAt[node]++
	if s.central.take(s.now, s.limit, s.cost) {
		s.ideal[k] += float64(s.cost)
	}
	if a.take(node) {
		s.admit(node)
	}
}

// advance runs the events up to t.
func (s *sim) advance(t time.Duration) {
	for len(s.queue) > 0 && s.queue[0].at <= t {
		e := heap.Pop(&s.queue).(event)
		s.now = e.at
		e.do()
	}
	s.now = t
}

func newSim(sc scenario) *sim {
	sc.sync = cmp.Or(sc.sync, 100*time.Millisecond)
	if sc.net.maxDelay == 0 {
		sc.net.minDelay = time.Millisecond
		sc.net.maxDelay = 10 * time.Millisecond
	}
	sc.net.dup = cmp.Or(sc.net.dup, 0.01)
	if sc.shortWindow == 0 {
		sc.shortWindow = time.Second
		sc.longWindow = 10 * time.Second
	}
	sc.limit = cmp.Or(sc.limit, limit{1000, 100})
	sc.duration = cmp.Or(sc.duration, 30*time.Second)
	sc.cost = max(sc.cost, 1)
	n := sc.nodes
	s := &sim{
		scenario:     sc,
		rng:          rand.New(rand.NewPCG(sc.seed, 0x7e7)),
		alive:        make([]bool, n),
		refuses:      make([]bool, n),
		group:        make([]int, n),
		outboundDown: make([]bool, n),
		inboundDown:  make([]bool, n),
		overloaded:   make([]bool, n),
		offset:       make([]time.Duration, n),
		views:        make([][]bool, n),
		known:        make([][]bool, n),
		bytes:        make([]float64, n),
		admittedBy:   make([]float64, n),
		offeredAt:    make([]float64, n),
		admitted:     make([]float64, sc.duration/slotLength),
		ideal:        make([]float64, sc.duration/slotLength),
		central:      bucket{tokens: sc.limit.burst},
	}
	for i := range n {
		s.alive[i] = !sc.joinsLater[i]
	}
	for i := range n {
		s.views[i] = append([]bool(nil), s.alive...)
		s.known[i] = append([]bool(nil), s.alive...)
	}
	return s
}
