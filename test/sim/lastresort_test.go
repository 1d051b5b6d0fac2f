package sim

import (
	"maps"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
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
		sendFor(tr, 5*time.Second, nodes, func(*exchange) {})
		expectSuccess(tr) // at three times the rate that the node has had so far
	})
}

func TestRequestsLeaveARegionThatAnswersWithErrorsForAHealthyRegion(t *testing.T) {
	withTwoServingRegions(t, func(tr *traffic, euFails, _ *atomic.Bool) {
		euFails.Store(true)
		sendFor(tr, 5*time.Second, []int{distantClient}, func(*exchange) {})
		sendFor(tr, 10*time.Second, []int{distantClient}, func(x *exchange) {
			if x.status != http.StatusOK {
				tr.broken("failover", x, "us is healthy and has capacity")
			}
		})
	})
}

func TestTheClientsOfARegionUseItsRecoveredEndpointWhileTheOtherRegionStillFails(t *testing.T) {
	withTwoServingRegions(t, func(tr *traffic, euFails, usFails *atomic.Bool) {
		nodes := []int{distantClient, distantWriter, distantNeighbour}
		euFails.Store(true)
		usFails.Store(true)
		sendFor(tr, 5*time.Second, nodes, func(*exchange) {})
		usFails.Store(false)
		sendFor(tr, 8*time.Second, nodes, func(*exchange) {})
		sendFor(tr, 5*time.Second, nodes, func(x *exchange) {
			if x.status != http.StatusOK {
				tr.broken("failover", x, "the endpoint in us has recovered")
			}
		})
	})
}

// withTwoServingRegions runs a test with one node in each of the regions ap, eu and us. The upstream has an endpoint in eu,
// which it prefers, and one in us. The flags make these endpoints answer with errors.
func withTwoServingRegions(t *testing.T, test func(tr *traffic, euFails, usFails *atomic.Bool)) {
	t.Helper()
	const near, far = time.Millisecond / 2, 40 * time.Millisecond
	mesh := &shape{
		regions: []string{"ap", "eu", "us"}, profile: "wan", largeMesh: 64,
		nodes:   []place{distantClient: {0, "10.0.0.1"}, distantWriter: {1, "10.0.0.2"}, distantNeighbour: {2, "10.0.0.3"}},
		latency: [][]time.Duration{{near, far, far}, {far, near, far}, {far, far, near}},
	}
	withTraffic(t, 1, mesh, func(tr *traffic) {
		defer close(tr.done)
		var euFails, usFails atomic.Bool
		endpoints := []routetable.Endpoint{addFailingService(tr, "eu", leasedIP, &euFails), addFailingService(tr, "us", "10.2.0.8", &usFails)}
		objects := routetable.Spec{
			Upstreams: []routetable.Upstream{{Name: "first", Endpoints: endpoints, Failover: &routetable.Failover{Regions: []string{"eu", "us"}}}},
			Routes:    []routetable.Route{{Name: "first", Upstream: "first", Match: []routetable.Match{{Path: "/first"}}}},
		}
		if err := tr.applyAt(tr.machines[distantWriter], &objects, api.ApplyOptions{}); err != nil {
			tr.log.fail("the upstream is not applied: %v", err)
		}
		tr.pass(3 * warmUp)
		test(tr, &euFails, &usFails)
	})
}

// addFailingService starts a service that answers with 503 while isFailing is set, and returns its endpoint.
func addFailingService(tr *traffic, region, ip string, isFailing *atomic.Bool) routetable.Endpoint {
	tr.addReliableService(new(routetable.Spec), "first", ip)(func(w http.ResponseWriter, _ *http.Request) {
		if isFailing.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	return routetable.Endpoint{URL: "http://" + ip + ":80", Region: region}
}

// sendFor sends requests to the nodes in turn, and passes each result to check.
func sendFor(tr *traffic, duration time.Duration, nodes []int, check func(*exchange)) {
	for end := time.Now().Add(duration); time.Now().Before(end) && !tr.failed(); tr.pass(50 * time.Millisecond) {
		for _, node := range nodes {
			check(tr.send(request{node: node, path: "/first"}))
		}
	}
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
			endpoints = append(endpoints, addFailingService(tr, region, ips[region], &isFailing))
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
