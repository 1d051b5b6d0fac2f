package routetable

import (
	"cmp"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/sched/yield"
)

// compiledTeams is what a table needs only if it has teams, or objects of removed teams.
type compiledTeams struct {
	*areaIndex

	first    *routeSet            // the operators' routes that come first in every area
	sets     []*routeSet          // the routes of each team, in the order of the declarations
	byName   map[string]*routeSet // the same by the team's name
	declared []*CompiledRoute     // see Table.DeclaredRoutes

	// These rules respond with 503 in place of a team's route.
	astray, contested *CompiledRoute
}

// Teams returns the declarations of all teams, sorted by name.
func (t *Table) Teams() []*Team { return t.declarations }

// Team returns the declaration of the team with that name, or nil.
func (t *Table) Team(name string) *Team {
	if t.teams == nil {
		return nil
	}
	return t.teams.teams[name]
}

// IsEmpty reports whether the table has neither routes nor teams.
func (t *Table) IsEmpty() bool { return len(t.rules)+len(t.declarations) == 0 }

// DeclaredRoutes returns the routes that decide what the nodes do for a whole host, such as getting a certificate. These
// are the routes that belong to no team, and one route for each area. The route of an area has the name team/NAME and
// the area's keys, but no action and no Index.
func (t *Table) DeclaredRoutes() []*CompiledRoute {
	if t.teams == nil {
		return t.rules
	}
	return t.teams.declared
}

// AreaRoutes returns the routes of the areas among DeclaredRoutes.
func (t *Table) AreaRoutes() []*CompiledRoute {
	if t.teams == nil {
		return nil
	}
	return t.teams.declared[:len(t.teams.areas)]
}

// ObjectID returns the object that r is made from. For the route of an area, that is the team's declaration.
func (r *CompiledRoute) ObjectID() ID {
	if name, isArea := strings.CutPrefix(r.Name, KindTeam+"/"); isArea {
		return ID{KindTeam, name}
	}
	return r.Spec.ID()
}

// Written returns the route as it is stored. It differs from Spec only for a team's route.
func (r *CompiledRoute) Written() *Route { return r.written }

// IsTeamsMethod reports whether a team has chosen a method of authentication, which must be an element of r.Auth.
func (r *CompiledRoute) IsTeamsMethod(method *Auth) bool {
	if r.home == nil {
		return false
	}
	for i := len(r.home.Auth); i < len(r.Auth); i++ {
		if &r.Auth[i] == method {
			return true
		}
	}
	return false
}

// comesFirst reports whether r gets its requests in the areas of teams too.
func (r *CompiledRoute) comesFirst() bool {
	return precedenceOf(r.Spec) > 0 && r.program == "" && r.Spec.Team == ""
}

// areaIndex returns the index of the new table's areas.
func (c *compiler) areaIndex() *areaIndex {
	switch {
	case c.teams != nil:
	case c.old.teams != nil && c.hasSameTeams:
		c.teams = &compiledTeams{areaIndex: c.old.teams.areaIndex}
	default:
		c.teams = &compiledTeams{areaIndex: newAreaIndex(c.declarations)}
	}
	return c.teams.areaIndex
}

// admits reports whether an upstream or a limit may be served. One that breaks a rule of its team is left out of the
// table, so that no node calls its endpoints. wasServed says that the old table has the same object.
func (c *compiler) admits(o Object, wasServed bool) bool {
	if TeamOf(o) == "" || (wasServed && c.hasSameTeams) {
		return true
	}
	v := c.areaIndex().check(o)
	if len(v.breaches) > 0 {
		c.refused[o.ID()] = v.reason()
	}
	return len(v.breaches) == 0
}

// compileTeamRoute compiles a route with the keys of its home. A route that breaks a rule keeps only its conditions, so
// that it responds with 503 and nodes open or call nothing for it.
func (c *compiler) compileTeamRoute(route *Route) *CompiledRoute {
	v := c.areaIndex().check(route)
	spec := v.joined
	if spec == nil {
		spec = &Route{
			Name:       route.Name,
			Team:       route.Team,
			Hosts:      route.Hosts,
			Match:      route.Match,
			Precedence: route.Precedence,
			Created:    route.Created,
			Respond:    &Respond{Status: 503},
		}
	}
	r := c.compileRoute(spec)
	if v.joined == nil {
		r.Broken = v.reason()
		return r
	}
	r.home = v.home.spec
	if r.Broken != "" {
		r.Broken = cmp.Or(c.whyRefused(spec), r.Broken)
	} else if reason := v.home.countedHeader(route, r.limitSpecs); reason != "" {
		r.Broken = reason
	}
	return r
}

// limitSpecs yields the limits of r as they are stored.
func (r *CompiledRoute) limitSpecs(yield func(*Limit) bool) {
	for _, l := range r.Limits {
		if !yield(l.Spec) {
			return
		}
	}
}

// whyRefused names an object of a route that admits has left out, or returns "".
func (c *compiler) whyRefused(r *Route) string {
	first := func(kind string, names []string) string {
		for _, name := range names {
			if id := (ID{kind, name}); c.refused[id] != "" {
				return id.String() + " breaks a rule of its team: " + c.refused[id]
			}
		}
		return ""
	}
	return cmp.Or(first(KindUpstream, r.upstreams()), first(KindLimit, r.Limits))
}

// keepsVerdict reports whether the rules for teams say the same about an unchanged route as in the old table.
func (c *compiler) keepsVerdict(r *CompiledRoute) bool {
	if r.Spec.Team == "" || c.hasSameTeams {
		return true
	}
	if r.Broken != "" {
		return false
	}
	home := c.areaIndex().homeOf(r.written)
	return home != nil && home.spec == r.home && home.team == c.old.Team(r.Spec.Team)
}

// indexRoutes prepares the lookups. changed has the rules that are in only one of the two tables.
func (c *compiler) indexRoutes(changed []*CompiledRoute) {
	if len(c.declarations) == 0 && !slices.ContainsFunc(c.rules, belongsToTeam) {
		c.teams = nil
		c.outside.update(&c.old.outside, c.rules, slices.DeleteFunc(changed, belongsToTeam), c.ruleIndexLimit)
		return
	}
	areas := c.areaIndex()
	c.teams.astray = c.standIn("the route that matches it belongs to another area")
	c.teams.contested = c.standIn("two areas have the same host and path prefix")
	c.indexTeams(changed)
	others := slices.DeleteFunc(slices.Clone(c.rules), belongsToTeam)
	c.outside.update(&c.old.outside, others, slices.DeleteFunc(changed, belongsToTeam), c.ruleIndexLimit)
	for _, area := range areas.areas {
		c.teams.declared = append(c.teams.declared, area.rule)
	}
	c.teams.declared = append(c.teams.declared, others...)
}

func belongsToTeam(r *CompiledRoute) bool { return r.Spec.Team != "" }

// standIn returns a rule without a name that responds with 503.
func (c *compiler) standIn(reason string) *CompiledRoute {
	r := c.compileRoute(&Route{Respond: &Respond{Status: 503}})
	r.written = r.Spec
	r.Broken = reason
	r.Index = c.ruleIndexLimit
	c.ruleIndexLimit++
	r.describeGuards()
	return r
}

// indexTeams builds the sets of the teams whose routes have changed, and takes the other sets from the old table.
func (c *compiler) indexTeams(changed []*CompiledRoute) {
	teams := c.teams
	var reusable map[string]*routeSet
	if old := c.old.teams; old != nil && !slices.ContainsFunc(changed, (*CompiledRoute).comesFirst) {
		teams.first = old.first
		reusable = old.byName
	} else {
		first := slices.DeleteFunc(slices.Clone(c.rules), func(r *CompiledRoute) bool { return !r.comesFirst() })
		teams.first = newRouteSet(nil, first, c.ruleIndexLimit)
	}
	stale := map[string][]*CompiledRoute{}
	for _, r := range changed {
		stale[r.Spec.Team] = nil
	}
	for _, team := range c.declarations {
		if reusable[team.Name] == nil {
			stale[team.Name] = nil
		}
	}
	for _, r := range c.rules {
		if rules, isStale := stale[r.Spec.Team]; isStale && belongsToTeam(r) {
			stale[r.Spec.Team] = append(rules, r)
		}
	}
	teams.byName = make(map[string]*routeSet, len(c.declarations))
	for _, team := range c.declarations {
		set := reusable[team.Name]
		if rules, isStale := stale[team.Name]; isStale {
			yield.ToRequests()
			set = newRouteSet(teams.first, rules, c.ruleIndexLimit)
		}
		teams.sets = append(teams.sets, set)
		teams.byName[team.Name] = set
	}
}
