package routetable

import (
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

// references reports references to objects that do not exist, or that have another protocol.
func (v *validator) references(all Objects) {
	v.tcpRoutes(all)
	v.tlsAskConflicts(all.Routes)
	upstreams := newNameSet(all.Upstreams)
	limits := newNameSet(all.Limits)
	tenants := newNameSet(all.Tenants)
	described := v.descriptors(all.Limits)
	for i, r := range all.Routes {
		upstream := func(field, name string) {
			if !upstreams.contains(name) && name != "" {
				v.at("routes", i, r)
				hint := upstreams.suggestTo(r, name)
				if strings.Contains(name, "://") {
					hint = ": define it in upstreams, and write its name here"
				}
				v.crossErrorf(field, "upstream %q does not exist%s", name, hint)
			}
		}
		upstream("upstream", r.Upstream)
		upstream("respond.monitor.upstream", r.monitored())
		for j, s := range r.Split {
			upstream(fmt.Sprintf("split[%d].upstream", j), s.Upstream)
		}
		for field, name := range r.tenantUpstreams() {
			upstream(field, name)
		}
		for field, name := range r.modelUpstreams {
			upstream(field, name)
		}
		for j, m := range r.mirrors() {
			upstream(r.mirrorField(j)+".upstream", m.Upstream)
		}
		for j := range r.ErrorPages {
			upstream(check.Element("error_pages", j)+".upstream", r.ErrorPages[j].Upstream)
		}
		for j, name := range r.Limits {
			if !limits.contains(name) {
				v.at("routes", i, r)
				v.crossErrorf(check.Element("limits", j), "limit %q does not exist%s", name, limits.suggestTo(r, name))
			} else if described[name] {
				v.at("routes", i, r)
				v.crossErrorf(
					check.Element("limits", j),
					"limit %q has a descriptor, so it applies only to calls from Envoy and a route cannot list it",
					name,
				)
			}
		}
		tenantList := func(field string, names []string) {
			for j, name := range names {
				if !tenants.contains(name) {
					v.at("routes", i, r)
					v.crossErrorf(
						check.Element(field, j),
						"tenant %q does not exist%s",
						name,
						tenants.suggestTo(r, name),
					)
				}
			}
		}
		tenantList("tenants", r.Tenants)
		for j := range r.ByModel {
			tenantList(check.Element("by_model", j)+".tenants", r.ByModel[j].Tenants)
		}
	}
}

// routeTimeouts warns if a route allows a single attempt more time than its upstream allows all
// attempts together.
func (v *validator) routeTimeouts(all Objects) {
	upstreams := make(map[string]*Upstream, len(all.Upstreams))
	for _, u := range all.Upstreams {
		upstreams[u.Name] = u
	}
	for i, r := range all.Routes {
		if r.Timeouts == nil || r.Timeouts.Response == nil || r.Timeouts.Request != nil {
			continue
		}
		for _, name := range r.upstreams() {
			u := upstreams[name]
			if u == nil {
				continue
			}
			var request Duration // the default makes room for the response timeout, unless timeouts are retried
			if retriesTimeouts(u.Retries, r.Retries) {
				request = Duration(defaultRequest)
			}
			if u.Timeouts != nil {
				request = valueOr(u.Timeouts.Request, request)
			}
			if request > 0 && *r.Timeouts.Response > request {
				v.at("routes", i, r)
				v.warnf(
					warnResponseTimeout,
					"timeouts.response",
					"is longer than the request timeout of %s from upstream %s: set timeouts.request of the route, too",
					request,
					name,
				)
				break
			}
		}
	}
}

// upstreams returns the names of the upstreams that respond to the route's requests.
func (r *Route) upstreams() []string {
	var all []string
	if r.Upstream != "" {
		all = append(all, r.Upstream)
	}
	for _, s := range r.Split {
		if s.Upstream != "" {
			all = append(all, s.Upstream)
		}
	}
	for _, name := range r.tenantUpstreams() {
		if !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	for _, name := range r.modelUpstreams {
		if !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}

// UpstreamUsers returns, for each upstream that the routes refer to, the name of one such route.
func UpstreamUsers(routes []Route) map[string]string {
	users := map[string]string{}
	for i := range routes {
		for _, upstream := range routes[i].allUpstreams() {
			users[upstream] = routes[i].Name
		}
		if upstream := routes[i].monitored(); upstream != "" {
			users[upstream] = routes[i].Name
		}
	}
	return users
}

// nameSet is the set of names of one kind of object. It caches suggestions, because many
// routes may refer to the same missing object.
type nameSet struct {
	known       map[string]struct{}
	suggestions map[string]string
}

func newNameSet[P Object](objects []P) nameSet {
	n := nameSet{known: make(map[string]struct{}, len(objects)), suggestions: map[string]string{}}
	for _, o := range objects {
		n.known[o.ID().Name] = struct{}{}
	}
	return n
}

func (n nameSet) contains(name string) bool {
	_, ok := n.known[name]
	return ok
}

// suggest returns the same as DidYouMean for the first 1000 unknown names, and nothing for
// more.
func (n nameSet) suggest(word string) string {
	const maxCached = 1000
	suggestion, ok := n.suggestions[word]
	if !ok && len(n.suggestions) < maxCached {
		suggestion = DidYouMean(word, n.known)
		n.suggestions[word] = suggestion
	}
	return suggestion
}

// suggestTo is like suggest, but tells a team's route only of the team's own objects.
func (n nameSet) suggestTo(r *Route, word string) string {
	suggestion := n.suggest(word)
	if r.Team != "" && !strings.Contains(suggestion, `"`+r.Team+".") {
		return ""
	}
	return suggestion
}

// covers reports whether a contains all elements of b.
func covers(a, b []string) bool {
	return !slices.ContainsFunc(b, func(s string) bool { return !slices.Contains(a, s) })
}
