package endpointdrains

import (
	"net/http"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/routetable"
)

// A team drains an endpoint only for its own upstreams, as if it had listed them.

// checkOwnUpstreams rejects a team's request that names the upstreams of others.
func checkOwnUpstreams(team string, ask api.EndpointScope) error {
	for _, name := range ask.Upstreams {
		if team != "" && !strings.HasPrefix(name, team+".") {
			return api.NewProblem(http.StatusForbidden, "upstream %.100q does not belong to team %s", name, team)
		}
	}
	return nil
}

// teamsDrainScope confines a drain to the upstreams of a team. Without a team, it returns ask.
func teamsDrainScope(team string, ask api.EndpointScope, table *routetable.Table) (api.EndpointScope, error) {
	if team == "" {
		return ask, nil
	}
	if err := checkOwnUpstreams(team, ask); err != nil {
		return ask, err
	}
	own := upstreamsOfTeam(table, team, canonical(ask.URL))
	if len(own) == 0 {
		return ask, api.NewProblem(http.StatusNotFound, "no upstream of team %s has an endpoint %s", team, ask.URL)
	}
	if ask.Upstreams == nil {
		ask.Upstreams = own
	}
	return ask, nil
}

// upstreamsOfTeam returns the names of a team's upstreams that list a URL.
func upstreamsOfTeam(table *routetable.Table, team, url string) (names []string) {
	for _, u := range usersOf(table, url) {
		if u.Spec.Team == team {
			names = append(names, u.Name)
		}
	}
	return names
}

// teamsUndrainScope confines an undrain to the upstreams that the caller reaches.
func teamsUndrainScope(r *admincalls.Request, ask api.EndpointScope, current index) api.EndpointScope {
	if r.Caller.Team == "" || ask.Upstreams != nil {
		return ask
	}
	ask.Upstreams = []string{} // nil would select all upstreams
	for s := range current {
		if r.Reaches(s.upstream) {
			ask.Upstreams = append(ask.Upstreams, s.upstream)
		}
	}
	return ask
}

// withoutForeignNames replaces the names of the upstreams that the caller does not reach with one general entry.
func withoutForeignNames(r *admincalls.Request, upstreams []string) []string {
	own := slices.DeleteFunc(slices.Clone(upstreams), func(name string) bool { return !r.Reaches(name) })
	if len(own) < len(upstreams) {
		own = append(own, "upstreams outside team "+r.Caller.Team)
	}
	return own
}

// list returns the drains. A team gets those that affect its upstreams.
func (d *Drains) list(r *admincalls.Request) (any, error) {
	table := d.cfg.Table()
	return slices.DeleteFunc(d.index.Load().list(), func(drain api.EndpointDrain) bool {
		if r.Reaches(drain.Upstream) {
			return false
		}
		return drain.Upstream != "" || len(upstreamsOfTeam(table, r.Caller.Team, drain.URL)) == 0
	}), nil
}
