package cache

import (
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/match"
)

// warningsOf describes each URL and prefix of a purge that cannot match a response of the rules.
func warningsOf(p *purge, rules []*routetable.CompiledRoute) (warnings []string) {
	check := func(kind string, selectors []string) {
		for _, text := range selectors {
			reason := ""
			canMatch := slices.ContainsFunc(rules, func(rule *routetable.CompiledRoute) bool {
				reason = whyNoMatch(rule.Spec, text, kind == "prefix")
				return reason == ""
			})
			if !canMatch {
				warnings = append(warnings, fmt.Sprintf("the %s %.200q %s", kind, text, reason))
			}
		}
	}
	check("URL", p.URLs)
	check("prefix", p.Prefixes)
	return warnings
}

// whyNoMatch returns the empty string if a URL or a prefix may match a response of the route.
func whyNoMatch(route *routetable.Route, selector string, isPrefix bool) string {
	host, path, query := parseSelector(selector)
	servesHost := func(pattern string) bool { return match.HostMatches(pattern, string(host)) }
	servesPath := func(m routetable.Match) bool {
		return slices.ContainsFunc(withBarePaths(string(path)), func(form string) bool {
			return mayServe(&m, []byte(form), isPrefix && len(query) == 0)
		})
	}
	_, hasIgnored := withoutParameters(query, route.Cache.IgnoreQuery)
	switch {
	case len(host) > 0 && !slices.ContainsFunc(match.Hosts(route.Hosts), servesHost):
		return "matches nothing, because the route does not serve this host"
	case len(route.Match) > 0 && !slices.ContainsFunc(route.Match, servesPath):
		return "matches nothing, because the route does not serve this path: use the path that clients request, before any rewrite"
	case isPrefix && hasIgnored:
		return "has a query parameter that the route ignores, and that no stored URL has"
	case strings.HasSuffix(selector, "*"), strings.Contains(string(path), "/*"):
		return "matches only a literal asterisk: to purge several URLs, give the text before the asterisk as a prefix"
	}
	return ""
}

// mayServe reports whether m accepts a canonical path. If isPrefix is set, any text may follow the path.
func mayServe(m *routetable.Match, path []byte, isPrefix bool) bool {
	given := newURL(nil, path, nil).target
	switch {
	case m.PathRegex != "":
		pattern := match.ValueRegex(m.PathRegex, false)
		literal, _ := pattern.LiteralPrefix()
		if isPrefix {
			return strings.HasPrefix(given, literal) ||
				strings.HasPrefix(literal, given) ||
				strings.HasPrefix(string(path), literal)
		}
		return pattern.Match(path) || pattern.MatchString(given)
	case m.Path != "":
		served := respelledPath(m.Path)
		return given == served || (isPrefix && strings.HasPrefix(served, given))
	}
	served := strings.TrimSuffix(respelledPath(m.PathPrefix), "/") + "/"
	return strings.HasPrefix(given+"/", served) || (isPrefix && strings.HasPrefix(served, given))
}

// respelledPath converts a path of a route file to the form of url.target.
func respelledPath(text string) string {
	path, err := canonical.AppendPath(nil, []byte(text))
	if err != nil {
		path = []byte(text)
	}
	return newURL(nil, path, nil).target
}
