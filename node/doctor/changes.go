package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
	"github.com/meshgw/meshgw/internal/text/prose"
)

// harmfulChanges reports each change with which the trouble of some routes began. A change whose purpose is to reject
// requests gets a note.
func (r Survey) harmfulChanges(routes []*routeShares) (findings, notes []api.Finding) {
	type change struct {
		version    string
		isIntended bool
	}
	var changes []change
	harmed := map[change][]*routeShares{}
	for _, route := range routes {
		if route.harm.Effect == nil {
			continue
		}
		key := change{route.harm.Version, route.harm.IsIntended()}
		if harmed[key] == nil {
			changes = append(changes, key)
		}
		harmed[key] = append(harmed[key], route)
	}
	for _, key := range changes {
		if key.isIntended {
			notes = append(notes, r.harmFinding(harmed[key]))
		} else {
			findings = append(findings, r.harmFinding(harmed[key]))
		}
	}
	return findings, notes
}

// harmFinding describes what one change has done to the route with the most harmed requests, and names the other routes.
func (r Survey) harmFinding(routes []*routeShares) api.Finding {
	slices.SortStableFunc(routes, func(a, b *routeShares) int { return cmp.Compare(b.harm.Requests, a.harm.Requests) })
	worst := routes[0]
	h := worst.harm
	filter := api.RequestFilter{Route: worst.Name, Since: listedFor}
	nodes := nodesOf(routes, h.Kind)
	var fate string
	switch {
	case h.Unrouted && h.Denied:
		fate = "have been denied by the access rules"
		filter = api.RequestFilter{Error: "denied", Since: listedFor}
		nodes = nodesOf(routes, trend.All)
	case h.Unrouted && h.MovedTo != "":
		fate = "have gone to route " + h.MovedTo + ", which rejects them"
		filter = api.RequestFilter{Route: h.MovedTo, Status: "4xx", Since: listedFor}
		nodes = nodesOf(routes, trend.All)
	case h.Unrouted:
		fate = "have matched no route"
		filter = api.RequestFilter{Error: "no_route", Since: listedFor}
		nodes = nodesOf(routes, trend.All)
	case h.Kind == trend.Rejected:
		fate = "have been rejected"
		filter.Status = "4xx"
	case h.Kind == trend.Slow:
		fate = "have waited longer than " + worst.SlowFrom.String()
		filter.SlowerThan = worst.SlowFrom
	default:
		fate = "have failed"
		filter.Status = "failed"
	}
	requests := prose.Count(int(h.Requests), unit(worst.TCP))
	what := fmt.Sprintf("since version %s, %s ago, %s on route %s %s (%s)",
		h.Version, h.Age.Round(time.Second), requests, worst.Name, fate, percent(h.Share))
	switch {
	case h.Unrouted && h.Deletes:
		what += ": the change has deleted the route"
	case h.Unrouted && h.Path != "":
		what += ", such as " + h.Path
	case h.Cause != "" && !h.Unrouted:
		what += ": " + h.Cause
	}
	next := undoChange(h.Version)
	switch {
	case h.BlocksFewClients():
		what += ", after a change of a deny list; most clients are still admitted"
		next = listRequests(filter) // an undo would admit the blocked clients again
	case h.IsIntended() && !h.Unrouted:
		what += ", after a change of tenants or their keys"
		next = listRequests(filter) // an undo would bring revoked keys back
	}
	if len(routes) > 1 {
		what += "; there is trouble" + onRoutes(namesOf(routes[1:])) + " too"
	}
	return api.Finding{
		Code:     api.FindingHarmfulChange,
		What:     what,
		Nodes:    nodes,
		Change:   h.Version,
		Routes:   namesOf(routes),
		Amount:   float64(h.Requests),
		Since:    r.Now.Add(-h.Age),
		Next:     next,
		Requests: filter.Query().Encode(),
	}
}

// isBrokenByChange reports whether a finding about an upstream only shows the effect of a change that has its own
// finding. The route must have worked before, because a new route does not break its upstream.
func isBrokenByChange(f api.Finding, routes []*routeShares) bool {
	return slices.ContainsFunc(routes, func(route *routeShares) bool {
		hasWorked := route.isBlamed(trend.Failed) && route.harm.Before[trend.All] > 0
		return hasWorked && f.Requests == failuresOf(commonestFailure(route).Upstream)
	})
}
