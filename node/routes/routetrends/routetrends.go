// Package routetrends reports how the routes of this node are doing, for the doctor and the status. It joins the counts
// of package trend with the history of the route table (changes.go) and with the records of requests (records.go).
package routetrends

import (
	"cmp"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// The bounds of a report. The routes with the most trouble are kept.
const (
	maxRoutes    = 1000
	maxFailures  = 50
	maxExplained = 20 // the routes whose records are searched for the cause
)

// Reporter reports the routes of one table.
type Reporter struct {
	Traffic     *telemetry.Traffic
	Requests    *telemetry.Ring
	Table       *routetable.Table
	Store       *replica.Store
	ServedSince func(version uint64) time.Time // zero if the node does not know
}

// Facts returns the trends of the routes, which are never nil, and the recent failures.
func (r Reporter) Facts(now time.Time) ([]trend.Route, []doctor.Failure) {
	changes := r.recentChanges(now)
	routes := r.trends(now, changes)
	routes = routes[:min(len(routes), maxRoutes)]
	explained := 0
	for i := range routes {
		if r.explain(&routes[i], changes, explained < maxExplained) {
			explained++
		}
	}
	return routes, recentFailures(r.Requests, now, routes)
}

// Blame returns the change that harms the most requests of this node, or nil if no change does harm by mistake.
func (r Reporter) Blame(now time.Time) *api.Blame {
	changes := r.recentChanges(now)
	if len(changes) == 0 {
		return nil
	}
	var worst *api.Blame
	explained := 0
	routes := r.trends(now, changes)
	for _, route := range routes {
		if _, isHarmed := route.Harm(); !isHarmed || explained == maxExplained {
			continue
		}
		explained++
		r.explain(&route, changes, true)
		h, isHarmed := route.Harm()
		if !isHarmed || h.IsIntended() || route.SharesTrouble(h, routes) {
			continue
		}
		if worst == nil || int(h.Requests) > worst.Failed {
			worst = blameOf(route.Name, h)
		}
	}
	return worst
}

func blameOf(route string, h trend.Harm) *api.Blame {
	b := &api.Blame{
		Version: h.Version,
		Since:   h.Since,
		Route:   route,
		Path:    h.Path,
		Failed:  int(h.Requests),
		Cause:   h.Cause,
		Undo:    "meshgw routes undo " + h.Version,
	}
	switch {
	case h.Unrouted && h.MovedTo != "":
		b.Cause = "route " + h.MovedTo + " gets and rejects them"
	case h.Unrouted && !h.Denied:
		b.Route = ""
	case h.Kind == trend.Slow:
		b.Cause = "the upstream has become slow"
	}
	return b
}

// trends returns the routes with a high share of trouble first, and the busiest routes next.
func (r Reporter) trends(now time.Time, changes []*change) []trend.Route {
	routes := r.Traffic.Trends(now, func(route string) []trend.Change {
		return changesOf(route, r.Table, changes)
	})
	for i := range routes {
		if rule := r.Table.CompiledRoute(routes[i].Name); rule != nil {
			routes[i].TCP = rule.TCP
			if len(rule.Targets) == 1 {
				routes[i].Upstream = rule.Targets[0].Upstream.Name
			}
		}
	}
	trouble := func(route *trend.Route) float64 { return max(route.Trouble(), trend.MinShare) }
	slices.SortFunc(routes, func(a, b trend.Route) int {
		return cmp.Or(
			cmp.Compare(trouble(&b), trouble(&a)),
			cmp.Compare(b.Period[trend.All], a.Period[trend.All]),
			cmp.Compare(a.Name, b.Name),
		)
	})
	return append([]trend.Route{}, routes...)
}
