package sim

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

// greedyRule checks that tenants who ask for more than their rates or slots get no more than the table of bounds allows.
func greedyRule(tr *traffic, r *rand.Rand) rule {
	var spec routetable.Spec
	serve := tr.addReliableService(&spec, "greedy", "10.2.0.2")
	leased := &greedyBucket{tr: tr, name: "greedy-leased", promise: "no excess: leased rate", perMinute: 3000, burst: 50}
	fast := &greedyBucket{tr: tr, name: "greedy-rate", promise: "no excess: small rate", perMinute: 120, burst: 5 + r.IntN(10)}
	slow := &greedyBucket{tr: tr, name: "greedy-slow", promise: "no excess: small rate", perMinute: 12, burst: 6 + r.IntN(6)}
	for _, g := range []*greedyBucket{leased, fast, slow} {
		addLimit(&spec, routetable.Limit{Name: g.name, Rate: per(g.perMinute, time.Minute), Burst: new(int64(g.burst))}, "")
	}
	size := 8 + r.IntN(33)
	pool := &slotHolder{tr: tr, path: "/greedy-slots", promise: "no excess: slots", versions: tr.newLimitVersions(size)}
	addLimit(&spec, routetable.Limit{Name: "greedy-slots", Concurrency: size}, "greedy")
	return rule{objects: spec, start: func() {
		serve(pool.serve)
		leased.start(r, 10*time.Millisecond, 15*time.Second)
		fast.start(r, 250*time.Millisecond, 0)
		slow.start(r, time.Second, 0)
		startConnectionPool(r, pool, size)
	}}
}

// greedyBucket is a tenant that asks for much more than its rate limit.
type greedyBucket struct {
	tr               *traffic
	name, promise    string
	perMinute, burst int

	mu       sync.Mutex // guards admitted
	admitted []*exchange
}

// start starts the tenant's client, which rests after every 15 seconds.
func (g *greedyBucket) start(r *rand.Rand, pause, rest time.Duration) {
	nodes := spread{r.Uint64()}
	restedAt := time.Now()
	g.tr.repeat(r, pause, func(r *rand.Rand) {
		if node, ok := nodes.node(g.tr, r); ok {
			g.tr.clients.Go(func() { g.judge(g.tr.send(request{node: node, path: "/" + g.name})) })
		}
		if time.Since(restedAt) > 15*time.Second {
			g.tr.wait(rest)
			restedAt = time.Now()
		}
	})
}

// judge checks the periods of 10 to 30 s that end with a request.
func (g *greedyBucket) judge(x *exchange) {
	g.mu.Lock()
	defer g.mu.Unlock()
	const longest = 30 * time.Second
	if x.status == http.StatusOK {
		g.admitted = append(g.admitted, x)
	}
	for len(g.admitted) > 0 && time.Since(g.admitted[0].ended) > longest {
		g.admitted = g.admitted[1:]
	}
	if !g.tr.judges(g.promise, x.began, g.tr.greedyBound(x.node, x.ended.Add(-longest), x.ended).excuse) || x.status != http.StatusOK {
		return
	}
	for _, period := range []time.Duration{10 * time.Second, 20 * time.Second, longest} {
		g.judgePeriod(x, period)
	}
}

// judgePeriod checks one period that ends with an admitted request. g.mu is locked.
func (g *greedyBucket) judgePeriod(x *exchange, period time.Duration) {
	from := x.ended.Add(-period)
	bound := g.tr.greedyBound(x.node, from, x.ended)
	byNode := make([]int, bound.nodes)
	count := 0
	for _, earlier := range g.admitted {
		if !earlier.began.Before(from) && bound.counts(earlier.node, earlier.ended) {
			byNode[earlier.node]++
			count++
		}
	}
	allowedIn := func(d time.Duration) float64 { return float64(g.burst) + float64(g.perMinute)*d.Minutes() }
	lostCounts := float64(g.burst * len(bound.events)) // the burst may start again in full
	advance := g.tr.advance(float64(g.perMinute)/60, float64(g.burst))
	if most := allowedIn(period) + bound.excess(allowedIn(10*time.Second), 1) + advance + lostCounts; float64(count) > most {
		g.tr.broken(g.promise, x, "%d requests were admitted in %v, want at most %.1f: %s", count, period, most, listByNode(byNode))
	}
}

func listByNode(counts []int) string {
	var all []string
	for node, count := range counts {
		if count > 0 {
			all = append(all, fmt.Sprintf("%d at n%d", count, node+1))
		}
	}
	return strings.Join(all, ", ")
}

// startConnectionPool starts a tenant that keeps its requests open, as a pool of database connections does. It fills its
// concurrency limit at one node, and then keeps asking all nodes for more.
func startConnectionPool(r *rand.Rand, h *slotHolder, size int) {
	const forever = time.Hour
	tr := h.tr
	first, _ := tr.servingNode(r)
	for range size {
		h.ask(first, forever)
	}
	tr.repeat(r, 400*time.Millisecond, func(r *rand.Rand) {
		if node, ok := tr.servingNode(r); ok {
			h.ask(node, forever)
		}
	})
	// A client without a load balancer also connects to a node that is not ready yet.
	tr.onStart = append(tr.onStart, func(node int) {
		tr.clients.Go(func() {
			for pause := time.Millisecond; pause < time.Second && tr.wait(pause); pause *= 3 {
				h.ask(node, forever)
			}
		})
	})
}
