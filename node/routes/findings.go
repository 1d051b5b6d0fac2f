package routes

import (
	"fmt"
	"maps"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/match"
)

// Findings reports the upstreams whose certificates are not verified, and the problems of teams.
func (r *Routes) Findings() []api.Finding {
	t := r.Table()
	return slices.Concat(
		UnverifiedFindings(Unverified(t)),
		r.nodesWithoutTeams(t),
		areaClashes(t),
		brokenTeamRoutes(t),
		removedTeams(r.store.RemovedTeams()),
	)
}

// Unverified returns the first upstreams of a table whose endpoints may show any certificate.
func Unverified(t *routetable.Table) (upstreams []string) {
	hasTLS := func(a routetable.Address) bool { return a.TLS }
	for _, u := range t.CompiledUpstreams() {
		if u.TLS.InsecureSkipVerify && slices.ContainsFunc(u.Endpoints, hasTLS) && len(upstreams) < doctor.MaxPerCode {
			upstreams = append(upstreams, u.Name)
		}
	}
	return upstreams
}

// UnverifiedFindings describes the result of Unverified for the doctor.
func UnverifiedFindings(upstreams []string) (all []api.Finding) {
	for _, name := range upstreams {
		all = append(all, api.Finding{
			Code: "upstream_unverified",
			What: "upstream " + name + " accepts every certificate (insecure_skip_verify): " +
				"an attacker on the network can read and change the requests",
			Next: "meshgw routes get # set tls.ca to the CA that verifies the endpoints",
		})
	}
	return all
}

// nodesWithoutTeams reports the members whose release does not know the teams of a table.
func (r *Routes) nodesWithoutTeams(t *routetable.Table) []api.Finding {
	if len(t.Teams()) == 0 {
		return nil
	}
	var texts []string
	for _, node := range r.mesh.OlderNodes() {
		texts = append(texts, node+" runs a release without teams, so it ignores their areas and guards, "+
			"and answers 503 for their routes: upgrade it")
	}
	return doctor.Each("teams_unsupported", texts, "meshgw status")
}

// areaClashes reports the hosts and prefixes that two teams have. Only a merge of concurrent changes can cause that.
func areaClashes(t *routetable.Table) []api.Finding {
	var texts []string
	owners := map[string]string{}
	for _, area := range t.AreaRoutes() {
		team := routetable.ParseID(area.Name).Name
		for _, place := range placesOf(area.Spec) {
			if other := owners[place]; other != "" && other != team {
				const format = "%s answers 503, because concurrent changes gave it to the teams %s and %s"
				texts = append(texts, fmt.Sprintf(format, place, other, team))
			}
			owners[place] = team
		}
	}
	const next = "meshgw routes get # save it, remove one of the areas, then: meshgw routes apply FILE"
	return doctor.Each("area_clash", texts, next)
}

// placesOf returns each host of an area with each of its prefixes, in canonical form, such as api.example.com/v1.
func placesOf(area *routetable.Route) (all []string) {
	for _, host := range match.Hosts(area.Hosts) {
		if len(area.Match) == 0 {
			all = append(all, host)
		}
		for i := range area.Match {
			var m match.Match[routetable.CompiledRoute]
			m.PathPrefix(area.Match[i].PathPrefix)
			prefix, _ := m.Path()
			all = append(all, host+prefix)
		}
	}
	return all
}

// brokenTeamRoutes has one finding for each declared team that has routes which respond with 503.
func brokenTeamRoutes(t *routetable.Table) (all []api.Finding) {
	const shown = 5
	broken := map[string][]string{}
	for _, rule := range t.CompiledRoutes() {
		if team := rule.Spec.Team; rule.Broken != "" && t.Team(team) != nil {
			broken[team] = append(broken[team], rule.Name)
		}
	}
	for _, team := range firstKeys(broken) {
		names := broken[team]
		const format = "team %s has %s that can only answer 503 (%s); %s: %s"
		count := prose.Count(len(names), "route")
		first := t.CompiledRoute(names[0])
		all = append(all, api.Finding{
			Code: "team_route_broken",
			What: fmt.Sprintf(format, team, count, prose.List(names, shown), first.Name, first.Broken),
			Next: "meshgw team show --team " + printable.ShellWord(team) + " # then correct the routes or the team",
		})
	}
	return all
}

func removedTeams(objects map[string]int) (all []api.Finding) {
	for _, team := range firstKeys(objects) {
		const format = "team %s was removed, and has left %s that no node serves"
		all = append(all, api.Finding{
			Code: "team_removed",
			What: fmt.Sprintf(format, team, prose.Count(objects[team], "object")),
			Next: "echo '{routes: [], upstreams: [], limits: []}' | meshgw routes apply - --prune --team " +
				printable.ShellWord(team),
		})
	}
	return all
}

// firstKeys returns as many keys as the doctor shows for one code, in order.
func firstKeys[V any](m map[string]V) []string {
	keys := slices.Sorted(maps.Keys(m))
	return keys[:min(len(keys), doctor.MaxPerCode)]
}
