package traffic

import (
	"cmp"
	"maps"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry"
)

// briefCount has the requests and errors of a route, without the latencies that make a telemetry.Count large.
type briefCount struct {
	Requests uint64 `json:"n"`
	Errors   uint64 `json:"e,omitzero"`
}

// briefPerFull is the number of brief counts that a node may send for each full count. A node of a mesh of
// 100 nodes can then report 330 routes.
const briefPerFull = 10

// briefCounts returns up to limit of the busiest routes that are not in kept.
func briefCounts(routes, kept map[string]telemetry.Count, limit int) map[string]briefCount {
	names := slices.SortedFunc(maps.Keys(routes), func(a, b string) int {
		return cmp.Or(cmp.Compare(routes[b].Requests, routes[a].Requests), cmp.Compare(a, b))
	})
	brief := map[string]briefCount{}
	for _, name := range names {
		if _, isKept := kept[name]; !isKept && len(brief) < limit {
			brief[name] = briefCount{Requests: routes[name].Requests, Errors: routes[name].Errors}
		}
	}
	return brief
}

// regionCounts are the request counts of the nodes of one region.
type regionCounts struct {
	sum     telemetry.Count
	to      map[string]uint64 // requests sent to other regions
	routes  map[string]briefCount
	hanging map[string]uint64 // by route
}

func newRegionCounts() *regionCounts {
	return &regionCounts{to: map[string]uint64{}, routes: map[string]briefCount{}, hanging: map[string]uint64{}}
}

// add adds the counts of a node, whose total is sum.
func (r *regionCounts) add(sum telemetry.Count, node *nodeCounts) {
	r.sum.Merge(sum)
	for region, n := range node.Elsewhere {
		r.to[region] += n
	}
	for route, c := range node.Routes {
		r.addRoute(route, c.Requests, c.Errors)
	}
	for route, n := range node.Hanging {
		r.hanging[route] += n
		r.addRoute(route, 0, 0) // it may have no request that has ended
	}
	for route, c := range node.Brief {
		r.addRoute(route, c.Requests, c.Errors)
	}
}

func (r *regionCounts) addRoute(route string, requests, errors uint64) {
	c := r.routes[route]
	c.Requests += requests
	c.Errors += errors
	r.routes[route] = c
}

func (r *regionCounts) rates(name string) api.RegionTraffic {
	region := api.RegionTraffic{Region: name, TrafficRates: ratesOf(r.sum), To: []api.RegionFlow{}}
	if !isMeasured(r.sum) && len(r.hanging) == 0 {
		return region
	}
	rate := func(n uint64) float64 { return float64(n) / max(r.sum.Seconds, telemetry.SlotLength.Seconds()) }
	for _, to := range slices.Sorted(maps.Keys(r.to)) {
		region.To = append(region.To, api.RegionFlow{Region: to, RPS: rate(r.to[to])})
	}
	for _, route := range slices.Sorted(maps.Keys(r.routes)) {
		c := r.routes[route]
		rates := api.RouteErrors{
			Route:   route,
			RPS:     rate(c.Requests),
			Errors:  rate(c.Errors),
			Hanging: int(r.hanging[route]),
		}
		region.Routes = append(region.Routes, rates)
	}
	return region
}

func byRegion(regions map[string]*regionCounts) []api.RegionTraffic {
	all := []api.RegionTraffic{}
	for _, name := range slices.Sorted(maps.Keys(regions)) {
		all = append(all, regions[name].rates(name))
	}
	return all
}
