package sim

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

func TestSettingsForNearbyEndpointsDoNotFailForwardedRequests(t *testing.T) {
	short := new(routetable.Duration(100 * time.Millisecond)) // less than a round trip
	for name, c := range map[string]struct {
		upstream routetable.Upstream
		pause    time.Duration // between requests
	}{
		"max_connections with a steady load": {routetable.Upstream{MaxConnections: 4}, 22 * time.Millisecond},
		"max_connections with a burst":       {routetable.Upstream{MaxConnections: 4, Timeouts: &routetable.Timeouts{Response: short}}, 0},
		"max_connections of one":             {routetable.Upstream{MaxConnections: 1}, 37 * time.Millisecond},
		"max_pending":                        {routetable.Upstream{MaxConnections: 4, MaxPending: new(0)}, 30 * time.Millisecond},
		"timeouts.connect":                   {routetable.Upstream{Timeouts: &routetable.Timeouts{Connect: short}}, 30 * time.Millisecond},
		"timeouts.response":                  {routetable.Upstream{Timeouts: &routetable.Timeouts{Response: short}}, 30 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			s := distantRegions(64)
			s.nodes = s.nodes[:distantNeighbour]
			withTraffic(t, 1, s, func(tr *traffic) {
				var open atomic.Int64
				tr.addReliableService(new(routetable.Spec), "far", leasedIP)(func(http.ResponseWriter, *http.Request) {
					if n := open.Add(1); c.upstream.MaxConnections > 0 && n > int64(c.upstream.MaxConnections) {
						tr.log.fail("the service has %d requests at once", n)
					}
					time.Sleep(10 * time.Millisecond)
					open.Add(-1)
				})
				u := c.upstream
				u.Name = "far"
				u.Endpoints = []routetable.Endpoint{{URL: "http://" + leasedIP + ":80", Region: "eu"}}
				objects := routetable.Spec{Upstreams: []routetable.Upstream{u}, Routes: []routetable.Route{{Name: "far", Upstream: "far"}}}
				if err := tr.applyAt(tr.machines[distantWriter], &objects, api.ApplyOptions{}); err != nil {
					tr.log.fail("the upstream is not applied: %v", err)
				}
				tr.pass(warmUp)
				for range 150 {
					tr.clients.Go(func() {
						if x := tr.send(request{node: distantClient, path: "/"}); x.status != http.StatusOK || x.took() > time.Second {
							tr.broken("failover", x, "the service has room")
						}
					})
					time.Sleep(c.pause)
				}
				tr.clients.Wait()
				close(tr.done)
			})
		})
	}
}
