package ingress

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/match"
)

// rank is the order in which nginx tries the locations and parts of a host. The highest rank comes first.
type rank struct {
	kind      rankKind
	depth     int // on a shared host, the length of the literal beginning of the path
	seniority int // on a shared host, higher for the namespace that came earlier
	length    int // the length of the path
	// place is the position of a snippet's part, and is higher for earlier parts. For a location, it is the position
	// among the patterns of the same length.
	place int
}

type rankKind int

const (
	byPath rankKind = iota
	rewriteOfServer
	patternOfSnippet
)

func (r rank) compare(o rank) int {
	return cmp.Or(
		cmp.Compare(r.kind, o.kind),
		cmp.Compare(r.depth, o.depth),
		cmp.Compare(r.seniority, o.seniority),
		cmp.Compare(r.length, o.length),
		cmp.Compare(r.place, o.place),
	)
}

// rankedRoute is a route of a host.
type rankedRoute struct {
	routetable.Route
	rank  rank
	share *share
}

// orderByRank makes the table try routes in the order of their ranks. The table prefers patterns to prefixes. Among
// patterns, it prefers the longer literal prefix, and then the longer pattern. So every route gets a pattern, and only the
// lengths of the patterns decide. orderByRank returns false if a pattern becomes too long for the table.
func orderByRank(ranked []rankedRoute) (fits bool) {
	fits = true
	slices.SortStableFunc(ranked, func(a, b rankedRoute) int { return a.rank.compare(b.rank) })
	below := 0   // the length of the longest pattern of a lower rank
	longest := 0 // the length of the longest pattern so far
	for i, r := range ranked {
		if i > 0 && r.rank != ranked[i-1].rank {
			below = longest
		}
		route := &ranked[i]
		route.Match = with(route.Match, func(m *routetable.Match) {
			if m.PathPrefix != "" {
				m.PathRegex = regexp.QuoteMeta(strings.TrimSuffix(m.PathPrefix, "/")) + "(?:/.*)?"
				m.PathPrefix = ""
			}
			if m.PathRegex != "" {
				// \B matches before the first slash, and leaves the pattern without a literal prefix.
				m.PathRegex = longerThan(below, `\B`+m.PathRegex)
				longest = max(longest, len(m.PathRegex))
				fits = fits && match.CheckRegex(m.PathRegex) == ""
			}
		})
	}
	return fits
}

// longerThan appends empty groups to a pattern until it has more than length bytes.
func longerThan(length int, pattern string) string {
	for len(pattern) <= length {
		pattern += "(?:)"
	}
	return pattern
}

// literalStart returns the text with which all matches of a pattern begin.
func literalStart(pattern string) string {
	p, err := regexp.Compile(strings.TrimPrefix(pattern, "^"))
	if err != nil {
		return ""
	}
	start, _ := p.LiteralPrefix()
	return start
}

// overlap reports whether a path can begin with both a and b.
func overlap(a, b string) bool {
	a, b = strings.ToLower(a), strings.ToLower(b)
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}
