package routetable

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/guard"
	"github.com/meshgw/meshgw/routetable/match"
)

// areaIndex finds the area of a request or a route. It depends on nothing but the declarations of the teams, so no change
// by a team can move a request into or out of an area. It is immutable.
type areaIndex struct {
	teams  map[string]*Team
	areas  []*compiledArea // in the order of the declarations
	claims []*claim

	written, folded match.Index[claim] // for paths as they are sent, and in lower case
	hasCapitals     bool
	longestPrefix   int
}

// compiledArea is an Area with its place in the declarations.
type compiledArea struct {
	spec     *Area
	team     *Team
	teamAt   int            // the position of team among the declarations
	position int            // in team.Areas
	rule     *CompiledRoute // the area as a route without an action, which is never matched
}

// A claim is one host with one path prefix of an area.
type claim struct {
	area   *compiledArea
	host   string
	prefix string        // canonical, without a final slash
	rival  *compiledArea // another area with the same host and prefix, which only a merge can bring about

	conditions match.Route[claim]
}

func newAreaIndex(teams []*Team) *areaIndex {
	x := &areaIndex{teams: indexByName(teams)}
	taken := map[[2]string]*claim{}
	for i, team := range teams {
		for j := range team.Areas {
			spec := &team.Areas[j]
			area := &compiledArea{spec: spec, team: team, teamAt: i, position: j, rule: guardsOf(spec.asRoute(team))}
			x.areas = append(x.areas, area)
			for _, host := range match.Hosts(spec.Hosts) {
				for _, prefix := range spec.prefixes() {
					x.add(newClaim(area, host, prefix), taken)
				}
			}
		}
	}
	var written, folded []*match.Route[claim]
	for _, c := range x.claims {
		lower := c.conditions.Folded()
		written = append(written, &c.conditions)
		folded = append(folded, lower)
		x.hasCapitals = x.hasCapitals || lower != &c.conditions
		x.longestPrefix = max(x.longestPrefix, len(c.prefix))
	}
	byPrefix := func(a, b *claim) (string, int) { return "", strings.Compare(b.prefix, a.prefix) }
	x.written = x.written.Update(slices.Values(written), slices.Values(written), byPrefix)
	x.folded = x.folded.Update(slices.Values(folded), slices.Values(folded), byPrefix)
	return x
}

func (x *areaIndex) add(c *claim, taken map[[2]string]*claim) {
	key := [2]string{c.host, c.prefix}
	switch earlier := taken[key]; {
	case earlier == nil:
		taken[key] = c
		x.claims = append(x.claims, c)
	case earlier.area != c.area:
		earlier.rival = c.area
	}
}

func newClaim(area *compiledArea, host, prefix string) *claim {
	c := &claim{area: area, host: host}
	m := match.Match[claim]{Of: c}
	m.PathPrefix(prefix)
	c.prefix, _ = m.Path()
	c.conditions = match.Route[claim]{Hosts: []string{host}, Matches: []match.Match[claim]{m}}
	return c
}

// String returns the host and the prefix, such as api.example.com/v1.
func (c *claim) String() string { return c.host + cmp.Or(c.prefix, "/") }

// precedes reports whether c is narrower than other, which may be nil. Both must fit one host.
func (c *claim) precedes(other *claim) bool {
	if other == nil {
		return true
	}
	if c.host == other.host {
		return len(c.prefix) > len(other.prefix)
	}
	return match.HostMatches(other.host, c.host)
}

// find returns the narrowest claim that contains some spelling of a path, or nil. asSent is the narrowest claim that
// contains the path as it is. host may be a pattern.
func (x *areaIndex) find(host, path []byte) (found, asSent *claim) {
	asSent, _ = x.written.Find(&match.Request{Host: host, Path: path})
	if !x.hasCapitals && !guard.HasOtherReadings(path) {
		return asSent, asSent
	}
	found = x.narrowestReading(host, path, asSent)
	if found != asSent && asSent != nil && x.isSpellingIn(found, host, asSent.prefix) {
		return asSent, asSent
	}
	return found, asSent
}

// narrowestReading returns the narrowest of best, which may be nil, and the claims that contain a reading of a path.
func (x *areaIndex) narrowestReading(host, path []byte, best *claim) *claim {
	guard.EachReading(path, x.longestPrefix, func(reading []byte) {
		if c, _ := x.folded.Find(&match.Request{Host: host, Path: reading}); c != nil && c.precedes(best) {
			best = c
		}
	})
	return best
}

// isSpellingIn reports whether the path or prefix of another object is itself a spelling of a path of c.
func (x *areaIndex) isSpellingIn(c *claim, host []byte, path string) bool {
	return path != "" && x.narrowestReading(host, []byte(path), nil) == c
}

// leaves reports whether a server may resolve a path such as /a/..;/b to a path outside of c.
func (x *areaIndex) leaves(c *claim, host, path []byte) bool {
	if !bytes.Contains(path, []byte("..")) {
		return false
	}
	resolved, _ := x.find(host, guard.BarePath(path))
	return resolved != c
}

// homeOf returns the narrowest area that contains all hosts and paths of a route, or nil.
func (x *areaIndex) homeOf(r *Route) *compiledArea {
	var common []*compiledArea
	paths := r.fixedPaths()
	for _, host := range match.Hosts(r.Hosts) {
		for _, path := range paths {
			around := x.areasAround([]byte(host), []byte(path))
			if common == nil {
				common = around
			}
			common = slices.DeleteFunc(common, func(a *compiledArea) bool { return !slices.Contains(around, a) })
			if len(common) == 0 {
				return nil
			}
		}
	}
	// Of two areas that contest the same place, each is the home of its own team's routes.
	if found, _ := x.find([]byte(match.Hosts(r.Hosts)[0]), []byte(paths[0])); found.area == common[0] {
		if found.rival != nil && found.rival.team.Name == r.Team {
			return found.rival
		}
	}
	return common[0]
}

// areasAround returns the areas that contain a path of a host, the narrowest first.
func (x *areaIndex) areasAround(host, path []byte) (areas []*compiledArea) {
	if found, asSent := x.find(host, path); found != asSent {
		areas = append(areas, found.area)
	}
	for m := range x.written.Candidates(&match.Request{Host: host, Path: path}) {
		areas = append(areas, m.Of.area)
	}
	return areas
}

// fixedPaths returns the path, the prefix or the pattern's fixed beginning of each match.
func (r *Route) fixedPaths() []string {
	if len(r.Match) == 0 {
		return []string{"/"}
	}
	paths := make([]string, len(r.Match))
	for i := range r.Match {
		if pattern := r.Match[i].PathRegex; pattern != "" {
			paths[i] = match.FixedBeginning(canonical.Pattern(pattern))
		} else {
			var m match.Match[CompiledRoute]
			compilePath(&m, r.Match[i].paths())
			paths[i], _ = m.Path()
		}
		paths[i] = cmp.Or(paths[i], "/")
	}
	return paths
}

func (a *Area) prefixes() []string {
	if len(a.PathPrefixes) == 0 {
		return []string{"/"}
	}
	return a.PathPrefixes
}

// asRoute returns a route without an action that has the keys of the area, and shares their memory. Its name is
// team/NAME, which no other route can have.
func (a *Area) asRoute(team *Team) *Route {
	r := &Route{
		Name:           team.ID().String(),
		Hosts:          a.Hosts,
		Listeners:      a.Listeners,
		TLS:            a.TLS,
		TLSAsk:         a.TLSAsk,
		AllowHTTP:      a.AllowHTTP,
		Allow:          a.Allow,
		Deny:           a.Deny,
		Auth:           a.Auth,
		Satisfy:        a.Satisfy,
		Tenants:        a.Tenants,
		Plans:          a.Plans,
		Limits:         a.Limits,
		IgnoreWarnings: a.IgnoreWarnings,
	}
	for _, prefix := range a.PathPrefixes {
		r.Match = append(r.Match, Match{PathPrefix: prefix})
	}
	return r
}

// join returns a copy of a route with the keys of its home. The area's methods of authentication come first, so that the
// team's auth service sees only requests that have passed them.
func (a *Area) join(written *Route) *Route {
	r := *written
	r.Listeners = a.Listeners
	r.TLS = a.TLS
	r.AllowHTTP = a.AllowHTTP
	r.Limits = slices.Clip(r.Limits)
	for _, name := range a.Limits {
		if !slices.Contains(r.Limits, name) {
			r.Limits = append(r.Limits, name)
		}
	}
	if r.Allow == nil || len(r.Allow.CIDRs) == 0 {
		r.Allow = a.Allow
	}
	if r.Deny == nil {
		r.Deny = a.Deny
	} else if a.Deny != nil {
		r.Deny = &CIDRs{slices.Concat(r.Deny.CIDRs, a.Deny.CIDRs)}
	}
	if len(r.Tenants)+len(r.Plans) == 0 {
		r.Tenants = a.Tenants
		r.Plans = a.Plans
	}
	switch {
	case len(r.Auth) == 0:
		r.Auth = a.Auth
		r.Satisfy = a.Satisfy
	case len(a.Auth) > 0:
		r.Auth = slices.Concat(a.Auth, slices.DeleteFunc(slices.Clone(r.Auth), a.hasMethod))
		r.Satisfy = "all"
	}
	return &r
}

func (a *Area) hasMethod(method Auth) bool {
	return slices.ContainsFunc(a.Auth, func(own Auth) bool { return reflect.DeepEqual(own, method) })
}

// guardsOf compiles as much of a route as MissingGuard compares.
func guardsOf(r *Route) *CompiledRoute {
	return &CompiledRoute{
		Name:    r.Name,
		Spec:    r,
		Allow:   parseCIDRs(r.Allow),
		Deny:    parseCIDRs(r.Deny),
		Auth:    compileAuth(r.Auth),
		Tenants: slices.Sorted(slices.Values(r.Tenants)),
		Plans:   slices.Sorted(slices.Values(r.Plans)),
	}
}
