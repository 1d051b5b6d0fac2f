package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/meshgw/meshgw/internal/telemetry/trend"
)

// routeShares has the recent requests of one route on all nodes.
type routeShares struct {
	trend.Route
	nodes    map[trend.Kind][]string // the nodes that have had such requests
	failures []Failure               // the records of all nodes, by the clock of the node that collects
	harm     trend.Harm              // its Effect is nil unless the route's trouble began with a change

	failedIn map[string]uint64      // the failed requests by the region in which they have failed
	byRegion map[string]trend.Tally // the last minute, by the region of the node
	latest   map[string]trend.Route // only Latest and Hanging, by the region of the node
	hangsAt  []string               // the nodes at which requests hang
}

// latestSeconds is the mean length of trend.Route.Latest, which includes the slot that is being filled.
const latestSeconds = 11

// Failing is like trend.Route.Failing, but also finds what the grid of the status page shows in red: failures that have
// only just begun, and those of a small region's clients.
func (s *routeShares) Failing() (window trend.Tally, isProblem bool) {
	window, isProblem = s.Route.Failing()
	if now := s.failingNow(); !isProblem && now.IsFailing() {
		return now, true
	}
	return window, isProblem
}

// FailureRate is like trend.Route.FailureRate, but agrees with the grid of the status page if the latest requests
// clearly fail, or clearly succeed.
func (s *routeShares) FailureRate() float64 {
	rate := s.Route.FailureRate()
	if now := s.failingNow(); now.IsFailing() {
		return cmp.Or(rate, float64(now[trend.Failed])/latestSeconds)
	}
	worst, _ := s.Failing()
	expectedFailures := float64(s.Latest[trend.All]) * worst.Share(trend.Failed)
	if s.Latest[trend.Failed] == 0 && expectedFailures >= 2*trend.MinRequests {
		return 0
	}
	return rate
}

// failingNow returns the latest requests of the regions in which a high share of them has failed, as in the
// grid. A route that always fails a few percent reaches that share by chance in ten seconds, so its failures must also
// be three standard deviations above twice its usual share, or above trend.MinShare if that is lower.
func (s *routeShares) failingNow() (sum trend.Tally) {
	var before trend.Tally // the four minutes before the last minute
	for kind := range before {
		before[kind] = s.Period[kind] - min(s.Period[kind], s.Minute[kind])
	}
	toleratedShare := min(trend.MinShare, 2*before.Share(trend.Failed))
	for _, region := range s.latest {
		tolerated := toleratedShare * float64(region.Latest[trend.All])
		if region.Latest.IsFailing() && float64(region.Latest[trend.Failed]) >= tolerated+3*math.Sqrt(tolerated) {
			sum.Add(region.Latest)
		}
	}
	return sum
}

// collectShares adds up the requests of all nodes. The routes are ordered by name.
func (r Survey) collectShares() []*routeShares {
	routes := map[string]*routeShares{}
	for _, a := range r.Answers {
		for i := range a.Trends {
			t := &a.Trends[i]
			if routes[t.Name] == nil {
				routes[t.Name] = &routeShares{
					nodes:    map[trend.Kind][]string{},
					failedIn: map[string]uint64{},
					byRegion: map[string]trend.Tally{},
					latest:   map[string]trend.Route{},
				}
			}
			routes[t.Name].add(a.Node, a.Region, t)
		}
	}
	for _, a := range r.Answers {
		for _, f := range a.Errors {
			if route := routes[f.Route]; route != nil && !f.OnTrial {
				route.failures = append(route.failures, r.byOwnClock(a, f))
			}
		}
	}
	all := slices.SortedFunc(maps.Values(routes), func(a, b *routeShares) int { return cmp.Compare(a.Name, b.Name) })
	for _, route := range all {
		route.harm, _ = route.Harm()
	}
	dropLateBlames(all)
	dropSharedBlames(all)
	return all
}

// dropSharedBlames clears the blame of a change if routes that it has not touched have the same trouble.
func dropSharedBlames(routes []*routeShares) {
	trends := make([]trend.Route, len(routes))
	for i, route := range routes {
		trends[i] = route.Route
	}
	for _, route := range routes {
		if route.harm.Effect != nil && route.SharesTrouble(route.harm, trends) {
			route.harm = trend.Harm{}
		}
	}
}

// dropLateBlames clears the blame of each change whose routes still worked just after it, or just after a later change.
func dropLateBlames(routes []*routeShares) {
	harms := map[string][]trend.Harm{} // by version
	for _, route := range routes {
		for _, e := range route.changesSinceFailing() {
			harms[e.Version] = append(harms[e.Version], trend.Harm{Effect: &e, Share: route.harm.Share})
		}
	}
	isLate := map[string]bool{}
	for version, all := range harms {
		isLate[version] = trend.FailedLater(all)
	}
	for _, route := range routes {
		if slices.ContainsFunc(route.changesSinceFailing(), func(e trend.Effect) bool { return isLate[e.Version] }) {
			route.harm = trend.Harm{}
		}
	}
}

// changesSinceFailing returns the change that is blamed for the route's failures, and the later changes of the route.
func (s *routeShares) changesSinceFailing() []trend.Effect {
	if !s.isBlamed(trend.Failed) {
		return nil
	}
	blamed := slices.IndexFunc(s.Changes, func(e trend.Effect) bool { return e.Version == s.harm.Version })
	return s.Changes[:blamed+1]
}

func (s *routeShares) add(node, region string, t *trend.Route) {
	s.Merge(t)
	if window, _ := t.Failing(); window.Share(trend.Failed) >= trend.MinShare {
		s.failedIn[cmp.Or(t.Outage.Region, region)] += window[trend.Failed]
	} else if t.Latest.Share(trend.Failed) >= trend.MinShare {
		s.failedIn[cmp.Or(t.Outage.Region, region)] += t.Latest[trend.Failed]
	}
	latest := s.latest[region]
	latest.Merge(&trend.Route{Latest: t.Latest, Hanging: t.Hanging})
	s.latest[region] = latest
	if t.Hanging > 0 {
		s.hangsAt = append(s.hangsAt, node)
	}
	minute := s.byRegion[region]
	minute.Add(t.Minute)
	s.byRegion[region] = minute
	for kind, n := range t.Period {
		if n > 0 {
			s.nodes[trend.Kind(kind)] = append(s.nodes[trend.Kind(kind)], node)
		}
	}
}

// isBlamed reports whether a finding about a change explains the route's requests of a kind.
func (s *routeShares) isBlamed(kind trend.Kind) bool {
	return s.harm.Effect != nil && s.harm.Kind == kind
}

// byOwnClock converts the time of a node's failure to the clock of r.Node.
func (r Survey) byOwnClock(a NodeReport, f Failure) Failure {
	f.Last = r.Now.Add(-max(0, a.Clock.Sub(f.Last)))
	return f
}

// maxRouteNotes is the number of notes of one kind about routes. A large mesh always has many routes with a few errors.
const maxRouteNotes = 3

// onRoutes names routes at the end of a text. It is empty for requests that match no route.
func onRoutes(names []string) string {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "" })
	if len(names) == 0 {
		return ""
	}
	return " on " + verb(len(names), "route ", "routes ") + joinSome(names)
}

// nodesOf returns the nodes at which the routes have had requests of a kind.
func nodesOf(routes []*routeShares, kind trend.Kind) (nodes []string) {
	for _, route := range routes {
		nodes = append(nodes, route.nodes[kind]...)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

func namesOf(routes []*routeShares) (names []string) {
	for _, route := range routes {
		names = append(names, route.Name)
	}
	return names
}

func percent(share float64) string {
	switch {
	case share > 0 && share < 0.001:
		return fmt.Sprintf("%.3f %%", 100*share)
	case share > 0 && share < 0.1:
		return fmt.Sprintf("%.1f %%", 100*share)
	}
	return fmt.Sprintf("%.0f %%", 100*share)
}

// listedFor is how far back the lists of requests go to which findings refer.
const listedFor = 10 * time.Minute
