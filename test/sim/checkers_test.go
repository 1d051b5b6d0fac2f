package sim

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/meshtest"
)

func TestAnUnhealthyEndpointStaysOutOfUseWhileAnotherNodeTakesOverItsChecks(t *testing.T) {
	const client, checker = 0, 1
	const near, far = time.Millisecond / 2, 30 * time.Millisecond
	s := &shape{
		regions: []string{"ap", "eu"}, profile: "lan", largeMesh: 64,
		nodes:   []place{client: {0, "10.0.0.1"}, checker: {1, "10.0.0.2"}},
		servers: []place{{1, "10.1.1.1"}, {1, "10.1.1.2"}},
		latency: [][]time.Duration{{near, far}, {far, near}},
	}
	withTraffic(t, 1, s, func(tr *traffic) {
		var objects routetable.Spec
		v := &service{name: "remote", checked: true, direct: true}
		tr.addService(&objects, v).Endpoints[1].Backup = true // so that no retry hides an error of the first endpoint
		if err := tr.applyAt(tr.machines[client], &objects, api.ApplyOptions{}); err != nil {
			tr.log.fail("the upstream is not applied: %v", err)
		}
		tr.pass(warmUp)
		tr.servers[0].become(serverFailing)
		tr.pass(15 * time.Second)
		tr.repeat(generator(1, "client"), 10*time.Millisecond, func(*rand.Rand) {
			if x := tr.send(v.request(client)); x.status != http.StatusOK {
				tr.broken("failover", x, "the other endpoint is healthy")
			}
		})
		tr.stop(tr.machines[checker])
		tr.pass(20 * time.Second)
		close(tr.done)
		tr.clients.Wait()
	})
}

// Three nodes check an endpoint, so the other nodes of the region depend on their reports.
func TestANodeThatIsCutOffChecksItsEndpointsItself(t *testing.T) {
	skipIfShort(t)
	t.Run("alone", func(t *testing.T) { checkHungEndpointInSplitRegion(t, 1, 10*time.Second) })
	t.Run("in a pair", func(t *testing.T) { checkHungEndpointInSplitRegion(t, 2, 14*time.Second) })
}

// checkHungEndpointInSplitRegion splits eight nodes into groups while an endpoint begins to hang.
func checkHungEndpointInSplitRegion(t *testing.T, groupSize int, detection time.Duration) {
	t.Helper()
	s := &shape{
		regions: []string{"eu"}, profile: "lan", largeMesh: 64,
		servers: []place{{0, "10.1.0.1"}, {0, "10.1.0.2"}},
		latency: [][]time.Duration{{time.Millisecond / 2}},
	}
	groups := map[string]int{} // by address, from 1
	for i := range 8 {
		s.nodes = append(s.nodes, place{0, fmt.Sprintf("10.0.0.%d", i+1)})
		groups[s.nodes[i].ip] = 1 + i/groupSize
	}
	withTraffic(t, 1, s, func(tr *traffic) {
		var objects routetable.Spec
		v := &service{name: "local", checked: true}
		tr.addService(&objects, v).Endpoints[1].Backup = true
		if err := tr.applyAt(tr.machines[0], &objects, api.ApplyOptions{}); err != nil {
			tr.log.fail("the upstream is not applied: %v", err)
		}
		tr.pass(warmUp)
		tr.servers[0].become(serverHung)
		tr.net.SetPaths(func(from, to string) meshtest.Path {
			return meshtest.Path{Blocked: groups[from] > 0 && groups[to] > 0 && groups[from] != groups[to]}
		})
		tr.pass(detection)
		for node := range s.nodes {
			tr.clients.Go(func() {
				if x := tr.send(v.request(node)); x.status != http.StatusOK || x.took() > longestDelay {
					tr.broken("failover", x, "the other endpoint is healthy")
				}
			})
		}
		tr.pass(time.Minute)
		close(tr.done)
		tr.clients.Wait()
	})
}
