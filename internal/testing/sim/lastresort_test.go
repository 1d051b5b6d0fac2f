package sim

import (
	"maps"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

func TestOtherRegionsUseTheOnlyEndpointAsSoonAsItsErrorsEnd(t *testing.T) {
	afterErrors(t, map[string]string{"eu": leasedIP}, []int{distantClient}, expectSuccessAfterAPause)
}

func TestRequestsSucceedAsSoonAsTheErrorsOfAllRegionsEnd(t *testing.T) {
	afterErrors(t, map[string]string{"eu": leasedIP, "ap": "10.2.0.8"}, []int{distantClient}, expectSuccessAfterAPause)
}

func TestRegionsThatForwardToEachOtherOfferMoreCapacityWhenTheirErrorsEnd(t *testing.T) {
	nodes := []int{distantClient, distantWriter, distantNeighbour}
	afterErrors(t, map[string]string{"eu": leasedIP, "ap": "10.2.0.8"}, nodes, func(tr *traffic) {
		for end := time.Now().Add(5 * time.Second); time.Now().Before(end); tr.pass(50 * time.Millisecond) {
			for _, node := range nodes {
				tr.send(request{node: node, path: "/first"})
			}
		}
		expectSuccess(tr) // at three times the rate that the node has had so far
	})
}

// afterErrors lets the endpoints, given by region, answer the requests of some nodes with errors. That opens their breakers
// for 30 s. It calls check when the errors have ended.
func afterErrors(t *testing.T, ips map[string]string, nodes []int, check func(*traffic)) {
	t.Helper()
	withTraffic(t, 1, distantRegions(64), func(tr *traffic) {
		defer close(tr.done)
		var isFailing atomic.Bool
		var endpoints []routetable.Endpoint
		for _, region := range slices.Sorted(maps.Keys(ips)) {
			tr.addReliableService(new(routetable.Spec), "first", ips[region])(func(w http.ResponseWriter, _ *http.Request) {
				if isFailing.Load() {
					w.WriteHeader(http.StatusServiceUnavailable)
				}
			})
			endpoints = append(endpoints, routetable.Endpoint{URL: "http://" + ips[region] + ":80", Region: region})
		}
		tr.applyUpstream(endpoints...)
		tr.pass(3 * warmUp)

		isFailing.Store(true)
		for i := range 50 {
			tr.send(request{node: nodes[i%len(nodes)], path: "/first"})
		}
		isFailing.Store(false)
		check(tr)
	})
}

func expectSuccessAfterAPause(tr *traffic) {
	tr.pass(15 * time.Second) // without requests, whose rate would count as capacity
	expectSuccess(tr)
}

func expectSuccess(tr *traffic) {
	for range 20 {
		if x := tr.send(request{node: distantClient, path: "/first"}); x.status != http.StatusOK {
			tr.broken("failover", x, "all endpoints have recovered")
		}
	}
}
