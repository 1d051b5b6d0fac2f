package match

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"
)

// Folded returns a copy of r for paths in lower case. A match or an exclusion of the copy accepts such a path if the
// original accepts any spelling of it. The matches keep their precedence. Folded returns r itself if no path or pattern
// of r requires a capital letter.
func (r *Route[R]) Folded() *Route[R] {
	if !slices.ContainsFunc(r.Matches, Match[R].hasCapitals) {
		return r
	}
	folded := &Route[R]{Hosts: r.Hosts, Matches: slices.Clone(r.Matches)}
	for i := range folded.Matches {
		m := &folded.Matches[i]
		m.paths = m.lowerCased()
		if len(m.Further.exclusions()) == 0 {
			continue
		}
		further := *m.Further
		further.excluded = nil
		for _, excluded := range m.Further.excluded {
			further.excluded = append(further.excluded, excluded.lowerCased())
		}
		m.Further = &further
	}
	return folded
}

// AppendFolded appends a canonical path in lower case, as the matches of Route.Folded expect it.
func AppendFolded(dst, path []byte) []byte {
	for _, c := range path {
		dst = append(dst, lowerASCII(c))
	}
	return dst
}

// HasCapitals reports whether a canonical path has a capital letter.
func HasCapitals(path []byte) bool {
	for _, c := range path {
		if c-'A' <= 'Z'-'A' {
			return true
		}
	}
	return false
}

// Fits reports whether the path, prefix or pattern of m matches a path. It ignores the exclusions of m.
func (m *Match[R]) Fits(path []byte) bool { return m.includesBytes(path) }

// HasPattern reports whether m selects its paths by a regular expression.
func (m *Match[R]) HasPattern() bool { return m.regex != nil }

// SpellsPathOf reports whether the pattern of m, which matches the path sent, is written as an exception to o. It must
// begin like the paths of o, in any case. That says little if o has a pattern too, as /items/[A-Z]+ and
// /items/(ex|im)port show, so o must then match the path as well, or m must spell the text of o in another case.
func (m *Match[R]) SpellsPathOf(o *Match[R], sent []byte) bool {
	text := o.path
	if o.regex != nil {
		shared := min(len(m.literal), len(o.literal))
		if m.literal[:shared] == o.literal[:shared] && !m.IsRespellingOf(o) && !o.Fits(sent) {
			return false
		}
		text = o.folded
	}
	text = strings.TrimSuffix(text, "/")
	return len(m.folded) >= len(text) && strings.EqualFold(m.folded[:len(text)], text)
}

// HasExclusions reports whether a match of r excludes paths.
func (r *Route[R]) HasExclusions() bool {
	return slices.ContainsFunc(r.Matches, func(m Match[R]) bool { return len(m.Further.exclusions()) > 0 })
}

// IsRespellingOf reports whether the paths of two matches differ, but only in case.
func (m *Match[R]) IsRespellingOf(o *Match[R]) bool {
	if m.pathKind() != o.pathKind() {
		return false
	}
	ours, theirs := m.path, o.path
	if m.regex != nil {
		ours, theirs = m.written.String(), o.written.String()
	}
	return ours != theirs && strings.EqualFold(ours, theirs)
}

// Respell returns a copy of path that begins with the path or prefix of m, which must match it apart from case. It
// returns nil if m has a pattern.
func (m *Match[R]) Respell(path []byte) []byte {
	if m.regex != nil {
		return nil
	}
	return append([]byte(m.path), path[len(m.path):]...)
}

func (m Match[R]) hasCapitals() bool {
	return m.requiresCapitals() || slices.ContainsFunc(m.Further.exclusions(), paths.requiresCapitals)
}

func (p paths) requiresCapitals() bool {
	if p.regex == nil {
		return strings.ContainsFunc(p.path, unicode.IsUpper)
	}
	return foldPattern(p.regex) != nil
}

// lowerCased changes only the fields that decide which paths p includes. The other fields determine the precedence.
func (p paths) lowerCased() paths {
	p.path = strings.ToLower(p.path)
	if p.regex == nil {
		return p
	}
	if folded := foldPattern(p.regex); folded != nil {
		if re, err := regexp.Compile(folded.String()); err == nil { // it is no larger than the valid original
			p.regex = re
		}
	}
	return p
}

// foldPattern returns a pattern that matches the lower-case form of every path that re matches, or nil if re does so
// already. The flag (?i) is no substitute, because it makes [^A-Z] reject all letters.
func foldPattern(re *regexp.Regexp) *syntax.Regexp {
	parsed, err := syntax.Parse(re.String(), syntax.Perl)
	if err != nil || !foldSyntax(parsed) {
		return nil
	}
	return parsed
}

// foldSyntax changes re for foldPattern, and reports whether it now accepts other paths in lower case.
func foldSyntax(re *syntax.Regexp) (isChanged bool) {
	switch {
	case re.Op == syntax.OpLiteral && re.Flags&syntax.FoldCase == 0:
		for i, c := range re.Rune {
			if 'A' <= c && c <= 'Z' {
				re.Rune[i] = unicode.ToLower(c)
				isChanged = true
			}
		}
	case re.Op == syntax.OpCharClass:
		// A canonical path is ASCII, and printing a class takes time for each of its characters.
		var ranges []rune
		for c := range rune(unicode.MaxASCII + 1) {
			isMember := acceptsRune(re, c)
			if !isMember && !acceptsRune(re, unicode.ToUpper(c)) {
				continue
			}
			isChanged = isChanged || !isMember
			if last := len(ranges) - 1; last > 0 && ranges[last] == c-1 {
				ranges[last] = c
			} else {
				ranges = append(ranges, c, c)
			}
		}
		re.Rune = ranges
	}
	for _, sub := range re.Sub {
		isChanged = foldSyntax(sub) || isChanged
	}
	return isChanged
}
