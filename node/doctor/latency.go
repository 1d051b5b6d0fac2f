package doctor

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
)

// slowUpstreams reports sharp rises of latency, in one finding for each upstream. It is a note if another finding explains it.
func (r Survey) slowUpstreams(routes []*routeShares) (findings, notes []api.Finding) {
	var causes []string
	slowed := map[string][]*routeShares{}
	for _, route := range routes {
		if _, isSlow := route.Slowed(); !isSlow {
			continue
		}
		cause := cmp.Or(route.Upstream, " "+route.Name)
		if slowed[cause] == nil {
			causes = append(causes, cause)
		}
		slowed[cause] = append(slowed[cause], route)
	}
	for _, cause := range causes {
		found := r.slowFinding(slowed[cause])
		if r.isHanging(cause) || slices.ContainsFunc(slowed[cause], hasOtherFinding) {
			notes = append(notes, found)
		} else {
			findings = append(findings, found)
		}
	}
	return findings, notes
}

// hasOtherFinding reports whether a slow route is reported for a change, or for its failures, such as timeouts.
func hasOtherFinding(route *routeShares) bool {
	_, isFailing := route.Failing()
	return route.isBlamed(trend.Slow) || (isFailing && commonestFailure(route).Error == "upstream_timeout")
}

// isHanging reports whether hangingEndpoints has a finding about an upstream.
func (r Survey) isHanging(upstream string) bool {
	return slices.ContainsFunc(r.Answers, func(a NodeReport) bool {
		return slices.ContainsFunc(a.Unfinished.Unanswered, func(u NoAnswer) bool { return u.Upstream == upstream })
	})
}

func (r Survey) slowFinding(routes []*routeShares) api.Finding {
	var now, usual trend.Tally
	filter := api.RequestFilter{Upstream: routes[0].Upstream, SlowerThan: routes[0].SlowFrom, Since: listedFor}
	for _, route := range routes {
		window, _ := route.Slowed()
		now.Add(window)
		usual.Add(route.UsualWaits)
		filter.SlowerThan = min(filter.SlowerThan, route.SlowFrom)
	}
	subject := "upstream " + filter.Upstream
	if filter.Upstream == "" {
		filter.Route = routes[0].Name
		subject = "route " + filter.Route
	}
	what := fmt.Sprintf("%s has become slow%s: %s of the %ss%s wait longer than %v, instead of the usual %s",
		subject, r.inRegions(slowRegions(routes)), percent(now.Share(trend.Slow)), unit(routes[0].TCP),
		onRoutes(namesOf(routes)), filter.SlowerThan, percent(usual.Share(trend.Slow)))
	return api.Finding{
		Code:     "upstream_slow",
		What:     what,
		Subject:  subject + " has become slow",
		Upstream: filter.Upstream,
		Routes:   namesOf(routes),
		Amount:   now.Share(trend.Slow),
		Nodes:    nodesOf(routes, trend.Slow),
		Next:     listRequests(filter),
		Requests: filter.Query().Encode(),
	}
}
