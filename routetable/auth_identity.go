package routetable

import (
	"maps"
	"slices"
	"strings"
)

// IdentityHeaders returns, by the name of an upstream, the lower-case headers in which some route tells that upstream
// what its auth has verified. The upstream trusts these headers, so no route may pass on a client's own values. The
// call walks all routes.
//
// Upstreams that share an endpoint count as one service, as for guards, because each route with a URL in upstream has
// an upstream of its own.
//
// Authorization and Cookie are left out, because they are the client's own credentials, which the upstream verifies.
//
// The routes of teams do not count. See TeamIdentityHeaders.
func (t *Table) IdentityHeaders() map[string][]string {
	return identityHeadersOf(t.outside.rules, t.services, func(u *CompiledUpstream) bool { return u.Spec.Team == "" })
}

// TeamIdentityHeaders is like IdentityHeaders, for the headers that the routes of a team set. They are withheld only on
// that team's routes, because a team must not change how other requests are forwarded.
func (t *Table) TeamIdentityHeaders(team string) map[string][]string {
	if t.Team(team) == nil {
		return nil
	}
	rules := t.teams.byName[team].rules
	var upstreams []*CompiledUpstream
	for _, r := range rules {
		for _, name := range r.Spec.allUpstreams() {
			if u := t.serviceByName[name]; u != nil && !slices.Contains(upstreams, u) {
				upstreams = append(upstreams, u)
			}
		}
	}
	return identityHeadersOf(rules, upstreams, func(*CompiledUpstream) bool { return true })
}

// identityHeadersOf passes the headers of an upstream on to those that share an endpoint with it, if spreads holds for it.
func identityHeadersOf(
	rules []*CompiledRoute, upstreams []*CompiledUpstream, spreads func(*CompiledUpstream) bool,
) map[string][]string {
	all := map[string][]string{}
	for _, r := range rules {
		names := slices.DeleteFunc(r.identityHeaders(), func(name string) bool {
			return name == "authorization" || name == "cookie"
		})
		for upstream := range r.Receivers {
			addMissing(all, upstream, names)
		}
	}
	byEndpoint := map[string][]string{}
	for _, upstream := range upstreams {
		if spreads(upstream) {
			for _, url := range upstream.urls {
				addMissing(byEndpoint, url, all[upstream.Name])
			}
		}
	}
	for _, upstream := range upstreams {
		for _, url := range upstream.urls {
			addMissing(all, upstream.Name, byEndpoint[url])
		}
	}
	return all
}

// addMissing appends the names that the list of a key lacks.
func addMissing(lists map[string][]string, key string, names []string) {
	for _, name := range names {
		if !slices.Contains(lists[key], name) {
			lists[key] = append(lists[key], name)
		}
	}
}

// Receivers yields the names of the upstreams that get the route's requests or copies of them.
func (r *CompiledRoute) Receivers(yield func(upstream string) bool) {
	for i := range r.Targets {
		if !yield(r.Targets[i].Upstream.Name) {
			return
		}
	}
	for m := r.Mirror; m != nil; m = m.Next {
		if !yield(m.Upstream.Name) {
			return
		}
	}
}

// identityHeaders returns the headers that the route's auth sets, itself or through placeholders in request_headers.
func (r *CompiledRoute) identityHeaders() (names []string) {
	if len(r.Auth) == 0 {
		return nil
	}
	for i := range r.Auth {
		switch a := &r.Auth[i]; {
		case a.Forward != nil:
			names = append(names, a.Forward.CopyHeaders...)
		case a.Introspect != nil:
			names = slices.AppendSeq(names, maps.Keys(a.Introspect.Headers))
		case a.Login != nil:
			names = slices.AppendSeq(names, maps.Keys(a.Login.Headers))
			if a.Login.AccessTokenHeader != "" {
				names = append(names, a.Login.AccessTokenHeader)
			}
		}
	}
	names = r.RequestHeaders.appendIdentities(names)
	for i := range r.Targets {
		if own := r.Targets[i].Rule; own != nil {
			names = own.RequestHeaders.appendIdentities(names)
		}
	}
	for i, name := range names {
		names[i] = strings.ToLower(name)
	}
	return names
}

// appendIdentities appends the names of the headers to which e gives an identity. e may be nil.
func (e *HeaderEdit) appendIdentities(names []string) []string {
	if e == nil {
		return names
	}
	for _, f := range slices.Concat(e.Set, e.Add) {
		if f.isIdentity() {
			names = append(names, f.Name)
		}
	}
	return names
}
