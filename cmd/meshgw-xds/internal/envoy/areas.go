package envoy

import (
	"slices"
	"strings"

	route "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/match"
)

// Only a node chooses among the routes of a team and applies the guards of its area. Envoy therefore knows no route of a
// team, and sends the requests of all areas to the nodes before it tries a direct route.

// area is one path prefix of a team's area.
type area struct {
	team   string // empty for everyArea
	prefix string // canonical, in lower case and without a final slash; empty for all paths
}

// everyArea replaces the areas of a host if they are too many to list.
var everyArea = []area{{}}

// areasByHost returns the areas of each host pattern.
func areasByHost(t *routetable.Table) map[string][]area {
	all := map[string][]area{}
	for _, team := range t.Teams() {
		for i := range team.Areas {
			areas := prefixesOf(team.Name, &team.Areas[i])
			for _, host := range match.Hosts(team.Areas[i].Hosts) {
				all[host] = append(all[host], areas...)
			}
		}
	}
	return all
}

func prefixesOf(team string, spec *routetable.Area) (all []area) {
	if len(spec.PathPrefixes) == 0 {
		return []area{{team: team}}
	}
	for _, written := range spec.PathPrefixes {
		var m tableMatch
		m.PathPrefix(written)
		all = append(all, area{team, m.Beginning()})
	}
	return all
}

// areasFor returns the areas that can contain the requests of a host pattern. hostCount is the number of all patterns.
func areasFor(host string, byHost map[string][]area, hostCount int) []area {
	var copies []area
	for _, wider := range widerPatterns(host) {
		if (len(copies)+len(byHost[wider]))*hostCount > maxCopies {
			return everyArea
		}
		copies = append(copies, byHost[wider]...)
	}
	return slices.Concat(byHost[host], copies)
}

// whyInArea returns the obstacle of a match without a pattern if all of its paths lie in one of the areas, or "".
func whyInArea(m *tableMatch, areas []area) string {
	path := m.Beginning()
	for _, a := range areas {
		rest, begins := strings.CutPrefix(path, a.prefix)
		switch {
		case !begins || (rest != "" && rest[0] != '/'):
		case a.team == "":
			return "hosts: too many areas of teams apply"
		default:
			return "match: it lies in an area of the team " + a.team
		}
	}
	return ""
}

// areaRoutes returns the routes that send every plain spelling of the areas' paths to the nodes. A host that lies in an
// area as a whole has no direct route, and so needs none of them.
func areaRoutes(areas []area) (all []*route.Route) {
	for _, a := range areas {
		if !isPlainPath(a.prefix) {
			continue // the gates take its requests
		}
		for _, m := range []*route.RouteMatch{segmentsFrom(a.prefix), textFrom(a.prefix + ".")} {
			m.CaseSensitive = wrapperspb.Bool(false)
			all = append(all, byIdempotence(routetable.KindTeam+"/"+a.team, m, nil, toNodes)...)
		}
	}
	return all
}
