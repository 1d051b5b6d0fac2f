package routetable

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
	"github.com/meshgw/meshgw/routetable/match"
)

// Bounds that keep the index of areas small. Every host of an area is combined with every prefix.
const (
	maxTeamName = 63
	maxAreas    = 100
	maxClaims   = 1000 // for each team
)

// IsTeamName reports whether s is valid as the name of a team.
func IsTeamName(s string) bool {
	return IsName(s) && len(s) <= maxTeamName && !strings.Contains(s, ".")
}

func (v *validator) team(t *Team) {
	if IsName(t.Name) && !IsTeamName(t.Name) {
		const why = "because a dot ends the team's name in the names of its objects"
		v.errorf("name", "expected up to %d characters without a dot, %s, got %q", maxTeamName, why, t.Name)
	}
	for field, address := range v.Each("addresses", t.Addresses) {
		if _, err := check.Network(address); err != nil && !IsHostPattern(address) {
			const want = `a network such as 10.1.0.0/16, a host name, or "*." and a host name, without port`
			v.errorf(field, "expected %s, got %q%s", want, address, listHint(address))
		}
	}
	for field, text := range v.Each("uses", t.Uses) {
		id := ParseID(text)
		kinds := []string{KindUpstream, KindLimit, kindSecret, kindEndpointSet}
		if !slices.Contains(kinds, id.Kind) || !IsName(id.Name) {
			v.errorf(field, "expected upstream/NAME, limit/NAME, secret/NAME or endpoint-set/NAME, got %q", text)
		}
	}
	if !t.isBounded() {
		v.errorf("areas", "expected up to %d areas, with up to %d pairs of a host and a prefix", maxAreas, maxClaims)
		return
	}
	for i := range t.Areas {
		v.inArea(t, i, func(r *Route) { v.area(&t.Areas[i], r) })
	}
}

func (t *Team) isBounded() bool {
	claims := 0
	for i := range t.Areas {
		claims += max(len(t.Areas[i].Hosts), 1) * max(len(t.Areas[i].PathPrefixes), 1)
	}
	return len(t.Areas) <= maxAreas && claims <= maxClaims
}

// inArea runs the checks of routes on an area of the current team, and gives their problems the paths of the area's keys.
func (v *validator) inArea(t *Team, i int, run func(*Route)) {
	teamPath := v.path
	path := strings.TrimPrefix(teamPath+"."+check.Element("areas", i), ".")
	r := t.Areas[i].asRoute(t)
	v.enter(path, r)
	earlier := len(v.problems)
	run(r)
	for j := earlier; j < len(v.problems); j++ {
		p := &v.problems[j]
		field := strings.TrimPrefix(p.Path, path)
		if rest, isMatch := strings.CutPrefix(field, ".match"); isMatch {
			field = ".path_prefixes" + strings.TrimSuffix(rest, ".path_prefix")
		}
		p.Path = path + field
		p.Object = t.ID().String()
	}
	v.enter(teamPath, t)
}

// area checks an area alone. r is the same area as a route.
func (v *validator) area(a *Area, r *Route) {
	v.NotEmpty("hosts", a.Hosts)
	v.NotEmpty("path_prefixes", a.PathPrefixes)
	for field, prefix := range v.Each("path_prefixes", a.PathPrefixes) {
		if prefix == "" {
			v.errorf(field, "expected a path such as /orders, got an empty text")
		}
	}
	for field, name := range v.Each("exempt_from", a.ExemptFrom) {
		if !IsName(strings.TrimPrefix(name, KindTeam+"/")) {
			v.errorf(field, "expected the name of a route, or team/NAME, got %q", name)
		}
	}
	if a.TLS == tlsPassthrough {
		v.errorf("tls", "expected auto or off: an area cannot carry TCP connections")
		return
	}
	v.warningNames()
	r.Upstream = "any" // a route needs an action
	v.route(r)
}

// teams checks the areas against the other objects, and the objects of teams against their rules. It returns all with the
// routes as nodes would serve them, so that the other checks see the keys of the areas.
func (v *validator) teams(all Objects) Objects {
	hasTeam := func(r *Route) bool { return r.Team != "" }
	var usable []*Team
	isSeen := map[string]bool{}
	for i, t := range all.Teams {
		if t.isBounded() && !isSeen[t.Name] {
			isSeen[t.Name] = true
			usable = append(usable, t)
			v.at("teams", i, t)
			v.areaReferences(t, all)
		}
	}
	x := newAreaIndex(usable)
	v.contestedAreas(x, all.Teams)
	report := func(list string, i int, o Object) verdict {
		found := x.check(o)
		for _, b := range found.breaches {
			v.at(list, i, o)
			v.crossErrorf(b.field, "%s", b.message)
		}
		return found
	}
	for i, u := range all.Upstreams {
		if u.Team != "" {
			report("upstreams", i, u)
		}
	}
	for i, l := range all.Limits {
		if l.Team != "" {
			report("limits", i, l)
		}
	}
	if !slices.ContainsFunc(all.Routes, hasTeam) {
		return all
	}
	all.Routes = slices.Clone(all.Routes)
	for i, r := range all.Routes {
		if !hasTeam(r) {
			continue
		}
		found := report("routes", i, r)
		if all.Routes[i] = found.joined; all.Routes[i] == nil {
			all.Routes[i] = &Route{Name: r.Name} // further errors would tell the team which objects others have
			continue
		}
		v.at("routes", i, r)
		v.usesOfIdentity(all.Routes[i])
		if reason := found.home.countedHeader(r, slices.Values(all.Limits)); reason != "" {
			v.crossErrorf("auth", "%s", reason)
		}
	}
	return all
}

// usesOfIdentity runs the checks of a team's route that depend on the auth, the plans or the tenants of its area.
func (v *validator) usesOfIdentity(joined *Route) {
	v.claimHeaders(joined)
	v.cacheClaims(joined)
	if joined.CellUpstreams != nil {
		v.needsTenant(joined, "cell_upstreams")
	}
	if joined.PlanUpstreams != nil {
		v.needsTenant(joined, "plan_upstreams")
	}
	hasScopes := func(a Auth) bool { return a.APIKey != nil && a.APIKey.Scopes != nil }
	if slices.ContainsFunc(joined.Auth, hasScopes) {
		v.needsPlans(joined, "auth")
	}
}

// areaReferences checks the objects that the areas of the current team name.
func (v *validator) areaReferences(t *Team, all Objects) {
	for i := range t.Areas {
		a := &t.Areas[i]
		at := check.Element("areas", i) + "."
		for j, name := range a.Limits {
			isUsable := func(l *Limit) bool { return l.Name == name && l.Descriptor == nil }
			if field := at + check.Element("limits", j); t.Owns(name) {
				v.crossErrorf(field, "the team could change the limit %q: name a limit of the operators", name)
			} else if !slices.ContainsFunc(all.Limits, isUsable) {
				v.crossErrorf(field, "limit %q does not exist, or has a descriptor", name)
			}
		}
		for j, name := range a.Tenants {
			if !slices.ContainsFunc(all.Tenants, func(tenant *Tenant) bool { return tenant.Name == name }) {
				v.crossErrorf(at+check.Element("tenants", j), "tenant %q does not exist", name)
			}
		}
		for j, name := range a.Listeners {
			if slices.ContainsFunc(all.Listeners, func(l *Listener) bool { return l.Name == name && l.IsTCP() }) {
				v.crossErrorf(at+check.Element("listeners", j), "an area cannot carry TCP connections")
			}
		}
		if a.TLSAsk != "" {
			v.areaAskConflicts(at+"tls_ask", a.asRoute(t), all)
		}
	}
}

// areaAskConflicts is tlsAskConflicts for an area.
func (v *validator) areaAskConflicts(field string, area *Route, all Objects) {
	others := slices.Clone(all.Routes)
	for _, t := range all.Teams {
		for i := range t.Areas {
			others = append(others, t.Areas[i].asRoute(t))
		}
	}
	patterns := area.hostPatterns()
	isShared := func(pattern string) bool { return slices.Contains(patterns, pattern) }
	for _, r := range others {
		if r.TLSAsk != "" && r.TLSAsk != area.TLSAsk && slices.ContainsFunc(r.hostPatterns(), isShared) {
			v.crossErrorf(field, "%s has another URL for these hosts: use the same URL, or different wildcards", r.Name)
			return
		}
	}
}

// contestedAreas reports two areas with the same host and prefix, at both teams, because an edit may write only one.
func (v *validator) contestedAreas(x *areaIndex, teams []*Team) {
	for _, c := range x.claims {
		if c.rival == nil {
			continue
		}
		for _, pair := range [][2]*compiledArea{{c.area, c.rival}, {c.rival, c.area}} {
			own, other := pair[0], pair[1]
			v.at("teams", slices.Index(teams, own.team), own.team)
			v.crossErrorf(check.Element("areas", own.position),
				"%s is also in areas[%d] of the team %s: two areas cannot have the same host and path prefix",
				c, other.position, other.team.Name)
		}
	}
}

// withTeamKeys returns spec as a node would store it: with the key team in each object that has the prefix of a team.
func (s *Spec) withTeamKeys() *Spec {
	if len(s.Teams) == 0 {
		return s
	}
	teams := indexByName(pointers[Team](s.Teams))
	set := func(name string, team *string) {
		prefix, _, _ := strings.Cut(name, ".")
		if t := teams[prefix]; t != nil && t.Owns(name) && *team == "" {
			*team = t.Name
		}
	}
	out := *s
	out.Routes = slices.Clone(s.Routes)
	out.Upstreams = slices.Clone(s.Upstreams)
	out.Limits = slices.Clone(s.Limits)
	for i := range out.Routes {
		set(out.Routes[i].Name, &out.Routes[i].Team)
	}
	for i := range out.Upstreams {
		set(out.Upstreams[i].Name, &out.Upstreams[i].Team)
	}
	for i := range out.Limits {
		set(out.Limits[i].Name, &out.Limits[i].Team)
	}
	return &out
}

// lostTo names the team whose areas get all requests of a match, or returns "".
func (t *Table) lostTo(r *CompiledRoute, m *match.Match[CompiledRoute]) (team string) {
	if t.teams == nil || r.comesFirst() || r.Broken != "" {
		return ""
	}
	for _, host := range r.conditions.Hosts {
		c := t.teams.claimAround(host, m)
		if c == nil || c.area.spec == r.home {
			return ""
		}
		team = c.area.team.Name
	}
	return team
}

// claimAround returns the narrowest claim that contains all paths of a match as they are written, or nil.
func (x *areaIndex) claimAround(host string, m *match.Match[CompiledRoute]) *claim {
	path, _ := m.Path()
	if m.HasPattern() {
		path = m.Beginning()
		path = path[:strings.LastIndexByte(path, '/')+1]
	}
	c, _ := x.written.Find(&match.Request{Host: []byte(host), Path: []byte(path)})
	return c
}
