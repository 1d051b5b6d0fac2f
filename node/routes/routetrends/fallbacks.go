package routetrends

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// scope has the keys of a route that select its requests by host and path.
type scope struct {
	Hosts []string           `json:"hosts"`
	Match []routetable.Match `json:"match"`
}

// fallbacks returns the other routes that can get the requests which a route had in its former scope.
func fallbacks(table *routetable.Table, route string, former scope) (names []string) {
	for _, rule := range table.CompiledRoutes() {
		if rule.Name != route && former.sharesHost(rule.Spec.Hosts) && former.isCoveredBy(rule.Spec.Match) {
			names = append(names, rule.Name)
		}
	}
	return names
}

func (s scope) sharesHost(hosts []string) bool {
	return len(s.Hosts) == 0 || len(hosts) == 0 || slices.ContainsFunc(hosts, func(host string) bool {
		return strings.HasPrefix(host, "*") || slices.Contains(s.Hosts, host)
	})
}

// isCoveredBy reports whether the matches accept all paths of one of the scope's matches. It does not compare regular
// expressions, so only a catch-all covers them.
func (s scope) isCoveredBy(matches []routetable.Match) bool {
	return len(matches) == 0 || slices.ContainsFunc(matches, func(wide routetable.Match) bool {
		if wide.Path != "" || wide.PathRegex != "" {
			return false
		}
		prefix := strings.TrimSuffix(wide.PathPrefix, "/")
		return prefix == "" || slices.ContainsFunc(s.Match, func(own routetable.Match) bool {
			return strings.HasPrefix(own.Path+own.PathPrefix+"/", prefix+"/")
		})
	})
}
