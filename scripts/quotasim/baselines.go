package main

import (
	"fmt"
	"math"
	"time"
)

// These are models of how other gateways limit requests over many nodes, made from their
// source and documentation.

// everyPeriod calls do in each sync period until the run ends.
func (s *sim) everyPeriod(do func()) {
	var again func()
	again = func() {
		do()
		if s.now < s.duration {
			s.at(s.now+s.sync, again)
		}
	}
	s.at(s.sync, again)
}

// liveNodes is how many nodes are alive in the view of node.
func (s *sim) liveNodes(node int) (n float64) {
	for _, alive := range s.views[node] {
		if alive {
			n++
		}
	}
	return max(1, n)
}

// localLimiter limits each node by itself. With split, each node has an equal part of the
// limit; otherwise each has the whole limit, and N nodes admit N times as much.
type localLimiter struct {
	split   bool
	sim     *sim
	buckets []bucket
}

func (a *localLimiter) start(s *sim) {
	a.sim, a.buckets = s, make([]bucket, s.nodes)
	for i := range a.buckets {
		_, a.buckets[i].tokens = a.part(i)
	}
}

func (a *localLimiter) part(node int) (rate, burst float64) {
	if !a.split {
		return a.sim.limit.rate, a.sim.limit.burst
	}
	n := a.sim.liveNodes(node)
	return a.sim.limit.rate / n, max(1, a.sim.limit.burst/n)
}

func (a *localLimiter) take(node int) bool {
	rate, burst := a.part(node)
	return a.buckets[node].take(a.sim.now, limit{rate, burst}, a.sim.cost)
}

// asWindow is the limit as a number of requests per window, for algorithms that count so.
func (s *sim) asWindow() (hits float64, long time.Duration) {
	long = time.Second
	if s.limit.rate < 1 {
		long = time.Minute
	}
	return max(1, math.Round(s.limit.rate*long.Seconds())), long
}

// skipperLimiter is Skipper's cluster limiter (zalando/skipper, ratelimit/swim.go). A
// node keeps the times of its part of the last requests and sends the oldest to a few
// peers. It estimates the rate of all nodes from the times that it received.
type skipperLimiter struct {
	sim    *sim
	limit  float64 // requests per window
	window time.Duration
	nodes  []skipperNode
}

type skipperNode struct {
	times  []time.Duration       // of the last requests, the oldest first
	oldest map[int]time.Duration // by node, by the clock of that node
}

const skipperFanout = 3

func (w *skipperLimiter) start(s *sim) {
	w.sim, w.nodes = s, make([]skipperNode, s.nodes)
	w.limit, w.window = s.asWindow()
	for i := range w.nodes {
		w.nodes[i].oldest = map[int]time.Duration{}
	}
	s.everyPeriod(w.gossip)
}

func (w *skipperLimiter) gossip() {
	for i := range w.nodes {
		at, ok := w.nodes[i].oldest[i]
		if !ok || !w.sim.alive[i] {
			continue
		}
		for _, j := range w.sim.rng.Perm(w.sim.nodes)[:min(skipperFanout, w.sim.nodes)] {
			if j != i && w.sim.views[i][j] {
				w.sim.send(i, j, 90, func() { w.nodes[j].oldest[i] = at })
			}
		}
	}
}

func (w *skipperLimiter) take(node int) bool {
	n, now := &w.nodes[node], w.sim.now+w.sim.offset[node]
	part := int(max(1, w.limit/max(1, float64(len(n.oldest)))))
	if over := len(n.times) - part; over > 0 {
		n.times = n.times[over:]
	}
	const never = -1000 * time.Hour
	oldest := never
	if len(n.times) == part {
		oldest = n.times[0]
	}
	if now-oldest >= w.window {
		n.times = append(n.times, now)
	}
	n.oldest[node] = oldest
	share, sum := max(1, w.limit/float64(len(n.oldest))), 0.0
	for _, at := range n.oldest {
		sum += share * float64(w.window) / max(1, float64(now-at))
	}
	return sum < w.limit
}

// gubernatorLimiter is Gubernator's GLOBAL behaviour with token buckets (global.go and
// algorithms.go of gubernator-io/gubernator). Each key has an owner. Other nodes decide
// by the state that the owner last sent, and report their hits to it in each period.
type gubernatorLimiter struct {
	sim    *sim
	limit  float64 // requests per window
	window time.Duration
	nodes  []gubernatorNode
}

type gubernatorNode struct {
	left       float64
	expires    time.Duration
	unreported float64 // hits that the owner does not know
	changed    bool    // at the owner: its state is to be sent
}

func (o *gubernatorLimiter) start(s *sim) {
	o.sim, o.nodes = s, make([]gubernatorNode, s.nodes)
	o.limit, o.window = s.asWindow()
	s.everyPeriod(o.sync)
}

// owner is the live node that owns the key. The search starts in the middle, as the
// first node often has the most requests.
func (o *gubernatorLimiter) owner(node int) int {
	for j := range o.sim.nodes {
		if k := (j + o.sim.nodes/2) % o.sim.nodes; o.sim.views[node][k] {
			return k
		}
	}
	return node
}

// hit takes n of what is left in the state of node. Reported hits take all that is left
// if it is too little.
func (o *gubernatorLimiter) hit(node int, n float64, reported bool) bool {
	here, now := &o.nodes[node], o.sim.now+o.sim.offset[node]
	if now >= here.expires {
		here.left, here.expires = o.limit, now+o.window
	}
	if n > here.left {
		if reported {
			here.left = 0
		}
		return false
	}
	here.left -= n
	return true
}

func (o *gubernatorLimiter) take(node int) bool {
	if o.owner(node) == node {
		o.nodes[node].changed = true
	} else {
		o.nodes[node].unreported += float64(o.sim.cost)
	}
	return o.hit(node, float64(o.sim.cost), false)
}

func (o *gubernatorLimiter) sync() {
	for i := range o.nodes {
		here, owner := &o.nodes[i], o.owner(i)
		switch {
		case !o.sim.alive[i]:
		case owner != i && here.unreported > 0:
			hits := here.unreported
			here.unreported = 0
			o.sim.send(i, owner, 60, func() { o.hit(owner, hits, true); o.nodes[owner].changed = true })
		case owner == i && here.changed:
			here.changed = false
			left, expires := math.Floor(here.left), here.expires
			for j := range o.nodes {
				if j != i && o.sim.views[i][j] {
					o.sim.send(i, j, 70, func() { o.nodes[j].left, o.nodes[j].expires = left, expires })
				}
			}
		}
	}
}

// algorithms returns the limiters to compare, package quota first.
func algorithms() []algorithm {
	return []algorithm{
		{"meshgw", func() limiter { return &quotaLimiter{} }},
		{"Skipper", func() limiter { return &skipperLimiter{} }},
		{"Gubernator", func() limiter { return &gubernatorLimiter{} }},
		{"an N-th each", func() limiter { return &localLimiter{split: true} }},
		{"each its own", func() limiter { return &localLimiter{} }},
	}
}

type algorithm struct {
	name string
	make func() limiter
}

// comparedScenarios are those in which the algorithms differ most.
func comparedScenarios() []string {
	return []string{
		"steady-0.8R-N50", "steady-2R-N10", "steady-2R-N50", "skew90-0.8R-N50", "skew90-2R-N50", "hop-2R-N50", "flash-10R-N50",
		"crash-skew-N10", "join-N10", "part50-equal-N10", "isolated1-N10", "loss30-skew-N50", "clock5s-hop-N50", "wan80ms-hop-N50", "R1-B1-5x-N10",
	}
}

// printCompared prints how much each algorithm admits above the limit in the worst second
// and ten seconds, and in total compared with the ideal.
func printCompared(first uint64, seeds int) {
	fmt.Print("| over 1 s % / over 10 s % / total % |")
	for _, r := range algorithms() {
		fmt.Printf(" %s |", r.name)
	}
	fmt.Println("\n|---|--:|--:|--:|--:|--:|")
	for _, name := range comparedScenarios() {
		fmt.Printf("| %s |", name)
		for _, a := range algorithms() {
			r := worstOf(scenarioNamed(name), first, seeds, a.make)
			total := r.totalHigh
			if -r.totalLow > total {
				total = r.totalLow
			}
			fmt.Printf(" %.0f / %.0f / %+.0f |", r.overShort, r.overLong, total)
		}
		fmt.Println()
	}
}
