package routetrends

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
	"github.com/meshgw/meshgw/node/doctor"
)

// explain fills in the causes of a route's trouble since its changes. It reports whether it has searched the records.
func (r Reporter) explain(route *trend.Route, changes []*change, maySearch bool) (hasSearched bool) {
	const examples = 20
	for i := range route.Changes {
		e := &route.Changes[i]
		c := changes[slices.IndexFunc(changes, func(c *change) bool { return c.version == e.Version })]
		edit := c.edits().route(route.Name)
		e.KeepsMatch = mayHaveMoved(e) && !c.editsAccess && !edit.match
		switch edits := c.edits(); {
		case edits.accessDeny && !edits.accessAllow:
			e.Blocked = c.blocked()
			e.Denied = e.Blocked.Requests > 0 && !edit.match
		case edit.onlyDeny && maySearch:
			e.Blocked = r.countBlocked(route.Name, e.Since)
			hasSearched = true
		}
		match := suspects(route.Name, e, c)
		if match == nil || !maySearch {
			continue
		}
		hasSearched = true
		records := r.Requests.Search(e.Since, examples, match)
		if len(records) == 0 {
			continue
		}
		example := typical(records)
		e.Cause = causeOf(example)
		e.Path = string(example.Host) + string(example.Path)
		e.Denied = len(example.Route) == 0 && example.Error == problem.Denied.String()
		lacksKey := example.Error == problem.Unauthenticated.String()
		e.RemovesKeys = c.editsTenants && lacksKey && !edit.auth
	}
	return hasSearched
}

// suspects returns the test for the requests that a change may have harmed, or nil if there seem to be none. This node
// may have too few requests to be sure.
func suspects(route string, e *trend.Effect, c *change) func(*telemetry.Summary) bool {
	hasRisen := func(kind trend.Kind) bool { return e.Current.Share(kind)-e.Before.Share(kind) >= trend.MinShare }
	switch {
	case hasRisen(trend.Failed):
		return func(s *telemetry.Summary) bool { return s.Failed && string(s.Route) == route }
	case hasRisen(trend.Rejected):
		return func(s *telemetry.Summary) bool { return s.Status/100 == 4 && string(s.Route) == route }
	case mayHaveMoved(e) && e.MovedTo != "":
		return func(s *telemetry.Summary) bool { return s.Status/100 == 4 && string(s.Route) == e.MovedTo }
	case mayHaveMoved(e) && !e.KeepsMatch:
		return func(s *telemetry.Summary) bool {
			isDenied := len(s.Route) == 0 && string(s.Error) == problem.Denied.String()
			return string(s.Error) == problem.NoRoute.String() || (c.editsAccess && isDenied)
		}
	}
	return nil
}

// mayHaveMoved reports whether the route has lost requests since a change, while more are rejected elsewhere.
func mayHaveMoved(e *trend.Effect) bool {
	return e.Routed.Got < e.Routed.Expected && e.Unrouted.Got > e.Unrouted.Expected
}

// typical returns a record with the commonest cause. It prefers a request that has reached an endpoint, because an open
// circuit breaker only follows from such requests.
func typical(records []telemetry.Record) *telemetry.Record {
	counts := map[string]int{}
	for i := range records {
		counts[causeOf(&records[i])]++
		counts[" "+string(records[i].Path)]++
	}
	return new(slices.MaxFunc(records, func(a, b telemetry.Record) int {
		return cmp.Or(
			cmp.Compare(brokenAttempts(&a), brokenAttempts(&b)),
			cmp.Compare(counts[causeOf(&a)], counts[causeOf(&b)]),
			cmp.Compare(counts[" "+string(a.Path)], counts[" "+string(b.Path)]),
		)
	}))
}

// brokenAttempts returns 1 if the last attempt of a request got no response, and otherwise 0.
func brokenAttempts(r *telemetry.Record) int {
	if n := len(r.Attempts); n > 0 && r.Attempts[n-1].Outcome != "ok" {
		return 1
	}
	return 0
}

// causeOf returns why a request failed. The outcome of the last attempt says more than the error of the whole request.
func causeOf(r *telemetry.Record) string {
	if isAbandoned(r) {
		return trend.NoResponse
	}
	if brokenAttempts(r) > 0 {
		last := r.Attempts[len(r.Attempts)-1]
		return last.Endpoint + ": " + last.Outcome
	}
	if r.Error == "" {
		return "status " + errorOf(r)
	}
	return strings.TrimSuffix(strconv.Itoa(r.Status)+" "+r.Error+": "+strings.TrimSuffix(r.Detail, "."), ": ")
}

// isAbandoned reports whether a request has failed because its client gave up waiting.
func isAbandoned(r *telemetry.Record) bool {
	return r.Failed && r.Status == exchange.StatusClientClosed
}

// errorOf returns the gateway's error code, or else the status that the service has sent.
func errorOf(r *telemetry.Record) string {
	if isAbandoned(r) {
		return trend.NoResponse
	}
	if r.Error == "" && r.Status < 400 && r.GRPCStatus != "" {
		return r.GRPCStatus
	}
	if r.Error == problem.Unauthenticated.String() && r.Status >= 500 && r.Detail != "" {
		// The code would blame the client's credentials, although the gateway could not check them.
		reason := strings.ToLower(r.Detail[:1]) + strings.TrimSuffix(r.Detail[1:], ".")
		return strconv.Itoa(r.Status) + " (" + reason + ")"
	}
	return cmp.Or(r.Error, strconv.Itoa(r.Status))
}

// recentFailures groups the records of recent failures. Those of the routes with the highest share of failures come first.
// It also fills in the status and the region of each route's outage.
func recentFailures(requests *telemetry.Ring, now time.Time, routes []trend.Route) []doctor.Failure {
	sums := map[doctor.Failure]*failureSum{}
	outages := newOutageRecords(now, routes)
	for r := range requests.Notable(now.Add(-doctor.Recent)) {
		if !r.Failed {
			continue
		}
		key := doctor.Failure{
			Route:    string(r.Route),
			Upstream: r.Upstream,
			Error:    errorOf(&r),
			OnTrial:  r.OnTrial,
			TCP:      r.Protocol == "TCP",
		}
		if sums[key] == nil {
			sums[key] = &failureSum{Failure: key, endpoints: map[string]int{}}
		}
		sums[key].add(&r)
		outages.add(&r)
	}
	outages.describe(routes)
	shares := map[string]float64{}
	for i := range routes {
		window, _ := routes[i].Failing()
		shares[routes[i].Name] = window.Share(trend.Failed)
	}
	all := []doctor.Failure{}
	for _, sum := range sums {
		all = append(all, sum.Failure)
	}
	slices.SortFunc(all, func(a, b doctor.Failure) int {
		return cmp.Or(
			cmp.Compare(shares[b.Route], shares[a.Route]), cmp.Compare(b.Count, a.Count),
			cmp.Compare(a.Route, b.Route), cmp.Compare(a.Error, b.Error),
		)
	})
	return all[:min(len(all), maxFailures)]
}

type failureSum struct {
	doctor.Failure
	endpoints map[string]int // the failures by the endpoint of their last attempt
}

func (s *failureSum) add(r *telemetry.Record) {
	s.Count++
	if r.End().After(s.Last) {
		s.Last = r.End()
		s.RequestID = string(r.RequestID)
	}
	if len(r.Attempts) == 0 {
		return
	}
	endpoint := r.Attempts[len(r.Attempts)-1].Endpoint
	if strings.HasPrefix(endpoint, "mesh://") {
		return // the other gateway reports the endpoint
	}
	s.Attempted++
	s.endpoints[endpoint]++
	if s.endpoints[endpoint] > s.AtEndpoint {
		s.Endpoint = endpoint
		s.AtEndpoint = s.endpoints[endpoint]
	}
}
