package routetable

import "github.com/meshgw/meshgw/routetable/match"

// A place is where a request lies among the areas. The zero value is outside all areas.
type place struct {
	*claim
	isRespelled bool // the area contains the path only as another spelling of its own paths
}

// TeamAt returns the name of the team whose area contains r, or "" if r is in no area. It does not allocate for a path
// without semicolons and encoded slashes.
func (t *Table) TeamAt(r *Request) string {
	if at := t.placeOf(r); at.claim != nil {
		return at.area.team.Name
	}
	return ""
}

func (t *Table) placeOf(r *Request) place {
	if t.teams == nil {
		return place{}
	}
	found, asSent := t.teams.find(r.Host, r.Path)
	if found != nil && asSent == nil && t.hasOperatorsSpelling(r, found) {
		return place{}
	}
	return place{found, found != asSent}
}

// hasOperatorsSpelling reports whether an operator's route names the very spelling by which c would contain r.
func (t *Table) hasOperatorsSpelling(r *Request, c *claim) bool {
	request := r.forMatch()
	for m := range t.outside.index.Candidates(request) {
		path, _ := m.Path()
		if m.Of.program == "" && m.Admits(request) && t.teams.isSpellingIn(c, r.Host, path) {
			return true
		}
	}
	return false
}

// setAt returns the routes that can get a request in a place.
func (t *Table) setAt(at place) *routeSet {
	switch {
	case at.claim == nil:
		return &t.outside
	case at.rival != nil:
		return t.teams.first
	}
	return t.teams.sets[at.area.teamAt]
}

// setOf is like setAt, for a request that has matched rule. It spares most requests a second search for the area.
func (t *Table) setOf(r *Request, rule *CompiledRoute) *routeSet {
	switch {
	case t.teams == nil:
	case rule.home != nil:
		return t.teams.byName[rule.Spec.Team]
	case rule.comesFirst():
		return t.setAt(t.placeOf(r))
	}
	return &t.outside
}

// confine returns the rule that serves a request, or nil. winner is what the set of its place has found, and may be
// nil. This is the only way to a team's route, which so gets no request that lacks the guards of the request's area.
func (t *Table) confine(r *Request, at place, winner *CompiledRoute) *CompiledRoute {
	switch {
	case at.claim == nil:
		return winner
	case winner == nil && at.rival != nil:
		return t.teams.contested
	case winner == nil || !belongsToTeam(winner):
		return winner
	case t.teams.leaves(at.claim, r.Host, r.Path):
		return nil
	case winner.home == at.area.spec || winner.home == nil: // a route without a home is broken
		return winner
	case at.isRespelled:
		return nil
	}
	return t.teams.astray
}

// staysInPlace reports whether r would be in the same area with another path. Otherwise it cannot be handed over.
func (t *Table) staysInPlace(r *Request, path []byte) bool {
	if t.teams == nil {
		return true
	}
	other := *r
	other.Path = path
	from, to := t.placeOf(r), t.placeOf(&other)
	return from.claim == to.claim || (from.claim != nil && to.claim != nil && from.area == to.area)
}

// evaluate compares r with every route that can get it. The first evaluation wins if its conditions hold.
func (t *Table) evaluate(r *Request, at place) []*match.Evaluation[CompiledRoute] {
	if at.claim != nil {
		first := match.Explain(conditionsOf(t.teams.first.rules), r.forMatch(), older)
		if len(first) > 0 && len(first[0].Failed) == 0 {
			return first[:1]
		}
	}
	return match.Explain(conditionsOf(t.setAt(at).rules), r.forMatch(), older)
}
