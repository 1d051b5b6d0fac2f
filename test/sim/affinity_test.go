package sim

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// keyReturn is how long after a fault a hash key is back on its endpoint. A region that has recovered gets its traffic
// back within a minute.
const keyReturn = recovery + time.Minute

// longestBreakerPause is how long a circuit breaker stays open at most, if no health check closes it.
const longestBreakerPause = 5 * time.Minute

// affinityRule checks that a hash key or a sticky session stays on its endpoint while that endpoint is healthy and
// reachable. No region is overloaded in these scenarios.
func affinityRule(tr *traffic, r *rand.Rand) rule {
	var result rule
	hashed := drawService(r, "hashed", tr.shape)
	if !hashed.noFailover {
		hashed.regions = r.Perm(len(tr.shape.regions)) // without a list, keys follow the nearest region
	}
	tr.addService(&result.objects, hashed).Balance = &routetable.Balance{Policy: "consistent_hash", Hash: &routetable.Hash{Header: "x-key"}}
	sticky := drawService(r, "sticky", tr.shape)
	tr.addService(&result.objects, sticky).Balance = &routetable.Balance{Sticky: &routetable.Sticky{}}
	result.start = func() {
		for i := range 6 {
			tr.followKey(r, hashed, fmt.Sprint("X-Key: ", r.Uint32()))
			if i%2 == 0 {
				tr.followSession(r, sticky)
			}
		}
	}
	return result
}

// followKey starts a client that sends one hash key to random nodes. Before the first fault, it finds out which
// endpoint the key has at the nodes of each region.
func (tr *traffic) followKey(r *rand.Rand, v *service, key string) {
	own := map[int]int{} // by region
	for node, p := range tr.shape.nodes {
		if _, known := own[p.region]; !known {
			own[p.region] = tr.send(v.request(node, key)).server
		}
	}
	tr.repeat(r, 3*time.Second, func(r *rand.Rand) {
		if node, ok := tr.servingNode(r); ok {
			tr.judgeAffinity(v, tr.send(v.request(node, key)), own[tr.shape.nodes[node].region], keyReturn)
		}
	})
}

// followSession starts a client that sends its cookie to random nodes, and accepts new cookies as a browser does.
func (tr *traffic) followSession(r *rand.Rand, v *service) {
	var cookie []string
	server := -1
	tr.repeat(r, 2*time.Second, func(r *rand.Rand) {
		node, ok := tr.servingNode(r)
		if !ok {
			return
		}
		x := tr.send(v.request(node, cookie...))
		tr.judgeAffinity(v, x, server, recovery)
		if value, _, _ := strings.Cut(x.header.Get("Set-Cookie"), ";"); value != "" {
			cookie = []string{"Cookie: " + value}
			server = x.server
		}
	})
}

// judgeAffinity judges a request that belongs to a server, provided that the server has been healthy and reachable for
// the given time.
func (tr *traffic) judgeAffinity(v *service, x *exchange, server int, since time.Duration) {
	if x.status != http.StatusOK || server < 0 {
		return
	}
	ways := slices.DeleteFunc(v.ways(tr.shape, x.node), func(w way) bool { return w.server != server })
	w, hasWay := tr.model.workingWay(x, ways, since)
	hadNoErrors := tr.model.always(x.began.Add(-since-longestBreakerPause), x.ended, func(t *truth) bool {
		return t.servers[server] != serverFailing && t.servers[server] != serverHung
	})
	isJudged := tr.judges("affinity", x.began,
		when(!tr.servedThroughout(x), notServing),
		when(!hasWay, "the endpoint had not been reachable"),
		when(since == keyReturn && !v.checked && !hadNoErrors, "no health check closes the breaker"),
		when(tr.model.isDetecting(x, ways), "detection time"))
	if isJudged && x.server != server {
		tr.broken("affinity", x, "it belongs to %s, which the node could reach through n%d", tr.shape.servers[server].ip, w.gateway+1)
	}
}

// A gateway that loses its network takes all endpoints for unhealthy, and finds them healthy again one at a time.
func TestSessionsStayOnTheirEndpointsWhenAGatewayComesBack(t *testing.T) {
	skipIfShort(t)
	const client, gateway = 0, 1
	const near, far = time.Millisecond / 2, 30 * time.Millisecond
	for seed := range uint64(4) {
		s := &shape{
			regions: []string{"ap", "eu"}, profile: "lan", largeMesh: 4, // in a large mesh, a gateway does not report its own capacity
			nodes: []place{
				client:  {0, "10.0.0.1"},
				gateway: {1, "10.0.0.2"},
				{1, "10.0.0.3"},
				{0, "10.0.0.4"},
				{0, "10.0.0.5"},
				{0, "10.0.0.6"},
				{0, "10.0.0.7"},
			},
			servers: []place{{1, "10.1.1.1"}, {1, "10.1.1.2"}, {1, "10.1.1.3"}},
			latency: [][]time.Duration{{near, far}, {far, near}},
		}
		withTraffic(t, seed, s, func(tr *traffic) {
			var objects routetable.Spec
			v := &service{name: "sticky", checked: true}
			tr.addService(&objects, v).Balance = &routetable.Balance{Sticky: &routetable.Sticky{}}
			if err := tr.applyAt(tr.machines[client], &objects, api.ApplyOptions{}); err != nil {
				tr.log.fail("the upstream is not applied: %v", err)
			}
			tr.pass(2 * warmUp)
			tr.model.begin()
			var sessions []*exchange
			for range 6 {
				sessions = append(sessions, tr.send(v.request(client)))
			}
			tr.change(func(t *truth) { t.nodes[gateway] = nodePaused })
			tr.pass(time.Duration(8000+1700*seed) * time.Millisecond)
			tr.change(func(t *truth) { t.nodes[gateway] = nodeServing })
			for _, first := range sessions {
				cookie, _, _ := strings.Cut(first.header.Get("Set-Cookie"), ";")
				tr.repeat(generator(seed, cookie), 20*time.Millisecond, func(*rand.Rand) {
					tr.judgeAffinity(v, tr.send(v.request(client, "Cookie: "+cookie)), first.server, recovery)
				})
			}
			tr.pass(12 * time.Second)
			close(tr.done)
			tr.clients.Wait()
		})
	}
}
