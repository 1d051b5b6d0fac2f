package proxy_test

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

func TestCellsAndRegionsAddNoAllocationToARequest(t *testing.T) {
	allocations := func(isPlaced bool) float64 {
		request := steadyWith(t, dataplane.Config{}, func(addr string) *routetable.Spec {
			key := fmt.Sprintf("%x", sha256.Sum256([]byte("key")))
			tenant := routetable.Tenant{Name: "acme", Plan: "pro", Identify: &routetable.Identify{APIKeySHA256: []string{key}}}
			route := routetable.Route{Name: "api", Upstream: "up", Plans: []string{"pro"}, Auth: []routetable.Auth{{APIKey: &routetable.APIKey{}}}}
			if isPlaced {
				tenant.Cell = "c99"
				tenant.Regions = &[]string{"uk", "eu"}
				route.CellUpstreams = map[string]string{}
				for i := range 100 {
					route.CellUpstreams[fmt.Sprint("c", i)] = "up"
				}
			}
			return &routetable.Spec{
				Upstreams: []routetable.Upstream{{Name: "up", Endpoints: []routetable.Endpoint{{URL: "http://" + addr, Region: "eu"}}}},
				Routes:    []routetable.Route{route},
				Tenants:   []routetable.Tenant{tenant},
			}
		}, "X-Api-Key: key\r\n")
		for range 200 {
			request()
		}
		return testing.AllocsPerRun(500, request)
	}
	if plain, placed := allocations(false), allocations(true); placed > plain && !raceEnabled {
		t.Errorf("got %v allocations per request, want at most the %v of a tenant without a cell", placed, plain)
	}
}
