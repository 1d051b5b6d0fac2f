package routetable

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/routetable/check"
	"github.com/meshgw/meshgw/routetable/guard"
	"github.com/meshgw/meshgw/routetable/match"
)

// bypassesInTeams is Bypasses for the routes of teams. A route is compared only with the routes of its own home, because
// it can take requests from no other route.
func (t *Table) bypassesInTeams(isChanged func(*CompiledRoute) bool) (found []guard.Finding[CompiledRoute]) {
	for _, set := range t.teams.sets {
		if !slices.ContainsFunc(set.rules, isChanged) {
			continue
		}
		byHome := map[*Area][]*CompiledRoute{}
		for _, r := range set.rules {
			byHome[r.home] = append(byHome[r.home], r)
		}
		for _, r := range set.rules {
			if rules := byHome[r.home]; r.home != nil && rules[0] == r && len(rules) > 1 {
				alone := newRouteSet(nil, rules, t.ruleIndexLimit)
				found = append(found, alone.guards.Audit(isChanged, t.someListenersOf)...)
			}
		}
	}
	return found
}

// An opening says that an area takes requests from a protected route or area, and lacks one of its guards.
type opening struct {
	area      *compiledArea
	protected *CompiledRoute // an operator's route, or the rule of another area
	request   string
}

// bypassingAreas returns a warning for each opening that involves an object of part that isChanged selects. If part is
// nil, it returns the warnings for all openings, without a field.
func (t *Table) bypassingAreas(part *Spec, isChanged func(ID) bool) (warnings Problems) {
	if t.teams == nil {
		return nil
	}
	paths := changedByOperators(part, isChanged)
	if part != nil && len(paths) == 0 {
		return nil
	}
	isReported := map[opening]bool{}
	for _, o := range slices.Concat(t.teams.openedAreas(), t.openedRoutes()) {
		pair := opening{area: o.area, protected: o.protected}
		blamed := o.area.team.ID()
		path, isBlamed := paths[blamed]
		if isBlamed {
			path += "." + check.Element("areas", o.area.position)
		} else if part != nil {
			blamed = o.protectedID()
			path, isBlamed = paths[blamed]
		}
		if isReported[pair] || (part != nil && !isBlamed) {
			continue
		}
		isReported[pair] = true
		warnings = append(warnings, Problem{
			Severity: Warning,
			Name:     string(warnBypassed),
			Path:     path,
			Object:   blamed.String(),
			Message:  printable.Message("%s", o.text()),
		})
	}
	return warnings
}

// changedByOperators returns the paths in part of the teams and the operators' routes that isChanged selects.
func changedByOperators(part *Spec, isChanged func(ID) bool) map[ID]string {
	paths := map[ID]string{}
	if part == nil {
		return paths
	}
	for i := range part.Teams {
		if id := part.Teams[i].ID(); isChanged(id) {
			paths[id] = check.Element("teams", i)
		}
	}
	for i := range part.Routes {
		if id := part.Routes[i].ID(); part.Routes[i].Team == "" && isChanged(id) {
			paths[id] = check.Element("routes", i)
		}
	}
	return paths
}

func (o *opening) protectedID() ID {
	if strings.Contains(o.protected.Name, "/") {
		return ParseID(o.protected.Name)
	}
	return o.protected.Spec.ID()
}

func (o *opening) text() string {
	id := o.protectedID()
	owner := fmt.Sprintf("route %q", id.Name)
	cure := "give the area the same guards, or give the route precedence: 1"
	if id.Kind == KindTeam {
		owner = fmt.Sprintf("an area of the team %q", id.Name)
		cure = "give the area the same guards"
	}
	return fmt.Sprintf(
		"areas[%d] of the team %q takes %s without the %s of %s: %s. "+
			"If it is meant to, add exempt_from: [%s] to the area",
		o.area.position,
		o.area.team.Name,
		o.request,
		o.area.rule.MissingGuard(o.protected),
		owner,
		cure,
		strings.Join(append(slices.Clip(o.area.spec.ExemptFrom), o.protected.Name), ", "),
	)
}

// needsExemptionFrom reports whether the area lacks a guard of a route or of another area, and does not name it.
func (a *compiledArea) needsExemptionFrom(protected *CompiledRoute) bool {
	return !slices.Contains(a.spec.ExemptFrom, protected.Name) && a.rule.MissingGuard(protected) != noGuard
}

// openedAreas finds the areas that take requests from other areas without their guards.
func (x *areaIndex) openedAreas() (found []opening) {
	wildcards := slices.DeleteFunc(slices.Clone(x.claims), func(c *claim) bool { return c.host[0] != '*' })
	for _, c := range x.claims {
		paths := []string{c.prefix}
		for _, other := range wildcards { // a narrower host also wins over a longer prefix
			isBelow := strings.HasPrefix(other.prefix, c.prefix+"/")
			if isBelow && other.host != c.host && match.HostMatches(other.host, c.host) {
				paths = append(paths, other.prefix)
			}
		}
		for _, path := range paths {
			if loser := x.behind(c, path); loser != nil && c.area.needsExemptionFrom(loser.area.rule) {
				found = append(found, opening{c.area, loser.area.rule, c.host + cmp.Or(path, "/")})
			}
		}
		for _, loser := range x.respelledBy(c) {
			if c.area.needsExemptionFrom(loser.area.rule) {
				found = append(found, opening{c.area, loser.area.rule, c.String()})
			}
		}
	}
	return found
}

// respelledBy returns the claims of other areas that would contain the prefix of c only as another spelling of their
// paths, as /pay contains /PAY.
func (x *areaIndex) respelledBy(c *claim) (losers []*claim) {
	guard.EachReading([]byte(cmp.Or(c.prefix, "/")), x.longestPrefix, func(reading []byte) {
		for m := range x.folded.Candidates(&match.Request{Host: []byte(c.host), Path: reading}) {
			if m.Of.area == c.area {
				continue
			}
			if !strings.HasPrefix(c.prefix+"/", m.Of.prefix+"/") {
				losers = append(losers, m.Of)
			}
			return
		}
	})
	return losers
}

// behind returns the claim of another area that would get a path of the host of c without c. It returns nil if there is
// none, or if c does not get the path.
func (x *areaIndex) behind(c *claim, path string) *claim {
	isFirst := true
	for m := range x.written.Candidates(&match.Request{Host: []byte(c.host), Path: []byte(path)}) {
		if isFirst && m.Of != c {
			return nil
		}
		isFirst = false
		if m.Of.area != c.area {
			return m.Of
		}
	}
	return nil
}

// openedRoutes finds the areas that take requests from the protected routes of operators without their guards.
func (t *Table) openedRoutes() (found []opening) {
	search := match.NewSearch(&t.outside.index, len(t.rules))
	for _, r := range t.outside.rules {
		if !r.hasGuards() || r.comesFirst() || r.program != "" {
			continue
		}
		for i := range r.conditions.Matches {
			m := &r.conditions.Matches[i]
			if m.Prefix() == 0 && r.Respond != nil && r.Respond.Status == 404 {
				continue // a host's final 404 says the same as an area without routes
			}
			for _, c := range t.teams.claims {
				if request := t.takenRequest(search, c, m); request != "" {
					found = append(found, opening{c.area, r, request})
				}
			}
		}
	}
	return found
}

// takenRequest returns a request that c takes from a protected match and needs an exemption for, or "".
func (t *Table) takenRequest(search *match.Search[CompiledRoute], c *claim, m *match.Match[CompiledRoute]) string {
	beginning, prefix := m.Beginning(), strings.ToLower(c.prefix)
	mayOverlap := strings.HasPrefix(beginning, prefix) || strings.HasPrefix(prefix, beginning)
	if !mayOverlap || !c.area.needsExemptionFrom(m.Of) {
		return ""
	}
	area := &match.Match[CompiledRoute]{Of: c.area.rule, Precedence: maxPrecedence + 1}
	area.PathPrefix(c.prefix)
	for _, host := range m.Of.conditions.Hosts {
		if match.HostMatches(host, c.host) {
			host = c.host
		} else if !match.HostMatches(c.host, host) {
			continue
		}
		// A narrower area answers for itself, and so does the wider area from which c takes the requests.
		if around := t.teams.claimAround(host, m); around != nil && around != c && around.precedes(c) {
			continue
		}
		if t.teams.behind(c, c.prefix) != nil {
			continue
		}
		if path, exists := search.TakenPath(host, area, m, func(*CompiledRoute) bool { return true }); exists {
			return host + cmp.Or(path, c.prefix, "/")
		}
	}
	return ""
}

// displacedRoutes warns of the routes outside part that lose all requests of a match to a changed team of part.
func (t *Table) displacedRoutes(part *Spec, isChanged func(ID) bool) (warnings Problems) {
	if len(part.Teams) == 0 {
		return nil
	}
	paths := changedByOperators(part, isChanged)
	for _, r := range t.rules {
		if _, hasOwnWarning := paths[r.Spec.ID()]; hasOwnWarning || r.ignores(warnShadowed) {
			continue
		}
		for i := range r.conditions.Matches {
			team := ID{KindTeam, t.lostTo(r, &r.conditions.Matches[i])}
			if path, ok := paths[team]; ok {
				warnings = warnings.withWarning(warnShadowed, t.Team(team.Name), path,
					"the team's areas take all requests of match[%d] of route %q", i, r.Name)
			}
		}
	}
	return warnings
}
