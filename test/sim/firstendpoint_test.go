package sim

import (
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// The nodes of the mesh that distantRegions returns.
const (
	distantClient = iota // the only node of its region
	distantWriter
	distantNeighbour // in the region of the writer
)

// firstUse is how long the endpoints of one region may take to get the requests of another. It is less than the interval
// between two load reports.
const firstUse = 600 * time.Millisecond

func distantRegions(largeMesh int) *shape {
	const near, far = time.Millisecond / 2, 78 * time.Millisecond
	return &shape{
		regions: []string{"ap", "eu"}, profile: "wan", largeMesh: largeMesh,
		nodes:   []place{distantClient: {0, "10.0.0.1"}, distantWriter: {1, "10.0.0.2"}, distantNeighbour: {1, "10.0.0.3"}},
		latency: [][]time.Duration{{near, far}, {far, near}},
	}
}

// applyUpstream creates or replaces the upstream for the path /first.
func (tr *traffic) applyUpstream(endpoints ...routetable.Endpoint) {
	objects := routetable.Spec{
		Upstreams: []routetable.Upstream{{Name: "first", Endpoints: endpoints}},
		Routes:    []routetable.Route{{Name: "first", Upstream: "first", Match: []routetable.Match{{Path: "/first"}}}},
	}
	if err := tr.applyAt(tr.machines[distantWriter], &objects, api.ApplyOptions{}); err != nil {
		tr.log.fail("the upstream is not applied: %v", err)
	}
}

func (tr *traffic) writeSet(nodeOnly bool) {
	set := api.EndpointSetRequest{Name: "first", Addresses: []string{leasedIP + ":80"}, Lifetime: "1m", NodeOnly: nodeOnly}
	if _, err := tr.adminClient(distantWriter).PutEndpointSet(tr.t.Context(), set); err != nil {
		tr.log.fail("the set is not written: %v", err)
	}
}

func TestTheFirstEndpointOfARegionGetsRequestsBeforeTheNextLoadReport(t *testing.T) {
	skipIfShort(t)
	changes := []struct {
		name   string
		before routetable.Endpoint
		change func(*traffic)
	}{
		{"a set is written", routetable.Endpoint{URL: "set+http://first"}, func(tr *traffic) { tr.writeSet(false) }},
		{"a set with a region is written", routetable.Endpoint{URL: "set+http://first", Region: "eu"}, func(tr *traffic) { tr.writeSet(false) }},
		{"an edit moves the upstream", routetable.Endpoint{URL: "http://" + leasedIP + ":80", Region: "ap"}, func(tr *traffic) {
			tr.applyUpstream(routetable.Endpoint{URL: "http://" + leasedIP + ":80", Region: "eu"})
		}},
	}
	for _, c := range changes {
		for size, largeMesh := range map[string]int{"small": 64, "large": 2} {
			t.Run(c.name+" in a "+size+" mesh", func(t *testing.T) {
				withTraffic(t, 1, distantRegions(largeMesh), func(tr *traffic) {
					tr.addReliableService(new(routetable.Spec), "first", leasedIP)(func(http.ResponseWriter, *http.Request) {})
					tr.applyUpstream(c.before)
					tr.pass(3*warmUp + 400*time.Millisecond) // until just after a load report
					c.change(tr)
					tr.pass(firstUse)
					tr.repeat(generator(1, "client"), 20*time.Millisecond, func(*rand.Rand) {
						tr.clients.Go(func() {
							if x := tr.send(request{node: distantClient, path: "/first"}); x.status != http.StatusOK {
								tr.broken("failover", x, "another region has an endpoint")
							}
						})
					})
					tr.pass(warmUp)
					close(tr.done)
					tr.clients.Wait()
				})
			})
		}
	}
}

func TestANodeOnlySetHasTheCapacityOfItsNodeAlone(t *testing.T) {
	for size, largeMesh := range map[string]int{"small": 64, "large": 2} {
		t.Run("in a "+size+" mesh", func(t *testing.T) {
			withTraffic(t, 1, distantRegions(largeMesh), func(tr *traffic) {
				tr.applyUpstream(routetable.Endpoint{URL: "set+http://first"})
				tr.pass(3 * warmUp)
				tr.writeSet(true)
				tr.pass(firstUse)
				early := tr.capacityOf("eu")
				tr.pass(warmUp)
				one := tr.capacityOf("eu")
				tr.writeSet(false)
				tr.pass(warmUp)
				if both := tr.capacityOf("eu"); both == 0 || one != both/2 {
					tr.log.fail("the region offers %v requests/s with one node, and %v with both", one, both)
				}
				if size == "small" && early != one { // a sum has the offers of all nodes until they report again
					tr.log.fail("the region offers %v requests/s at first, and %v later", early, one)
				}
			})
		})
	}
}

// capacityOf returns the requests per second that the client's node expects a region to take.
func (tr *traffic) capacityOf(region string) (room float64) {
	for _, u := range tr.machines[distantClient].process.node.Status().Upstreams {
		for _, r := range u.Regions {
			if r.Region == region {
				room += r.Room
			}
		}
	}
	return room
}
