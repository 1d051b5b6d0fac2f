package routetable

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

// LostRequests returns a warning for each route that gets fewer requests in next than in old, because the two tables
// declare different teams.
func LostRequests(old, next *Table) (warnings Problems) {
	moved := append(placesOnlyIn(next, old), placesOnlyIn(old, next)...)
	for _, r := range next.rules {
		before := old.CompiledRoute(r.Name)
		if before == nil || before.Broken != "" || r.TCP {
			continue
		}
		loss := lossOf(r.Spec, moved, old, next)
		if r.Spec.Team != "" && next.Team(r.Spec.Team) == nil {
			loss = "is no longer served, because team " + r.Spec.Team + " is removed"
		} else if loss == "" && r.Broken != "" {
			loss = "answers 503 from now on: " + r.Broken
		}
		if loss != "" {
			message := fmt.Sprintf("route %s %s", r.Name, loss)
			warnings = append(warnings, Problem{Severity: Warning, Object: r.Spec.ID().String(), Message: message})
		}
	}
	return warnings
}

// teamPlace is one host and one path prefix of a team's area. An empty host is every host.
type teamPlace struct{ team, host, prefix string }

func (t *Table) teamPlaces(yield func(teamPlace) bool) {
	for _, team := range t.Teams() {
		for i := range team.Areas {
			for _, host := range orOneEmpty(team.Areas[i].Hosts) {
				for _, prefix := range orOneEmpty(team.Areas[i].PathPrefixes) {
					if !yield(teamPlace{team.Name, strings.ToLower(host), strings.TrimSuffix(prefix, "/")}) {
						return
					}
				}
			}
		}
	}
}

func orOneEmpty[T any](list []T) []T {
	if len(list) == 0 {
		return make([]T, 1)
	}
	return list
}

// placesOnlyIn returns the places of t that other does not give to the same team.
func placesOnlyIn(t, other *Table) (all []teamPlace) {
	isShared := map[teamPlace]bool{}
	for place := range other.teamPlaces {
		isShared[place] = true
	}
	for place := range t.teamPlaces {
		if !isShared[place] {
			all = append(all, place)
		}
	}
	return all
}

// lossOf describes requests in one of the places that a route may get in old but not in next, or returns "". For each
// place, it tries a request that both the place and the route contain.
func lossOf(r *Route, places []teamPlace, old, next *Table) string {
	if r.Team == "" && valueOr(r.Precedence, 0) > 0 && next.CompiledRoute(r.Name).program == "" {
		return ""
	}
	for _, m := range orOneEmpty(r.Match) {
		sharedPath := sharedPathOf(&m)
		for _, place := range places {
			path, isShared := sharedPath(place.prefix)
			if !isShared {
				continue
			}
			for _, routeHost := range orOneEmpty(r.Hosts) {
				host, isShared := sharedHost(strings.ToLower(routeHost), place.host)
				if !isShared {
					continue
				}
				probe := &Request{Host: []byte(strings.Replace(host, "*", "-", 1)), Path: []byte(path)}
				switch owner := next.TeamAt(probe); {
				case owner == r.Team || old.TeamAt(probe) != r.Team:
				case owner == "":
					return fmt.Sprintf("loses the requests for %s%s, which are no longer in an area", host, path)
				default:
					return fmt.Sprintf("loses the requests for %s%s to team %s", host, path, owner)
				}
			}
		}
	}
	return ""
}

// sharedHost returns the narrower of two host patterns, and reports whether the other one contains it.
func sharedHost(a, b string) (host string, isShared bool) {
	contains := func(wide, narrow string) bool {
		suffix, isPattern := strings.CutPrefix(wide, "*")
		return wide == "" || wide == narrow || (isPattern && strings.HasSuffix(narrow, suffix))
	}
	if contains(a, b) {
		return b, true
	}
	return a, contains(b, a)
}

// sharedPathOf returns a function that finds a path below a prefix that m may match. Of a pattern, only the fixed
// beginning counts.
func sharedPathOf(m *Match) func(prefix string) (path string, isShared bool) {
	own := cmp.Or(m.Path, strings.TrimSuffix(m.PathPrefix, "/"))
	if m.PathRegex != "" {
		if pattern, err := regexp.Compile(strings.TrimPrefix(m.PathRegex, "^")); err == nil {
			own, _ = pattern.LiteralPrefix()
		}
	}
	isBelow := func(path, prefix string) bool {
		rest, ok := strings.CutPrefix(path, prefix)
		return ok && (rest == "" || rest[0] == '/')
	}
	return func(prefix string) (string, bool) {
		switch {
		case isBelow(own, prefix):
			return cmp.Or(own, "/"), true
		case m.PathRegex != "":
			return prefix, strings.HasPrefix(prefix, own)
		}
		return prefix, m.Path == "" && isBelow(prefix, own)
	}
}
