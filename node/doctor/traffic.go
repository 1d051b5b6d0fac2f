package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
	"github.com/meshgw/meshgw/internal/text/prose"
)

const (
	// minBusy is how long a route must have had requests before its traffic is compared. That takes about a minute.
	minBusy       = 50 * time.Second
	maxBusy       = 5 * time.Minute // the largest value of Traffic.Busy
	windowSeconds = 4               // seconds that a rate covers; see telemetry.History
	sigmas        = 6               // standard deviations that are not explained by chance
)

// routeVolume has the requests of one route on all nodes: those of the last window, and the
// usual number in a window. usualBusy leaves out the time without requests, so that
// the first use of a route is no jump.
type routeVolume struct {
	now, usual, usualBusy float64
	hasHistory, isTCP     bool
}

// traffic reports sharp rises of latency. Changes of volume and of the share of rejected requests are notes, because
// clients cause them.
func (r Survey) traffic(shares []*routeShares) api.Check {
	c := api.Check{Name: api.CheckTraffic}
	c.Findings, c.Notes = r.slowUpstreams(shares)
	volumes, judged := r.unusualVolumes()
	c.Notes = slices.Concat(c.Notes, moreRejections(shares), volumes)
	switch {
	case len(c.Findings)+len(c.Notes) > 0:
		c.Summary = "some routes have unusual traffic"
	case judged == 0:
		c.Summary = "not enough history yet: a route needs about a minute of requests"
	default:
		c.Summary = prose.Count(judged, "route") + " with the usual traffic"
	}
	return c
}

// moreRejections describes the routes that reject far more requests than before, unless a change is the cause.
func moreRejections(routes []*routeShares) (all []api.Finding) {
	routes = slices.SortedStableFunc(slices.Values(routes), func(a, b *routeShares) int {
		return cmp.Compare(b.Minute[trend.Rejected], a.Minute[trend.Rejected])
	})
	for _, route := range routes {
		usual, hasRisen := route.RejectsMore()
		if !hasRisen || route.Name == "" || route.isBlamed(trend.Rejected) {
			continue
		}
		filter := api.RequestFilter{Route: route.Name, Status: "4xx", Since: listedFor}
		what := fmt.Sprintf(
			"route %s: %s of the %ss are rejected instead of the usual %s",
			route.Name,
			percent(route.Minute.Share(trend.Rejected)),
			unit(route.TCP),
			percent(usual.Share(trend.Rejected)),
		)
		all = append(all,
			api.Finding{
				Code:     "more_rejections",
				What:     what,
				Nodes:    route.nodes[trend.Rejected],
				Next:     listRequests(filter),
				Requests: filter.Query().Encode(),
			})
	}
	return all[:min(len(all), maxRouteNotes)]
}

// unusualVolumes describes the routes with far more or fewer requests than usual. It also returns how many routes have
// enough history for that.
func (r Survey) unusualVolumes() (all []api.Finding, judged int) {
	routes := map[string]routeVolume{}
	nodes := map[string][]string{}
	for _, a := range r.Answers {
		for _, t := range a.Traffic {
			p := routes[t.Route]
			p.now += windowSeconds * t.Rate
			p.usual += windowSeconds * t.UsualRate
			p.usualBusy += windowSeconds * t.UsualRate / busyShare(t)
			p.hasHistory = p.hasHistory || (t.UsualRate > 0 && t.Busy >= minBusy)
			p.isTCP = p.isTCP || t.TCP
			routes[t.Route] = p
			nodes[t.Route] = append(nodes[t.Route], a.Node)
		}
	}
	for _, route := range slices.Sorted(maps.Keys(routes)) {
		if !routes[route].hasHistory {
			continue
		}
		judged++
		if what := routes[route].anomaly(); what != "" {
			all = append(
				all,
				api.Finding{
					Code:  "unusual_volume",
					What:  "route " + cmp.Or(route, "(none)") + ": " + what,
					Nodes: nodes[route],
					Next:  showTop,
				},
			)
		}
	}
	return all, judged
}

// anomaly describes the difference to the baseline. It is empty if chance explains the difference.
func (p routeVolume) anomaly() string {
	spread := func(usual float64) float64 { return sigmas * math.Sqrt(usual+1) }
	switch {
	case p.now > 2*p.usualBusy && p.now-p.usualBusy > spread(p.usualBusy)+10:
		return fmt.Sprintf("%.1f %ss/s, %.1f times the usual %.1f", p.now/windowSeconds, unit(p.isTCP),
			p.now/max(p.usualBusy, 1), p.usualBusy/windowSeconds)
	case p.now < p.usual/2 && p.usual-p.now > spread(p.usual):
		return fmt.Sprintf("%.1f %ss/s instead of the usual %.1f",
			p.now/windowSeconds, unit(p.isTCP), p.usual/windowSeconds)
	}
	return ""
}

// busyShare returns the share of the baseline that had requests; 1 if it has none.
func busyShare(t Traffic) float64 {
	if t.Busy == 0 || t.Age == 0 {
		return 1
	}
	// The age is weighted in the same way as the slots of Busy.
	counted := float64(maxBusy) * (1 - math.Exp(-float64(t.Age)/float64(maxBusy)))
	return min(1, float64(t.Busy)/counted)
}
