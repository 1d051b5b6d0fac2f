package endpointdrains

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/routetable"
)

func invalid(format string, args ...any) error {
	return api.NewProblem(http.StatusUnprocessableEntity, format, args...)
}

// checkScope keeps a script's empty variable from selecting all upstreams.
func checkScope(ask api.EndpointScope) error {
	isEmpty := ask.Upstreams != nil && len(ask.Upstreams) == 0
	switch {
	case canonical(ask.URL) == "":
		return invalid("url: expected the URL of an endpoint")
	case len(ask.URL) > maxURL:
		return invalid("url: expected at most %d bytes, got %d", maxURL, len(ask.URL))
	case isEmpty || slices.Contains(ask.Upstreams, ""):
		return invalid("upstreams: expected names of upstreams; leave the list out to select all upstreams")
	}
	return nil
}

// selects reports whether a request applies to an upstream.
func selects(ask api.EndpointScope, upstream string) bool {
	return ask.Upstreams == nil || slices.Contains(ask.Upstreams, upstream)
}

// usersOf returns the upstreams that list a URL.
func usersOf(table *routetable.Table, url string) (all []*routetable.CompiledUpstream) {
	for _, u := range table.CompiledUpstreams() {
		if slices.ContainsFunc(u.Endpoints, func(a routetable.Address) bool { return a.URL == url }) {
			all = append(all, u)
		}
	}
	return all
}

// checkDrain rejects a drain that would not have the effect that was asked for. users are the upstreams of its URL.
func checkDrain(ask api.EndpointDrainRequest, table *routetable.Table, users []*routetable.CompiledUpstream) error {
	if len(ask.Reason) > maxReason {
		return invalid("reason: expected at most %d bytes, got %d", maxReason, len(ask.Reason))
	}
	if len(users) == 0 {
		const format = "no upstream has an endpoint %s; there are: %s"
		return api.NewProblem(http.StatusNotFound, format, ask.URL, someURLs(table))
	}
	for _, name := range ask.Upstreams {
		if !slices.Contains(users, table.CompiledUpstream(name)) {
			const format = "there is no upstream %.100q with an endpoint %s"
			return api.NewProblem(http.StatusNotFound, format, name, ask.URL)
		}
	}
	hasSessions := func(u *routetable.CompiledUpstream) bool {
		return selects(ask.EndpointScope, u.Name) && u.Sticky != nil
	}
	if ask.KeepSessions && !slices.ContainsFunc(users, hasSessions) {
		const format = "%s has no sessions to keep, because none of its upstreams has balance.sticky: " +
			"drain it without --keep-sessions"
		return invalid(format, ask.URL)
	}
	return nil
}

func someURLs(table *routetable.Table) string {
	const most = 10
	var urls []string
	for s := range scopesOf(table.CompiledUpstreams()) {
		if s.upstream == "" {
			urls = append(urls, s.url)
		}
	}
	slices.Sort(urls)
	return cmp.Or(prose.List(urls, most), "none")
}

// planDrain returns the drains that a request writes, and the result for the caller.
func planDrain(
	ask api.EndpointDrainRequest, table *routetable.Table, current index, by string, now time.Time,
) (written index, result api.EndpointDrainChange, err error) {
	url := canonical(ask.URL)
	users := usersOf(table, url)
	if err := checkDrain(ask, table, users); err != nil {
		return nil, result, err
	}
	upstreams := ask.Upstreams
	if upstreams == nil {
		upstreams = []string{""}
	}
	written = index{}
	for _, upstream := range upstreams {
		s := scope{url: url, upstream: upstream}
		earlier, exists := current[s]
		r := record{
			KeepSessions:  ask.KeepSessions,
			Reason:        cmp.Or(ask.Reason, earlier.Reason),
			By:            by,
			Since:         now,
			RoutesVersion: table.Version(),
		}
		if exists && earlier.KeepSessions == r.KeepSessions {
			r.Since = earlier.Since
		}
		written[s] = r
	}
	next := maps.Clone(current)
	maps.Copy(next, written)
	if len(next) > max(maxDrains, len(current)) {
		return nil, result, invalid("the mesh has the maximum of %d drains of endpoints: end some first", maxDrains)
	}
	result = api.EndpointDrainChange{Drains: written.list(), RoutesVersion: table.Version()}
	for _, u := range users {
		switch {
		case !selects(ask.EndpointScope, u.Name):
			if next.stillUses(u, url, ask.KeepSessions) {
				result.UsedBy = append(result.UsedBy, u.Name)
			}
		case next.drainsAll(u):
			result.Warnings = append(result.Warnings, withoutEndpoints(u))
		}
	}
	return written, result, nil
}

// stillUses reports whether an upstream sends requests to a URL. With exceptSessions, only new clients count.
func (x *index) stillUses(u *routetable.CompiledUpstream, url string, exceptSessions bool) bool {
	return slices.ContainsFunc(u.Endpoints, func(a routetable.Address) bool {
		a = x.Apply(u.Name, a)
		hasSessions := a.KeepSessions && u.Sticky != nil && !exceptSessions
		return a.URL == url && (a.Weight > 0 || hasSessions)
	})
}

// drainsAll reports whether no endpoint of an upstream gets new clients.
func (x *index) drainsAll(u *routetable.CompiledUpstream) bool {
	return !slices.ContainsFunc(u.Endpoints, func(a routetable.Address) bool { return x.Apply(u.Name, a).Weight > 0 })
}

func withoutEndpoints(u *routetable.CompiledUpstream) api.Mistake {
	effect := "all requests to the upstream get 503"
	if u.Protocol == routetable.TCP {
		effect = "all connections to the upstream are closed"
	}
	return api.Mistake{Object: u.Spec.ID().String(), Detail: "all endpoints have weight 0: " + effect, Warning: true}
}

// planUndrain returns the drains that a request ends, and the result for the caller. A request for some upstreams does
// not end a drain for all upstreams, because that drain may have told its author that the endpoint can be stopped.
func planUndrain(ask api.EndpointScope, current index) (ended index, result api.EndpointDrainChange) {
	ended = index{}
	url := canonical(ask.URL)
	for s, r := range current {
		switch {
		case s.url != url:
		case selects(ask, s.upstream):
			ended[s] = r
		case s.upstream == "":
			result.Remaining = append(result.Remaining, r.describe(s))
		}
	}
	result.Drains = ended.list()
	return ended, result
}
