package sim

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

const noFalseRejection = `"no false rejection"`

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
	return rule{objects: spec, start: func() {
		serve(func(_ http.ResponseWriter, req *http.Request) {
			hold, _ := time.ParseDuration(req.Header.Get("X-Hold"))
			time.Sleep(hold)
		})
		tr.useRate(r, 0.8*float64(rate), 0.8*float64(burst))
		tr.useSlots(r, "/quiet-slots", slots*4/5)
		tr.useLittle(r)
	}}
}

// useRate starts a client that keeps within a token bucket. At times it saves its tokens, and then spends them in
// two waves, as a browser does when it loads a page.
func (tr *traffic) useRate(r *rand.Rand, rate, burst float64) {
	nodes := spread{r.Uint64()}
	tokens := burst
	filledAt := time.Now()
	spend := func(r *rand.Rand, most float64) {
		tokens = min(burst, tokens+rate*time.Since(filledAt).Seconds())
		filledAt = time.Now()
		for range int(min(tokens, most)) {
			tokens--
			if node, ok := nodes.node(tr, r); ok {
				tr.clients.Go(func() { tr.expectAdmission(tr.send(request{node: node, path: "/quiet-rate"})) })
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
func (tr *traffic) useSlots(r *rand.Rand, path string, clients int) {
	nodes := spread{r.Uint64()}
	for range clients {
		tr.repeat(r, 50*time.Millisecond, func(r *rand.Rand) {
			hold := time.Duration(r.Int64N(int64(4 * time.Second)))
			if node, ok := nodes.node(tr, r); ok {
				x := tr.send(request{node: node, path: path, headers: []string{"X-Hold: " + hold.String()}})
				tr.expectAdmission(x)
				if x.status != http.StatusOK {
					tr.wait(time.Second)
				}
			}
		})
	}
}

func (tr *traffic) expectAdmission(x *exchange) {
	if x.status == http.StatusTooManyRequests && tr.servedThroughout(x) && tr.wasHealthy(x.began, x.ended) && !tr.waitedForSlowMove(x) {
		tr.broken(noFalseRejection, x, "the tenant uses at most 80 %% of its limit, and the mesh is healthy")
	}
}

// longestWait is how long a request waits for a count that moves.
const longestWait = 500 * time.Millisecond

// waitedForSlowMove reports whether a request has waited in vain for a move that may take longer than longestWait.
// The node then rejects the request instead of risking an excess.
func (tr *traffic) waitedForSlowMove(x *exchange) bool {
	return tr.waitedForNewNode(x) || tr.waitedForBatch(x)
}

// waitedForNewNode reports whether a request has waited in vain while a new node joined a mesh with the wan profile.
// Such a node knows only its seeds. The other nodes hear of it by gossip, whose rounds are 500 ms apart. That also
// applies to a restarted node in a mesh of ten or more nodes, because it does not contact all of them itself.
func (tr *traffic) waitedForNewNode(x *exchange) bool {
	isJoining := x.ended.Sub(tr.model.now().newNodeAt) < 2*time.Second
	isRejoining := len(tr.shape.nodes) >= 10 && x.ended.Sub(tr.model.now().startAt) < 2*time.Second
	return tr.scenario.profile == "wan" && (isJoining || isRejoining) && x.took() >= longestWait
}

// waitedForBatch reports whether a request has waited in vain while several nodes restarted. A count can then move
// several times in a row.
func (tr *traffic) waitedForBatch(x *exchange) bool {
	return x.ended.Sub(tr.model.now().batchAt) < 2*time.Second && x.took() >= longestWait
}

// countsMayMove reports whether a node has started so recently that it may still be learning its counts. If answers are
// late during that time, a request is rejected instead of risking an excess.
func (tr *traffic) countsMayMove(x *exchange) bool {
	return !tr.model.always(x.began.Add(-joinTime), x.ended, func(t *truth) bool { return !slices.Contains(t.nodes, nodeStarting) })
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
		hasJoined := !tr.model.always(x.began.Add(-joinTime), x.ended, func(t *truth) bool { return t.nodes[node] == nodeServing })
		wasAlone := slices.ContainsFunc(tr.model.between(x.began.Add(-joinTime), x.ended), (*truth).hasOneNode)
		hasMetOthers := tr.model.ended(x.began.Add(-joinTime), x.ended, (*truth).hasOneNode)
		switch {
		case hasJoined, hasMetOthers:
		case tr.countsMayMove(x) && !tr.model.always(x.began.Add(-joinTime), x.ended, (*truth).hasPromptNetwork):
		case x.status == http.StatusTooManyRequests:
			tr.broken(noFalseRejection, x, "it is the tenant's only request, and the node's share of the limit is unused")
		case x.took() > 20*time.Millisecond && !wasAlone && tr.wasHealthy(x.began, x.ended):
			tr.broken(noFalseRejection, x, "the node has a standing share of the limit, and need not ask another node")
		}
	})
}

// hasOneNode reports whether only one node serves.
func (t *truth) hasOneNode() bool {
	first := slices.Index(t.nodes, nodeServing)
	return first >= 0 && !slices.Contains(t.nodes[first+1:], nodeServing)
}

// joinTime is how long a node may lack its standing share after it became ready, or after it stopped being the only node.
const joinTime = 5 * time.Second
