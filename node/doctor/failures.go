package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
	"github.com/meshgw/meshgw/internal/text/prose"
)

// failures reports the routes with a high share of failed requests, in one finding for each cause. A few errors are
// notes. So are errors that another finding explains, and those of a table on trial, which is taken back if it does worse.
func (r Survey) failures(routes []*routeShares) api.Check {
	c := api.Check{Name: api.CheckErrors, Summary: r.errorSummary(routes)}
	upstreams := r.collectUpstreams()
	var few []api.Finding
	for _, g := range groupFailures(routes) {
		found := g.finding(r.Now)
		switch {
		case !g.isProblem:
			few = append(few, found)
		case r.explains(upstreams, g):
			c.Notes = append(c.Notes, found)
		default:
			c.Findings = append(c.Findings, found)
		}
	}
	c.Notes = slices.Concat(c.Notes, r.trialFailures(), few[:min(len(few), maxRouteNotes)])
	return c
}

// failureGroup has the routes whose requests fail for the same cause.
type failureGroup struct {
	endpoint  string // empty unless most failures are at one endpoint
	routes    []*routeShares
	isProblem bool
	requests  trend.Tally
	example   Failure // the commonest failure, with its latest request
}

// groupFailures groups the routes with failed requests by the endpoint that fails and its symptom, or else by their
// upstream, or else by the gateway's error. The group with the highest share comes first.
func groupFailures(routes []*routeShares) (all []*failureGroup) {
	endpoints := failingEndpoints(routes)
	byCause := map[string]*failureGroup{}
	for _, route := range routes {
		if route.Period[trend.Failed] == 0 {
			continue
		}
		f := commonestFailure(route)
		cause := cmp.Or(f.Upstream, " "+cmp.Or(f.Error, " "+route.Name))
		if endpoint := endpoints[f.Upstream]; endpoint != "" {
			// One address, such as an ingress, can have unrelated services behind it.
			cause = fmt.Sprint(endpoint, " ", symptomOf(cmp.Or(route.Outage.Status, f.Error)))
		}
		if byCause[cause] == nil {
			byCause[cause] = &failureGroup{endpoint: endpoints[f.Upstream]}
			all = append(all, byCause[cause])
		}
		byCause[cause].add(route)
	}
	for _, g := range all {
		g.example = commonestFailure(g.routes...)
	}
	slices.SortStableFunc(all, func(a, b *failureGroup) int {
		return cmp.Compare(b.requests.Share(trend.Failed), a.requests.Share(trend.Failed))
	})
	return all
}

// add adds a route. If any route has a problem, the group keeps only such routes.
func (g *failureGroup) add(route *routeShares) {
	window, isProblem := route.Failing()
	if isProblem && !g.isProblem {
		*g = failureGroup{endpoint: g.endpoint, isProblem: true}
	}
	if isProblem == g.isProblem {
		g.routes = append(g.routes, route)
		g.requests.Add(window)
	}
}

// failingEndpoints returns, for each upstream, the endpoint that has at least three quarters of its failures.
func failingEndpoints(routes []*routeShares) map[string]string {
	attempted := map[string]int{}
	atEndpoint := map[[2]string]int{}
	for _, route := range routes {
		for _, f := range route.failures {
			attempted[f.Upstream] += f.Attempted
			atEndpoint[[2]string{f.Upstream, f.Endpoint}] += f.AtEndpoint
		}
	}
	endpoints := map[string]string{}
	for key, n := range atEndpoint {
		if upstream := key[0]; n >= trend.MinRequests && 4*n >= 3*attempted[upstream] {
			endpoints[upstream] = key[1]
		}
	}
	return endpoints
}

// commonestFailure returns the commonest way in which the requests of some routes have failed. It has only an upstream if
// the nodes have no records of these requests.
func commonestFailure(routes ...*routeShares) Failure {
	commonest := Failure{Upstream: routes[0].Upstream}
	sums := map[[2]string]Failure{}
	for _, route := range routes {
		for _, f := range route.failures {
			key := [2]string{f.Upstream, f.Error}
			sums[key] = addFailure(sums[key], f)
			if sums[key].Count > commonest.Count {
				commonest = sums[key]
			}
		}
	}
	return commonest
}

// addFailure returns the later of two failures, with the count of both.
func addFailure(sum, f Failure) Failure {
	count := sum.Count + f.Count
	if sum.Count == 0 || f.Last.After(sum.Last) {
		sum = f
	}
	sum.Count = count
	return sum
}

func (g *failureGroup) finding(now time.Time) api.Finding {
	f := g.example
	noun := unit(g.routes[0].TCP)
	upstreams := g.upstreams()
	subject := failureText(int(g.requests[trend.Failed]), noun, f.Error) + onRoutes(namesOf(g.routes))
	subject += ofUpstreams(upstreams...)
	what := subject
	code := api.FindingFewErrors
	share := g.requests.Share(trend.Failed)
	switch {
	case g.isProblem:
		code = api.FindingRequestsFailing
		what += ": " + percent(share) + " of the " + noun + "s"
	case share < trend.MinShare:
		what += ": only " + percent(share) + " of the " + noun + "s"
	default:
		what += ": only a few " + noun + "s so far"
	}
	if g.endpoint != "" {
		what += ", at " + g.endpoint
	}
	filter := api.RequestFilter{Status: "failed", Since: listedFor}
	if len(upstreams) == 1 {
		filter.Upstream = f.Upstream
	}
	if len(g.routes) == 1 {
		filter.Route = g.routes[0].Name
	}
	found := api.Finding{
		Code:     code,
		Upstream: f.Upstream,
		Routes:   namesOf(g.routes),
		Subject:  subject,
		Amount:   float64(g.requests[trend.Failed]),
		What:     what,
		Nodes:    nodesOf(g.routes, trend.Failed),
		Next:     listRequests(filter),
		Requests: filter.Query().Encode(),
	}
	return withExample(found, f, now)
}

// upstreams returns the upstreams whose requests fail. A group has several if they share the failing endpoint.
func (g *failureGroup) upstreams() (names []string) {
	for _, route := range g.routes {
		names = append(names, route.failedUpstream())
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func failureText(count int, noun, status string) string {
	return prose.Count(count, noun) + " failed" + withStatus(status)
}

// ofUpstreams names upstreams at the end of a text. It is empty for requests that fail before an upstream is chosen.
func ofUpstreams(names ...string) string {
	if len(names) == 1 && names[0] == "" {
		return ""
	}
	return ", " + verb(len(names), "upstream ", "upstreams ") + joinSome(names)
}

// withExample adds the latest request of f to a finding, if there is a record of it.
func withExample(found api.Finding, f Failure, now time.Time) api.Finding {
	if f.Count == 0 {
		return found
	}
	found.Summary = found.What
	found.What += lastExample(now, f.Last)
	found.Last = f.Last
	found.RequestID = f.RequestID
	found.Next = trace(f.RequestID)
	if f.Error == "redirect_loop" {
		found.What += ". If a proxy terminates TLS in front of the node, add it to --trusted-proxies"
		found.Next += " # shows the address of the proxy"
	}
	return found
}

// lastExample ends the text of a finding about failed requests.
func lastExample(now, last time.Time) string { return "; the last one " + since(now, last) + " ago" }

// explains reports whether another check has found the cause of a group's failures.
func (r Survey) explains(upstreams *upstreamReports, g *failureGroup) bool {
	f := g.example
	isOut := slices.ContainsFunc(upstreams.out.keys, func(e unhealthyEndpoint) bool {
		return e.upstream == f.Upstream && e.url == g.endpoint
	})
	switch {
	case slices.ContainsFunc(g.routes, func(route *routeShares) bool { return route.isBlamed(trend.Failed) }):
		return true
	case isOut, upstreams.isGone(f.Upstream), upstreams.failing[f.Upstream]:
		return true
	case f.Error == "overloaded":
		return upstreams.share[f.Upstream] > 0 || r.areShedding(nodesOf(g.routes, trend.Failed))
	}
	return false
}

// trialFailures describes the errors of a table on trial.
func (r Survey) trialFailures() (all []api.Finding) {
	var found groups[[3]string]
	sums := map[[3]string]Failure{}
	for _, a := range r.Answers {
		for _, f := range a.Errors {
			if f.OnTrial {
				key := [3]string{f.Route, f.Upstream, f.Error}
				found.add(key, a.Node, time.Time{})
				sums[key] = addFailure(sums[key], r.byOwnClock(a, f))
			}
		}
	}
	for _, key := range found.keys {
		f := sums[key]
		what := failureText(f.Count, unit(f.TCP), f.Error) + onRoutes([]string{f.Route}) + ofUpstreams(f.Upstream)
		what += ", with the table on trial"
		all = append(
			all,
			withExample(api.Finding{Code: api.FindingTrialErrors, What: what, Nodes: found.nodes[key]}, f, r.Now),
		)
	}
	return all
}

func (r Survey) errorSummary(routes []*routeShares) string {
	totals := map[string]trend.Tally{} // by unit
	for _, route := range routes {
		total := totals[unit(route.TCP)]
		total.Add(route.Period)
		totals[unit(route.TCP)] = total
	}
	var failed []string
	for _, noun := range slices.Sorted(maps.Keys(totals)) {
		if total := totals[noun]; total[trend.Failed] > 0 {
			failed = append(failed,
				fmt.Sprintf("%d of %s", total[trend.Failed], prose.Count(int(total[trend.All]), noun)))
		}
	}
	if len(failed) == 0 {
		return "no request failed " + r.errorPeriod()
	}
	return strings.Join(failed, " and ") + " failed in the last 5 minutes"
}

// unit returns the word for what a route or an upstream serves.
func unit(isTCP bool) string {
	if isTCP {
		return "connection"
	}
	return "request"
}

func (r Survey) areShedding(nodes []string) bool {
	return !slices.ContainsFunc(r.Answers, func(a NodeReport) bool {
		return !a.Shedding && slices.Contains(nodes, a.Node)
	})
}

// errorPeriod describes the period that the reports cover. It is shorter than Recent after a
// restart, since nodes keep errors in memory.
func (r Survey) errorPeriod() string {
	age := Recent
	last := ""
	for _, a := range r.Answers {
		if up := max(0, a.Clock.Sub(a.Started)); !a.Started.IsZero() && up < age {
			age = up
			last = a.Node
		}
	}
	if last == "" {
		return "in the last 5 minutes"
	}
	return "since " + r.Now.Add(-age).Format("15:04 MST") + ", when " + last + " was started"
}
