package sim

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

const (
	rateRejection = "no false rejection: rate"
	slotRejection = "no false rejection: slots"
	oneRejection  = "no false rejection: limit of one"
	standingShare = "standing share"
)

// quietRule checks that tenants who use at most 80 % of their limits get no 429.
func quietRule(tr *traffic, r *rand.Rand) rule {
	rate := 5 + r.IntN(6)
	burst := rate * (1 + r.IntN(4))
	slots := 5 + r.IntN(26)
	var spec routetable.Spec
	serve := tr.addReliableService(&spec, "quiet", "10.2.0.1")
	addLimit(&spec, routetable.Limit{Name: "quiet-rate", Rate: per(rate, time.Second), Burst: new(int64(burst))}, "")
	addLimit(&spec, routetable.Limit{Name: "quiet-slots", Concurrency: slots}, "quiet")
	addLimit(&spec, routetable.Limit{Name: "idle", Rate: per(1000, time.Second), Concurrency: 200, Key: []string{"header:x-user"}}, "")
	addLimit(&spec, routetable.Limit{Name: "one-slot", Concurrency: 1, Key: []string{"header:x-user"}}, "")
	addLimit(&spec, routetable.Limit{Name: "one-a-day", Rate: per(1, 24*time.Hour), Key: []string{"header:x-user"}}, "")
	return rule{objects: spec, start: func() {
		serve(func(_ http.ResponseWriter, req *http.Request) {
			hold, _ := time.ParseDuration(req.Header.Get("X-Hold"))
			time.Sleep(hold)
		})
		tr.useRate(r, 0.8*float64(rate), 0.8*float64(burst))
		tr.useSlots(r, slotRejection, "/quiet-slots", slots*4/5, tr.newLimitVersions(slots))
		tr.useOnce(r)
		tr.useLittle(r)
	}}
}

// useRate starts a client that keeps within a token bucket. At times it saves its tokens, and then spends them in
// two waves, as a browser does when it loads a page.
func (tr *traffic) useRate(r *rand.Rand, rate, burst float64) {
	nodes := spread{r.Uint64()}
	tokens := burst
	filledAt := time.Now()
	refill := time.Duration(5 * burst / rate * float64(time.Second)) // the client leaves a fifth of the rate unused
	spend := func(r *rand.Rand, most float64) {
		tokens = min(burst, tokens+rate*time.Since(filledAt).Seconds())
		filledAt = time.Now()
		for range int(min(tokens, most)) {
			tokens--
			if node, ok := nodes.node(tr, r); ok {
				tr.clients.Go(func() {
					x := tr.send(request{node: node, path: "/quiet-rate"})
					tr.expectAdmission(rateRejection, x, tr.modestExcuse(x, refill))
				})
			}
		}
	}
	tr.repeat(r, 50*time.Millisecond, func(r *rand.Rand) {
		if r.IntN(60) == 0 && tr.wait(time.Duration(burst/rate*float64(time.Second))) {
			spend(r, burst/2)
			time.Sleep(time.Duration(r.Int64N(int64(50 * time.Millisecond))))
		}
		spend(r, burst)
	})
}

// useSlots starts clients that each have one request in progress nearly all the time.
func (tr *traffic) useSlots(r *rand.Rand, promise, path string, clients int, versions *limitVersions) {
	nodes := spread{r.Uint64()}
	for range clients {
		tr.repeat(r, 50*time.Millisecond, func(r *rand.Rand) {
			hold := time.Duration(r.Int64N(int64(4 * time.Second)))
			if node, ok := nodes.node(tr, r); ok {
				x := tr.send(request{node: node, path: path, headers: []string{"X-Hold: " + hold.String()}})
				tr.expectAdmission(promise, x, tr.modestExcuse(x, 0), versions.excuse(x))
				if x.status != http.StatusOK {
					tr.wait(time.Second)
				}
			}
		})
	}
}

// useOnce starts clients that each send one request under a limit of one.
func (tr *traffic) useOnce(r *rand.Rand) {
	tr.repeat(r, 500*time.Millisecond, func(r *rand.Rand) {
		if node, ok := tr.servingNode(r); ok {
			path := []string{"/one-slot", "/one-a-day"}[r.IntN(2)]
			x := tr.send(request{node: node, path: path, headers: []string{fmt.Sprint("X-User: ", r.Uint64())}})
			tr.expectAdmission(oneRejection, x, tr.modestExcuse(x, 0))
		}
	})
}

func (tr *traffic) expectAdmission(promise string, x *exchange, excuses ...string) {
	if tr.judges(promise, x.began, excuses...) && x.status == http.StatusTooManyRequests {
		tr.broken(promise, x, "the tenant is a modest client")
	}
}

// useLittle starts a client that sends one request at a time, for one of several tenants with large limits. A node's
// share of such a limit is enough for the request during any fault, and the request need not wait for another node.
func (tr *traffic) useLittle(r *rand.Rand) {
	tr.repeat(r, 500*time.Millisecond, func(r *rand.Rand) {
		node, ok := tr.servingNode(r)
		if !ok {
			return
		}
		x := tr.send(request{node: node, path: "/idle", headers: []string{"X-User: " + string(rune('a'+r.IntN(8)))}})
		from := x.began.Add(-changeTime)
		hasServed := tr.model.always(from, x.ended, func(t *truth) bool { return t.nodes[node] == nodeServing })
		wasAlone := slices.ContainsFunc(tr.model.between(from, x.ended), (*truth).hasOneNode)
		switch {
		case !tr.judges(standingShare, x.began, when(!hasServed, notServing), when(tr.nodesChanged(from, x.ended), "orderly change")):
		case x.status == http.StatusTooManyRequests:
			tr.broken(standingShare, x, "it is the tenant's only request, and the node's share of the limit is unused")
		case x.took() > 20*time.Millisecond && !wasAlone && tr.wasHealthy(x.began, x.ended):
			tr.broken(standingShare, x, "the node need not ask another node")
		}
	})
}

// hasOneNode reports whether only one node serves.
func (t *truth) hasOneNode() bool {
	first := slices.Index(t.nodes, nodeServing)
	return first >= 0 && !slices.Contains(t.nodes[first+1:], nodeServing)
}
