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
// The areas of teams count, but their routes do not. See TeamIdentityHeaders.
func (t *Table) IdentityHeaders() map[string][]string {
	spreads := func(u *CompiledUpstream) bool { return u.Spec.Team == "" }
	return identityHeadersOf(t.areaIdentityHeaders(), t.outside.rules, t.services, spreads)
}

// areaIdentityHeaders returns the headers that the auth of areas sets, for each upstream that their team may name. It
// does not matter whether a route names it, so no team's route changes the result.
func (t *Table) areaIdentityHeaders() map[string][]string {
	all := map[string][]string{}
	if t.teams == nil {
		return all
	}
	byTeam := map[string][]string{}
	for _, area := range t.teams.areas {
		addMissing(byTeam, area.team.Name, area.rule.withheldIdentities())
	}
	for team, names := range byTeam {
		for _, id := range t.Team(team).Uses {
			if upstream, isUpstream := strings.CutPrefix(id, KindUpstream+"/"); isUpstream {
				addMissing(all, upstream, names)
			}
		}
	}
	for _, u := range t.services {
		addMissing(all, u.Name, byTeam[u.Spec.Team])
	}
	return all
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
	return identityHeadersOf(map[string][]string{}, rules, upstreams, func(*CompiledUpstream) bool { return true })
}

// identityHeadersOf adds the headers of rules to all, and returns it. It passes the headers of an upstream on to those
// that share an endpoint with it, if spreads holds for it.
func identityHeadersOf(
	all map[string][]string,
	rules []*CompiledRoute,
	upstreams []*CompiledUpstream,
	spreads func(*CompiledUpstream) bool,
) map[string][]string {
	for _, r := range rules {
		names := r.withheldIdentities()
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

// withheldIdentities returns the identityHeaders that other routes must not pass on.
func (r *CompiledRoute) withheldIdentities() []string {
	isCredential := func(name string) bool { return name == "authorization" || name == "cookie" }
	return slices.DeleteFunc(r.identityHeaders(), isCredential)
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
