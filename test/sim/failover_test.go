package sim

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// failoverRule checks that a node's GET requests succeed if it can reach a healthy endpoint, directly or through
// another node, once the detection time has passed. The upstreams range from busy to almost unused. In some scenarios
// all upstreams are quiet.
func failoverRule(tr *traffic, r *rand.Rand) rule {
	pauses := []time.Duration{time.Second, 8 * time.Second, 20 * time.Second, time.Minute} // between two requests at a node
	if r.IntN(4) == 0 {
		pauses[0] = 20 * time.Second
	}
	var result rule
	var services []*service
	for i := range pauses {
		services = append(services, drawService(r, fmt.Sprintf("u%d", i+1), tr.shape))
		tr.addService(&result.objects, services[i])
	}
	result.start = func() {
		for i, v := range services {
			tr.repeat(r, pauses[i]/time.Duration(len(tr.shape.nodes)), func(r *rand.Rand) {
				if node, ok := tr.servingNode(r); ok {
					tr.clients.Go(func() { tr.judgeFailover(v, tr.send(v.request(node))) })
				}
			})
		}
	}
	return result
}

// longestDelay is how long a request may take once the detection time has passed.
const longestDelay = 3 * time.Second

func (tr *traffic) judgeFailover(v *service, x *exchange) {
	ways := v.ways(tr.shape, x.node)
	if x.status == http.StatusOK && !slices.ContainsFunc(ways, func(w way) bool { return w.server == x.server }) {
		tr.broken("failover", x, "the upstream does not allow that region")
		return
	}
	due := *x // a fault after the response was due is no excuse
	if !tr.mayWaitForConnection(v, x) && x.took() > longestDelay {
		due.ended = x.began.Add(longestDelay)
	}
	w, hasWay := tr.model.workingWay(&due, ways, recovery)
	isJudged := tr.judges("failover", x.began,
		when(!tr.servedThroughout(&due), notServing),
		when(!hasWay, "no endpoint had been reachable"),
		when(tr.model.isDetecting(&due, ways), "detection time"),
		when(tr.hasUndetectableFault(v, &due, ways), "no health check"))
	isServed := x.status == http.StatusOK && (x.took() <= longestDelay || tr.mayWaitForConnection(v, x))
	if isJudged && !isServed {
		tr.broken("failover", x, "the node could reach %s through n%d", tr.shape.servers[w.server].ip, w.gateway+1)
	}
}

// mayWaitForConnection reports whether a request may have waited for the connect timeout. With via: direct, a node has
// no link that would tell it about a cut.
func (tr *traffic) mayWaitForConnection(v *service, x *exchange) bool {
	return v.direct && !tr.model.always(x.began, x.ended, func(t *truth) bool { return len(t.cuts) == 0 })
}

// hasUndetectableFault reports whether an endpoint accepted requests without serving them, while the upstream has no
// health check that would show it.
func (tr *traffic) hasUndetectableFault(v *service, x *exchange, ways []way) bool {
	return !v.checked && slices.ContainsFunc(ways, func(w way) bool {
		return !tr.model.always(x.began, x.ended, func(t *truth) bool {
			return t.servers[w.server] != serverHung && t.servers[w.server] != serverFailing
		})
	})
}

func TestARequestIsRetriedUntilItFindsAGatewayThatIsNotLost(t *testing.T) {
	const client = 0
	const near, far = time.Millisecond / 2, 30 * time.Millisecond
	s := &shape{
		regions: []string{"ap", "eu", "us"}, profile: "lan", largeMesh: 64,
		nodes:   []place{client: {0, "10.0.0.1"}, {1, "10.0.0.2"}, {1, "10.0.0.3"}, {1, "10.0.0.4"}, {2, "10.0.0.5"}},
		servers: []place{{1, "10.1.1.1"}, {2, "10.1.2.1"}},
		latency: [][]time.Duration{{near, far, far}, {far, near, far}, {far, far, near}},
	}
	withTraffic(t, 1, s, func(tr *traffic) {
		var objects routetable.Spec
		v := &service{name: "remote", regions: []int{1, 2}}
		tr.addService(&objects, v)
		if err := tr.applyAt(tr.machines[client], &objects, api.ApplyOptions{}); err != nil {
			tr.log.fail("the upstream is not applied: %v", err)
		}
		tr.pass(warmUp)
		tr.repeat(generator(1, "client"), 20*time.Millisecond, func(*rand.Rand) {
			tr.clients.Go(func() {
				if x := tr.send(v.request(client)); x.status != http.StatusOK || x.took() > gatewayDetection+longestDelay {
					tr.broken("failover", x, "another region is healthy")
				}
			})
		})
		tr.pass(warmUp)
		for _, gateway := range []int{1, 2, 3} {
			tr.change(func(t *truth) { t.nodes[gateway] = nodePaused })
			tr.pass(time.Second)
		}
		tr.pass(5 * time.Second)
		close(tr.done)
		tr.clients.Wait()
	})
}
