package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
	"github.com/meshgw/meshgw/internal/text/prose"
)

// requestsHanging is the code of requests whose clients are still waiting for a response.
const requestsHanging = "requests_hanging"

// hangingRequests reports the requests that wait much longer than usual, for each service and each region of clients.
// As in the grid of the status page, they are a problem if they would be one by failing now.
func (r Survey) hangingRequests(routes []*routeShares) (findings, notes []api.Finding) {
	services := map[string][]*routeShares{}
	for _, route := range routes {
		service := cmp.Or(route.Upstream, " "+route.Name)
		services[service] = append(services[service], route)
	}
	for _, service := range slices.Sorted(maps.Keys(services)) {
		sums := map[string]trend.Route{}
		for _, route := range services[service] {
			for region, latest := range route.latest {
				latest.Merge(new(sums[region]))
				sums[region] = latest
			}
		}
		for _, region := range slices.Sorted(maps.Keys(sums)) {
			switch sum := sums[region]; {
			case sum.Hanging == 0:
			case sum.WithHanging().IsFailing():
				found := r.hangingFinding(services[service], region, sum.Hanging)
				found.Harms = true
				findings = append(findings, found)
			case len(notes) < maxRouteNotes:
				notes = append(notes, r.hangingFinding(services[service], region, sum.Hanging))
			}
		}
	}
	return findings, notes
}

// hangingFinding describes the hanging requests of one region's clients. routes are all routes of one service.
func (r Survey) hangingFinding(routes []*routeShares, region string, hanging uint64) api.Finding {
	found := api.Finding{
		Code:     requestsHanging,
		Upstream: routes[0].Upstream,
		Region:   region,
		Amount:   float64(hanging),
		Next:     showUpstream(routes[0].Upstream),
	}
	subject := found.Upstream
	if subject == "" {
		subject = "route " + routes[0].Name
		found.Next = showStatus
		found.Requests = api.RequestFilter{Route: routes[0].Name, Since: listedFor}.Query().Encode()
	}
	found.Nodes = r.nodesWhere(func(a NodeReport) bool {
		hangsHere := func(route *routeShares) bool { return slices.Contains(route.hangsAt, a.Node) }
		return a.Region == region && slices.ContainsFunc(routes, hangsHere)
	})
	found.Subject = subject + " hangs" + r.inRegions([]string{region})
	found.What = fmt.Sprintf("%s: %s %s waiting much longer than usual for a response",
		found.Subject, prose.Count(int(hanging), "request"), verb(int(hanging), "is", "are"))
	return found
}
