package match

import (
	"cmp"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/canonical"
)

// maxInterceptors bounds how many other matches TakenPath takes into account for one pair of matches.
const maxInterceptors = 16

// Search finds the paths that matches have in common. The work that all its calls spend on regular expressions is
// bounded. It is not safe for concurrent use.
type Search[R any] struct {
	index  *Index[R]
	search PathSearch
}

// NewSearch returns a Search for an index with a number of routes.
func NewSearch[R any](index *Index[R], routes int) *Search[R] {
	return &Search[R]{index, PathSearch{routes: routes}}
}

// Example returns a path that m accepts, or "" if it finds none.
func (s *Search[R]) Example(m *Match[R]) string {
	if m.regex != nil {
		// A guess usually fits, and costs a small part of a search.
		if parsed, err := syntax.Parse(m.pattern(), syntax.Perl); err == nil {
			if path := guessText(parsed); canonical.IsPath(path) && m.acceptsPath(path) {
				return path
			}
		}
	}
	path, _ := s.find([]paths{m.paths}, m.Further.exclusions())
	return path
}

// guessText returns a short text that re probably matches.
func guessText(re *syntax.Regexp) string {
	switch re.Op {
	case syntax.OpLiteral:
		return string(re.Rune)
	case syntax.OpCharClass, syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		isAccepted := func(c rune) bool { return re.Op != syntax.OpCharClass || acceptsRune(re, c) }
		return string(alphabet[max(strings.IndexFunc(alphabet, isAccepted), 0)])
	case syntax.OpAlternate, syntax.OpCapture, syntax.OpPlus:
		return guessText(re.Sub[0])
	case syntax.OpRepeat:
		return strings.Repeat(guessText(re.Sub[0]), re.Min)
	case syntax.OpConcat:
		var text strings.Builder
		for _, sub := range re.Sub {
			text.WriteString(guessText(sub))
		}
		return text.String()
	}
	return ""
}

// CommonPath returns a path that both matches accept, or "" if it finds none.
func (s *Search[R]) CommonPath(m, o *Match[R]) string {
	path, _ := s.find([]paths{m.paths, o.paths}, slices.Concat(m.Further.exclusions(), o.Further.exclusions()))
	return path
}

// ExcludesAllPaths reports whether it is certain that the exclusions of m leave it no path.
func (s *Search[R]) ExcludesAllPaths(m *Match[R]) bool {
	return len(m.Further.exclusions()) > 0 && s.isEmpty(m.paths, m.Further.exclusions())
}

// IsWithin reports whether it is certain that the path, prefix or pattern of outer has all paths of inner.
func (s *Search[R]) IsWithin(inner, outer *Match[R]) bool {
	return s.isEmpty(inner.paths, slices.Concat([]paths{outer.paths}, inner.Further.exclusions()))
}

// Covers reports whether it is certain that m accepts all requests of o, hosts aside.
func (s *Search[R]) Covers(m, o *Match[R]) bool {
	return len(m.Further.exclusions()) == 0 && m.Further.coversAll(o.Further) && s.IsWithin(o, m)
}

// TakenPath returns the path of a request for a host that winner takes from loser. exists is false if there is no such
// request. If the search is given up, the path is empty and exists is true.
//
// A request is not taken if a third match gets it. Nor is it taken if a third match would get it without winner, and
// standsIn holds for the route of that match.
func (s *Search[R]) TakenPath(
	host string, winner, loser *Match[R], standsIn func(*R) bool,
) (path string, exists bool) {
	c := contest[R]{winner: winner, loser: loser, both: winner.Further.and(loser.Further), standsIn: standsIn}
	type region struct{ required, forbidden []paths }
	pending := []region{{
		[]paths{winner.paths, loser.paths},
		slices.Concat(winner.Further.exclusions(), loser.Further.exclusions()),
	}}
	for interceptors := 0; len(pending) > 0; pending = pending[1:] {
		in := pending[0]
		path, isCertain := s.find(in.required, in.forbidden)
		if !isCertain || interceptors == maxInterceptors {
			return "", true
		}
		if path == "" {
			continue
		}
		third := c.interceptor(s.index, &Request{Host: []byte(host), Path: []byte(path)})
		if third == nil {
			return path, true
		}
		interceptors++
		pending = append(pending, region{in.required, slices.Concat(in.forbidden, []paths{third.paths})})
		for _, excluded := range third.Further.exclusions() {
			pending = append(pending, region{slices.Concat(in.required, []paths{excluded}), in.forbidden})
		}
	}
	return "", false
}

// A contest has the arguments of TakenPath.
type contest[R any] struct {
	winner, loser *Match[R]
	both          *Conditions // what the contested requests meet
	standsIn      func(*R) bool
}

// interceptor returns a match that settles the contest for all requests with the host and path of r, or nil.
func (c *contest[R]) interceptor(index *Index[R], r *Request) *Match[R] {
	isBehind := false
	for m := range index.Candidates(r) {
		if m == c.loser {
			break
		}
		isBehind = isBehind || m == c.winner
		if m.Of == c.winner.Of || m.Excludes(r.Path) || !m.Further.coversAll(c.both) {
			continue
		}
		if (isBehind && c.standsIn(m.Of)) || (!isBehind && !m.TiesWith(c.winner)) { // any edit can reverse a tie
			return m
		}
	}
	return nil
}

// isEmpty reports whether it is certain that the forbidden paths include all of p.
func (s *Search[R]) isEmpty(p paths, forbidden []paths) bool {
	path, isCertain := s.find([]paths{p}, forbidden)
	return path == "" && isCertain
}

// find is like PathSearch.Find. It compares the literal paths first, which usually saves the search.
func (s *Search[R]) find(required, forbidden []paths) (path string, isCertain bool) {
	for _, p := range required {
		if slices.ContainsFunc(forbidden, func(other paths) bool { return other.contains(&p) }) {
			return "", true
		}
	}
	for _, p := range required {
		if p.regex != nil {
			continue
		}
		path = cmp.Or(p.path, "/")
		includes := func(other paths) bool { return other.includes(path) }
		misses := func(other paths) bool { return !other.includes(path) }
		if !slices.ContainsFunc(required, misses) && !slices.ContainsFunc(forbidden, includes) {
			return path, true
		}
		if p.isExact() {
			return "", true
		}
	}
	return s.search.Find(asPatterns(required), asPatterns(forbidden))
}

func asPatterns(all []paths) (patterns []string) {
	for _, p := range all {
		switch {
		case p.regex != nil:
			patterns = append(patterns, p.regex.String())
		case p.byPrefix:
			patterns = append(patterns, regexp.QuoteMeta(p.path)+"(?:/.*)?")
		default:
			patterns = append(patterns, regexp.QuoteMeta(p.path))
		}
	}
	return patterns
}
