package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
	"github.com/meshgw/meshgw/internal/text/prose"
)

// unhealthyEndpoint is an endpoint that is out of service on one or more nodes.
type unhealthyEndpoint struct{ upstream, region, url string }

// upstreams reports endpoints that are out of service.
func (r Survey) upstreams(routes []*routeShares) api.Check {
	u := r.collectUpstreams()
	c := api.Check{Name: api.CheckUpstreams}
	hanging, fewHanging := r.hangingRequests(routes)
	found := slices.Concat(
		u.overloaded(),
		r.failingRegions(),
		r.hangingEndpoints(),
		hanging,
		u.down(routes),
		u.outOfService(),
		r.reuseFailures(),
		r.closedRegions(),
		r.reported("endpoint_drain_forgotten"),
	)
	for _, f := range found {
		if isBrokenByChange(f, routes) {
			c.Notes = append(c.Notes, f)
		} else {
			c.Findings = append(c.Findings, f)
		}
	}
	c.Summary = u.summary(r, len(c.Findings) > 0)
	drains := slices.Concat(r.drainedRegions(), r.reported("endpoint_drained"))
	c.Notes = slices.Concat(drains, c.Notes, fewHanging, u.withoutFailover(), r.withoutChecks())
	return c
}

// failuresOf returns the Finding.Requests for the failed requests of an upstream.
func failuresOf(upstream string) string {
	return api.RequestFilter{Upstream: upstream, Status: "failed", Since: listedFor}.Query().Encode()
}

// place is an upstream in a region.
type place struct{ upstream, region string }

// upstreamReports merges the reports of all nodes about upstreams.
type upstreamReports struct {
	names   map[string]bool
	tcp     map[string]bool           // the names of TCP upstreams
	failing map[string]bool           // the upstreams that have a failing region
	total   map[place]int             // number of endpoints
	bad     map[place]map[string]bool // URLs of endpoints out of service
	out     groups[unhealthyEndpoint]
	causes  map[unhealthyEndpoint][]endpointCause // different ones only
	refused groups[string]
	share   map[string]float64  // share of rejected requests by upstream
	full    map[string][]string // the regions without capacity, by upstream
	alone   groups[[2]string]   // upstream and reason
	regions map[string]string   // by node
}

// collectUpstreams combines what the nodes report.
func (r Survey) collectUpstreams() *upstreamReports {
	all := &upstreamReports{
		names:   map[string]bool{},
		total:   map[place]int{},
		bad:     map[place]map[string]bool{},
		share:   map[string]float64{},
		full:    map[string][]string{},
		causes:  map[unhealthyEndpoint][]endpointCause{},
		regions: map[string]string{},
		tcp:     map[string]bool{},
		failing: map[string]bool{},
	}
	for _, a := range r.Answers {
		all.regions[a.Node] = a.Region
		for _, u := range a.Upstreams {
			all.names[u.Name] = true
			all.tcp[u.Name] = all.tcp[u.Name] || u.TCP
			all.failing[u.Name] = all.failing[u.Name] || len(u.Failing) > 0
			for region, n := range u.Total {
				at := place{u.Name, region}
				all.total[at] = max(all.total[at], n)
			}
			for _, e := range u.Bad {
				all.addUnhealthy(unhealthyEndpoint{u.Name, e.Region, e.URL}, a.Node, e)
			}
			if u.Refused > 0.005 {
				all.refused.add(u.Name, a.Node, time.Time{})
				all.share[u.Name] = max(all.share[u.Name], u.Refused)
				all.full[u.Name] = append(all.full[u.Name], u.Full...)
			}
			if u.Alone != "" {
				all.alone.add([2]string{u.Name, u.Alone}, a.Node, time.Time{})
			}
		}
	}
	slices.SortStableFunc(
		all.out.keys,
		func(a, b unhealthyEndpoint) int { return byUpstream(a.place(), b.place()) },
	)
	return all
}

func (s unhealthyEndpoint) place() place { return place{s.upstream, s.region} }

func (all *upstreamReports) addUnhealthy(s unhealthyEndpoint, node string, e api.Endpoint) {
	if all.bad[s.place()] == nil {
		all.bad[s.place()] = map[string]bool{}
	}
	all.bad[s.place()][s.url] = true
	all.out.add(s, node, e.Since)
	all.causes[s] = addCause(all.causes[s], causeOf(e))
}

// endpointCause is why a node does not use an endpoint.
type endpointCause struct {
	state  string // empty if the reason says it all
	reason string
}

func (c endpointCause) String() string {
	if c.state == "" || c.reason == "" {
		return c.state + c.reason
	}
	return c.state + " (" + c.reason + ")"
}

// addCause adds a cause to those of other nodes, without repeating a reason. The health check of one node and the
// circuit breaker of another node often fail for the same reason.
func addCause(causes []endpointCause, why endpointCause) []endpointCause {
	includes := func(a, b endpointCause) bool { return a == b || b == endpointCause{reason: a.reason} }
	if slices.ContainsFunc(causes, func(other endpointCause) bool { return includes(other, why) }) {
		return causes
	}
	return append(slices.DeleteFunc(causes, func(other endpointCause) bool { return includes(why, other) }), why)
}

// causesOf describes why the nodes do not use an endpoint.
func (all *upstreamReports) causesOf(s unhealthyEndpoint) string {
	var texts []string
	for _, cause := range all.causes[s] {
		texts = append(texts, cause.String())
	}
	return joinSome(texts)
}

func (all *upstreamReports) summary(r Survey, hasProblems bool) string {
	upstreams := len(all.names)
	endpoints := 0
	bad := 0
	for _, n := range all.total {
		endpoints += n
	}
	for _, a := range r.Answers {
		upstreams = max(upstreams, a.UpstreamCount)
		endpoints = max(endpoints, a.EndpointCount)
	}
	for _, urls := range all.bad {
		bad += len(urls)
	}
	if bad > 0 {
		return fmt.Sprintf("%d of %s unhealthy", bad, prose.Count(endpoints, "endpoint"))
	}
	counts := prose.Count(upstreams, "upstream") + ", " + prose.Count(endpoints, "endpoint")
	if hasProblems {
		return counts
	}
	return counts + ", all healthy"
}

// overloaded reports upstreams whose requests are rejected though they have endpoints in service.
// The others are in down.
func (all *upstreamReports) overloaded() (found []api.Finding) {
	for _, name := range all.refused.keys {
		if all.isGone(name) {
			continue
		}
		why := "no region has capacity for them" + all.fullRegions(name)
		if !all.serves(name) {
			why = "it has no endpoints"
		}
		const format = "%s: %.0f %% of the %ss are rejected, because %s"
		found = append(found, api.Finding{
			Code:     "upstream_overloaded",
			What:     fmt.Sprintf(format, name, 100*all.share[name], unit(all.tcp[name]), why),
			Upstream: name,
			Harms:    true,
			Amount:   all.share[name],
			Nodes:    all.refused.nodes[name],
			Next:     showUpstream(name),
			Requests: failuresOf(name),
		})
	}
	return found
}

// fullRegions returns a clause that names the full regions of an upstream. It is empty if no node names any.
func (all *upstreamReports) fullRegions(upstream string) string {
	regions := slices.Compact(slices.Sorted(slices.Values(all.full[upstream])))
	switch len(regions) {
	case 0:
		return ""
	case 1:
		return ": " + regions[0] + " is full"
	}
	return ": " + joinSome(regions) + " are full"
}

// isGone reports whether an upstream has endpoints, and none of them is in service.
func (all *upstreamReports) isGone(upstream string) bool {
	for at, total := range all.total {
		if at.upstream == upstream && total > 0 {
			return !all.serves(upstream)
		}
	}
	return false
}

// serves reports whether any endpoint of an upstream is in service.
func (all *upstreamReports) serves(upstream string) bool {
	for at, total := range all.total {
		if at.upstream == upstream && len(all.bad[at]) < total {
			return true
		}
	}
	return false
}

// isDown reports whether an upstream has no endpoint in service in a region. An endpoint without a region serves in
// every region, and its place stands for the whole upstream.
func (all *upstreamReports) isDown(at place) bool {
	if at.region == "" {
		return !all.serves(at.upstream)
	}
	everywhere := place{upstream: at.upstream}
	return len(all.bad[at]) == all.total[at] && len(all.bad[everywhere]) == all.total[everywhere]
}

// down reports regions in which an upstream has no endpoint in service, with the causes.
func (all *upstreamReports) down(routes []*routeShares) (found []api.Finding) {
	for _, at := range slices.SortedFunc(maps.Keys(all.bad), byUpstream) {
		if !all.isDown(at) {
			continue
		}
		f := api.Finding{
			Code:     "upstream_down",
			Upstream: at.upstream,
			Region:   at.region,
			Harms:    all.isGone(at.upstream) && !requestsSucceed(at.upstream, routes),
			Next:     showUpstream(at.upstream),
			Requests: failuresOf(at.upstream),
		}
		var endpoints []unhealthyEndpoint
		for _, s := range all.out.keys {
			if s.place() != at {
				continue
			}
			f.Nodes = append(f.Nodes, all.out.nodes[s]...)
			endpoints = append(endpoints, s)
			if since := all.out.since[s]; since.After(f.Since) { // the last one decides
				f.Since = since
			}
			if all.total[at] == 1 {
				f.Next = all.test(s)
			}
		}
		slices.Sort(f.Nodes)
		f.Nodes = slices.Compact(f.Nodes)
		f.What = fmt.Sprintf("%s has no healthy endpoint%s: %s",
			at.upstream, inRegion(at.region), joinSome(all.byCause(endpoints)))
		if share := all.share[at.upstream]; share > 0 && all.isGone(at.upstream) {
			f.What += fmt.Sprintf("; %.0f %% of the %ss are rejected", 100*share, unit(all.tcp[at.upstream]))
		}
		found = append(found, f)
	}
	return found
}

// requestsSucceed reports whether the latest requests for an upstream have succeeded. Unhealthy endpoints get requests
// as a last resort, and their circuit breakers can stay open for minutes after a repair.
func requestsSucceed(upstream string, routes []*routeShares) bool {
	var latest, minute trend.Tally
	for _, route := range routes {
		if route.Upstream == upstream {
			latest.Add(route.Moment)
			minute.Add(route.Minute)
		}
	}
	if latest[trend.All] < trend.MinRequests {
		latest = minute
	}
	latest[trend.All] -= min(latest[trend.All], latest[trend.Rejected]) // these may not have reached an endpoint
	return latest[trend.All] > 0 && latest.Share(trend.Failed) < trend.MinShare
}

// byCause describes unhealthy endpoints, with one text for all endpoints that have the same causes.
func (all *upstreamReports) byCause(endpoints []unhealthyEndpoint) (texts []string) {
	var causes []string
	urls := map[string][]string{}
	for _, s := range endpoints {
		cause := all.causesOf(s)
		if urls[cause] == nil {
			causes = append(causes, cause)
		}
		urls[cause] = append(urls[cause], s.url)
	}
	for _, cause := range causes {
		subject := joinSome(urls[cause])
		if len(urls[cause]) > 1 {
			subject = "each of " + subject
		}
		texts = append(texts, subject+" is unhealthy: "+cause)
	}
	return texts
}

// outOfService reports each endpoint that is out of service while others of its region serve.
func (all *upstreamReports) outOfService() (found []api.Finding) {
	for _, s := range all.out.keys {
		if all.isDown(s.place()) {
			continue
		}
		causes := all.causesOf(s)
		found = append(found, api.Finding{
			Code:     "endpoint_unhealthy",
			What:     fmt.Sprintf("%s%s: %s is unhealthy: %s", s.upstream, inRegion(s.region), s.url, causes),
			Upstream: s.upstream,
			Region:   s.region,
			Nodes:    all.out.nodes[s],
			Since:    all.out.since[s],
			Next:     all.test(s),
			Requests: failuresOf(s.upstream),
		})
	}
	return found
}

// test returns the command that tests an endpoint. It prefers a node of the endpoint's region, because the address
// may be unreachable from other regions, or belong to another machine there.
func (all *upstreamReports) test(s unhealthyEndpoint) string {
	// An endpoint set or an SRV name is no address.
	if scheme, _, _ := strings.Cut(s.url, ":"); strings.Contains(scheme, "+") {
		return showUpstream(s.upstream)
	}
	nodes := slices.Concat(all.out.nodes[s], slices.Sorted(maps.Keys(all.regions)))
	at := slices.IndexFunc(nodes, func(node string) bool { return all.regions[node] == s.region })
	url := cmp.Or(failover.CheckedURL(all.causesOf(s)), s.url)
	return OnNode(nodes[max(0, at)], testEndpoint(url))
}

// withoutFailover notes upstreams that cannot fail over, in one note for each reason.
func (all *upstreamReports) withoutFailover() []api.Finding {
	var reasons groups[string]
	upstreams := map[string][]string{}
	for _, key := range all.alone.keys {
		upstream := key[0]
		reason := key[1]
		upstreams[reason] = append(upstreams[reason], upstream)
		for _, node := range all.alone.nodes[key] {
			reasons.add(reason, node, time.Time{})
		}
	}
	return reasons.findings("no_failover", func(reason string, _ []string) (what, next string) {
		names := slices.Sorted(slices.Values(upstreams[reason]))
		if len(names) > 1 {
			reason = strings.NewReplacer("it has ", "each has ", "all its ", "all their ").Replace(reason)
		}
		return fmt.Sprintf("%s cannot fail over: %s", joinSome(names), reason), showUpstream(names[0])
	})
}

// reuseFailures reports upstreams whose requests fail because the endpoints close reused connections.
func (r Survey) reuseFailures() []api.Finding {
	var failing groups[string]
	for _, a := range r.Answers {
		for _, u := range a.Upstreams {
			if !u.ReuseFailsSince.IsZero() {
				failing.add(u.Name, a.Node, u.ReuseFailsSince)
			}
		}
	}
	all := failing.findings("reuse_failing", func(name string, _ []string) (what, next string) {
		return name + ": requests fail because its endpoints close reused connections without notice: " +
			"set keepalive.enabled to false, or keepalive.idle_timeout below the server's timeout", showUpstream(name)
	})
	for i, name := range failing.keys {
		all[i].Upstream = name
		all[i].Harms = true
	}
	return all
}

// withoutChecks suggests a health check for upstreams with several endpoints, in one note for all of them.
func (r Survey) withoutChecks() []api.Finding {
	names := map[string]bool{}
	var nodes []string
	for _, a := range r.Answers {
		for _, u := range a.Upstreams {
			if u.Unchecked {
				names[u.Name] = true
				nodes = append(nodes, a.Node)
			}
		}
	}
	if len(names) == 0 {
		return nil
	}
	sorted := slices.Sorted(maps.Keys(names))
	verb := "has"
	if len(sorted) > 1 {
		verb = "have"
	}
	const format = "%s %s several endpoints and no health check, so requests wait at a hung endpoint until they time out: add health_check to the upstream"
	return []api.Finding{{
		Code:  "no_health_check",
		What:  fmt.Sprintf(format, joinSome(sorted), verb),
		Nodes: slices.Compact(nodes),
		Next:  showUpstream(sorted[0]),
	}}
}

func byUpstream(a, b place) int {
	return cmp.Or(cmp.Compare(a.upstream, b.upstream), cmp.Compare(a.region, b.region))
}

func inRegion(region string) string {
	if region == "" {
		return ""
	}
	return " in " + region
}

// causeOf returns why a node does not use an endpoint. It leaves out which node has found
// that: two nodes name each other, and the finding lists all.
func causeOf(e api.Endpoint) endpointCause {
	text := e.State
	parsed := failover.ParseReason(e.Reason)
	reason := parsed.Failure
	if parsed.Source == failover.ByCheck && reason != "" {
		return endpointCause{reason: reason}
	}
	if parsed.Source == failover.ByBreaker {
		text = "open"
	}
	if text == "unhealthy" { // the finding already has this word
		return endpointCause{reason: cmp.Or(reason, "its health check fails")}
	}
	if text == "open" || text == "half_open" {
		text = "its circuit breaker is open"
	}
	return endpointCause{state: text, reason: reason}
}
