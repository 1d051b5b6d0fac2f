package kong

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// path is the path condition of a rule.
type path struct {
	kind pathKind
	text string

	start string // constant start of all paths that match
	re    *regexp.Regexp
	// literal is the length of a pattern's constant start, which gives the pattern precedence in meshgw.
	literal        int
	partialSegment string // set for the paths that only Kong's prefix matches: /a for /ab
}

type pathKind int

// The kinds of paths, by rising precedence in meshgw.
const (
	byPrefix pathKind = iota
	byPattern
	exactly
)

func prefixPath(text string) path { return path{kind: byPrefix, text: text, start: text} }

func exactPath(text string) path { return path{kind: exactly, text: text, start: text} }

func patternPath(text string) path {
	p := path{kind: byPattern, text: text}
	p.re, _ = regexp.Compile("^(?:" + text + ")$")
	if bare, err := regexp.Compile(text); err == nil {
		start, _ := bare.LiteralPrefix()
		p.start = start
		p.literal = len(start)
	}
	return p
}

// anchor is added to patterns to change their precedence. It matches the start of the path
// and so has no effect on what matches.
const anchor = `\A`

// anchored returns an equivalent pattern with lower precedence than all patterns with a
// constant start. Among these, a longer one has precedence.
func (p path) anchored() path {
	p.text = anchor + p.text
	if p.literal > 0 {
		p.text = anchor + p.text // the regexp compiler ignores a single anchor
		p.literal = 0
	}
	return p
}

// set sets the path condition of m.
func (p path) set(m *routetable.Match) {
	switch p.kind {
	case byPrefix:
		m.PathPrefix = p.text
	case byPattern:
		m.PathRegex = p.text
	case exactly:
		m.Path = p.text
	}
}

// comparePrecedence orders path conditions by precedence in meshgw. A negative result means that
// p has precedence.
func (p path) comparePrecedence(o path) int {
	length := func(p path) int {
		if p.kind == byPrefix {
			return len(strings.TrimRight(p.text, "/"))
		}
		return len(p.text)
	}
	return cmp.Or(int(o.kind-p.kind), o.literal-p.literal, length(o)-length(p))
}

// matches reports whether Kong matches a path with this condition. In Kong a prefix may end
// within a segment.
func (p path) matches(requested string) bool {
	switch p.kind {
	case byPrefix:
		return strings.HasPrefix(requested, p.text)
	case byPattern:
		return p.re != nil && p.re.MatchString(requested)
	case exactly:
	}
	return requested == p.text
}

// overlaps reports whether a path can match both conditions.
func (p path) overlaps(o path) bool {
	switch {
	case p.kind == exactly:
		return o.matches(p.text)
	case o.kind == exactly:
		return p.matches(o.text)
	}
	if p.partialSegment != "" {
		return p.partialOverlaps(o)
	} else if o.partialSegment != "" {
		return o.partialOverlaps(p)
	}
	return strings.HasPrefix(p.start, o.start) || strings.HasPrefix(o.start, p.start)
}

// partialOverlaps reports whether o can match one of the paths that only Kong's prefix matches.
func (p path) partialOverlaps(o path) bool {
	if o.kind == byPrefix {
		return strings.HasPrefix(p.partialSegment, strings.TrimRight(o.text, "/")+"/") || p.matches(o.text)
	}
	rest, longer := strings.CutPrefix(o.start, p.partialSegment)
	if !longer {
		return strings.HasPrefix(p.partialSegment, o.start)
	}
	return rest == "" || rest[0] != '/'
}

// and returns a condition for the paths that match both p and o. It may match more of p's
// paths. Unless within is set, it leaves out paths where a prefix ends within a segment:
// see prefixes.go.
func (p path) and(o path, within bool) path {
	switch {
	case p.kind != byPrefix:
		return p
	case o.kind == exactly,
		o.kind == byPrefix && len(o.text) > len(p.text),
		o.kind == byPattern && strings.HasPrefix(o.start, p.text):
		return o
	case o.kind == byPrefix:
		return p
	case within, strings.HasSuffix(p.text, "/"):
		return patternPath(regexp.QuoteMeta(p.text) + ".*")
	}
	return patternPath(regexp.QuoteMeta(p.text) + "(?:/.*)?")
}
