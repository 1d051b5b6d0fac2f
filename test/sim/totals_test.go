package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// totalsDelay is how long a request may be missing from the totals, according to docs/guarantees.md.
const totalsDelay = 2 * time.Second

// joinTime is how long the totals may lack a node that has become ready.
const joinTime = 5 * time.Second

// A tally records the requests that an endpoint has really got. It is safe for concurrent use.
type tally struct {
	tr *traffic

	mu       sync.Mutex // guards the rest
	received []receipt  // by the endpoint
	answered []receipt  // those whose response has reached the client
}

// A receipt says which node has sent a request to the endpoint, and when.
type receipt struct {
	node         int
	began, ended time.Time
}

// totalsRule checks that the totals of an endpoint over the whole mesh count each request once. The endpoint is in one
// region, so the requests from other regions pass through two nodes.
func totalsRule(tr *traffic, r *rand.Rand) rule {
	spec := routetable.Spec{Routes: []routetable.Route{{Name: "counted", Upstream: "counted", Match: []routetable.Match{{Path: "/counted"}}}}}
	serve := tr.addReliableService(&spec, "counted", "10.2.0.10")
	spec.Upstreams[0].Endpoints[0].Region = tr.shape.regions[tr.oneRegion(r)]
	c := &tally{tr: tr}
	return rule{objects: spec, start: func() {
		serve(c.receive)
		tr.repeat(r, time.Second, func(r *rand.Rand) {
			if node, ok := tr.servingNode(r); ok {
				tr.clients.Go(func() { c.send(node) })
			}
		})
		tr.repeat(r, 5*time.Second, func(r *rand.Rand) {
			if node, ok := tr.servingNode(r); ok {
				c.judge(node)
			}
		})
	}}
}

func (c *tally) receive(w http.ResponseWriter, req *http.Request) {
	ip, _, _ := net.SplitHostPort(req.RemoteAddr)
	w.Header().Set("X-Sender", ip)
	c.add(&c.received, ip, time.Now())
}

func (c *tally) send(node int) {
	x := c.tr.send(request{node: node, path: "/counted"})
	if x.status == http.StatusOK {
		c.add(&c.answered, x.header.Get("X-Sender"), x.began)
	}
}

func (c *tally) add(list *[]receipt, ip string, began time.Time) {
	node := slices.IndexFunc(c.tr.shape.nodes, func(p place) bool { return p.ip == ip })
	c.mu.Lock()
	defer c.mu.Unlock()
	*list = append(*list, receipt{node: node, began: began, ended: time.Now()})
}

// judge asks a node for the totals, and compares them with the receipts.
func (c *tally) judge(node int) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	x := &exchange{request: request{node: node, method: http.MethodGet, path: "/v1/traffic/endpoints"}, began: time.Now(), status: http.StatusOK}
	report, err := c.tr.adminClient(node).EndpointTraffic(ctx, true, "counted")
	x.ended = time.Now()
	x.err = err
	var total, failed uint64
	for _, e := range report.Endpoints {
		total += e.TotalRequests - e.TotalErrors
		failed += e.TotalErrors
	}
	least, most := c.bounds(x, report.Unanswered)
	switch {
	case !c.tr.judges("totals", x.began, when(!c.tr.servedThroughout(x), notServing)):
	case err != nil:
		c.tr.broken("totals", x, "a node reports what it can find out during any fault")
	case failed > 0 && c.tr.wasHealthy(time.Time{}, x.ended):
		c.tr.broken("totals", x, "it counts %d errors, although nothing has failed", failed)
	case total < least || total > most:
		c.tr.broken("totals", x, "it counts %d successful requests, want %d to %d (unanswered: %v)", total, least, most, report.Unanswered)
	}
}

// bounds returns how many successful requests the response to the query x must and may count.
func (c *tally) bounds(x *exchange, unanswered []api.Unanswered) (least, most uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.received {
		isRunning := func(t *truth) bool { return t.nodes[r.node] != nodeStopped && t.nodes[r.node] != nodeCrashed }
		if r.began.After(x.began) || c.tr.model.always(r.began, x.began, isRunning) {
			most++
		}
	}
	healthyAt := x.began
	for !c.tr.wasHealthy(healthyAt, healthyAt) {
		healthyAt = healthyAt.Add(-joinTime)
	}
	metAt := healthyAt.Add(-joinTime)
	for _, r := range c.answered {
		if x.began.Sub(r.ended) > totalsDelay && c.mustInclude(x, r, unanswered, metAt) {
			least++
		}
	}
	return least, most
}

// mustInclude reports whether the response to x must count a request. During a fault, the response may name the request's
// node as unanswered instead. Two nodes may not know each other at all if one of them has started during the fault,
// that is, after metAt.
func (c *tally) mustInclude(x *exchange, r receipt, unanswered []api.Unanswered, metAt time.Time) bool {
	hasServed := func(node int, since time.Time) bool {
		return c.tr.model.always(since, x.ended, func(t *truth) bool { return t.nodes[node] == nodeServing })
	}
	if r.node == x.node {
		return hasServed(r.node, r.began)
	}
	isNamed := slices.ContainsFunc(unanswered, func(u api.Unanswered) bool { return u.Node == fmt.Sprint("n", r.node+1) })
	if isNamed && !c.tr.wasHealthy(x.began, x.ended) {
		return false
	}
	return hasServed(r.node, r.began) && hasServed(r.node, metAt) && hasServed(x.node, metAt)
}
