package translate

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/match"
)

// plainListener is the listener whose routes apply to calls. It is the listener of the setting --http.
const plainListener = "http"

// candidate is one match of a route, which may apply to the calls for a host.
type candidate struct {
	rule    *routetable.CompiledRoute
	match   *routetable.Match
	pattern string // the narrowest host pattern of the route that covers the host
	literal int    // the length of the regular expression's literal prefix, in bytes
	created time.Time
	isArea  bool // rule is the area of a team
}

// candidates returns the matches for calls to a host, in the order in which they are tried. Clients use a single list of
// routes for a host, so the list includes the routes of all patterns that cover the host. The list is empty unless a route
// names the host or a pattern narrower than "*". Otherwise every misspelt name would resolve.
//
// The areas of teams come first, and replace the teams' routes.
func candidates(t *routetable.Table, host string) []candidate {
	var all []candidate
	isNamed := false
	areaCount := len(t.AreaRoutes())
	for at, rule := range t.DeclaredRoutes() {
		isArea := at < areaCount
		pattern := narrowest(match.Hosts(rule.Spec.Hosts), host)
		isElsewhere := len(rule.Spec.Listeners) > 0 && !slices.Contains(rule.Spec.Listeners, plainListener)
		if pattern == "" || rule.TCP || (isElsewhere && !isArea) {
			continue
		}
		isNamed = isNamed || pattern != "*"
		created, _ := time.Parse(time.RFC3339, rule.Spec.Created) // the zero time comes first
		matches := rule.Spec.Match
		if len(matches) == 0 {
			matches = make([]routetable.Match, 1)
		}
		for i := range matches {
			if m := &matches[i]; fitsCalls(m) {
				all = append(all, candidate{
					rule:    rule,
					match:   m,
					pattern: pattern,
					literal: literalLength(m.PathRegex),
					created: created,
					isArea:  isArea,
				})
			}
		}
	}
	if !isNamed {
		return nil
	}
	slices.SortStableFunc(all, compare) // rules are sorted by name
	return all
}

// fitsCalls reports whether a gRPC call can match m. A call is a POST request without a query or cookies.
func fitsCalls(m *routetable.Match) bool {
	return len(m.Query)+len(m.Cookies) == 0 && (len(m.Methods) == 0 || slices.Contains(m.Methods, "POST"))
}

// narrowest returns the most specific pattern that covers a host, or "".
func narrowest(patterns []string, host string) (best string) {
	for _, p := range patterns {
		suffix, isWild := strings.CutPrefix(p, "*")
		isBelow := isWild && len(host) > len(suffix) && strings.HasSuffix(host, suffix)
		covers := p == host || p == "*" || isBelow
		if covers && (best == "" || compareHosts(p, best) < 0) {
			best = p
		}
	}
	return best
}

func compareHosts(a, b string) int {
	return cmp.Or(
		cmp.Compare(strings.Count(a, "*"), strings.Count(b, "*")),
		cmp.Compare(len(b), len(a)),
	)
}

// compare orders matches as routetable.Table.Match does.
func compare(a, b candidate) int {
	switch {
	case a.isArea && !b.isArea:
		return -1
	case b.isArea && !a.isArea:
		return 1
	}
	return cmp.Or(
		compareHosts(a.pattern, b.pattern),
		cmp.Compare(precedenceOf(b.rule), precedenceOf(a.rule)),
		cmp.Compare(pathKind(a.match), pathKind(b.match)),
		cmp.Compare(b.literal, a.literal),
		cmp.Compare(len(b.match.PathRegex), len(a.match.PathRegex)),
		cmp.Compare(len(trimPrefix(b.match)), len(trimPrefix(a.match))),
		cmp.Compare(min(len(b.match.Methods), 1), min(len(a.match.Methods), 1)),
		cmp.Compare(len(headers(b.match)), len(headers(a.match))),
		cmp.Compare(countClientConditions(b.match), countClientConditions(a.match)),
		cmp.Compare(min(len(b.match.Exclude), 1), min(len(a.match.Exclude), 1)),
		a.created.Compare(b.created),
	)
}

// countClientConditions need not compare the networks, because all matches with client_ip refuse their calls.
func countClientConditions(m *routetable.Match) int {
	if m.ClientIP == nil {
		return 0
	}
	return 1
}

func precedenceOf(r *routetable.CompiledRoute) int {
	if r.Spec.Precedence == nil {
		return 0
	}
	return *r.Spec.Precedence
}

// pathKind orders exact paths before patterns before prefixes.
func pathKind(m *routetable.Match) int {
	switch {
	case m.Path != "":
		return 0
	case m.PathRegex != "":
		return 1
	}
	return 2
}

func trimPrefix(m *routetable.Match) string { return strings.TrimRight(m.PathPrefix, "/") }

// literalLength returns the length of the constant beginning of a pattern.
func literalLength(pattern string) int {
	re, err := regexp.Compile(strings.TrimPrefix(pattern, "^"))
	if err != nil {
		return 0
	}
	prefix, _ := re.LiteralPrefix()
	return len(prefix)
}

// headers returns the header conditions of m. Only the first condition for each name counts.
func headers(m *routetable.Match) []routetable.NameValue {
	var all []routetable.NameValue
	for _, h := range m.Headers {
		h.Name = strings.ToLower(h.Name)
		if !slices.ContainsFunc(all, func(o routetable.NameValue) bool { return o.Name == h.Name }) {
			all = append(all, h)
		}
	}
	return all
}
