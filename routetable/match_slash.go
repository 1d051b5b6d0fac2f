package routetable

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/match"
)

// Many servers ignore a final slash, so they serve /key.pem/ as /key.pem, and /admin as /admin/. Patterns such as
// /.*\.pem and /admin/.* are too common to refuse, so the path is looked up again without that slash, or with it.
// A slash is only added after a segment that the pattern names, because /[^/]+/.* is not meant to protect /about.

// patternWord finds the text in a pattern that may be the name of a segment.
var patternWord = regexp.MustCompile(`(?:[a-z0-9_~-]|\\\.)+`)

// guardsByWord files the protected routes under the words of their patterns, in lower case. It returns nil only if no
// protected route has a pattern.
func guardsByWord(routes []*CompiledRoute) (byWord map[string][]*CompiledRoute) {
	for _, r := range routes {
		if !r.hasGuards() {
			continue
		}
		for i := range r.Spec.Match {
			pattern := r.Spec.Match[i].PathRegex
			if pattern != "" && byWord == nil {
				byWord = map[string][]*CompiledRoute{}
			}
			for _, word := range patternWord.FindAllString(strings.ToLower(pattern), -1) {
				word = strings.ReplaceAll(word, `\`, "")
				byWord[word] = append(byWord[word], r)
			}
		}
	}
	return byWord
}

// hiddenBySlash returns the protected route whose pattern a request of rule misses only by a final slash, or by that and
// its case. It returns nil if there is none, and does not allocate.
func (t *Table) hiddenBySlash(r *Request, rule *CompiledRoute) *CompiledRoute {
	if t.patternGuards == nil || t.caseChecks[rule.Index] == checkNoPaths {
		return nil
	}
	buffer := foldedPaths.Get().(*[]byte)
	defer foldedPaths.Put(buffer)
	*buffer = append(match.AppendFolded((*buffer)[:0], r.Path), '/')
	sent := (*buffer)[:len(r.Path)]
	other := r.forMatch()
	other.Path = bytes.TrimRight(sent, "/")
	if len(other.Path) == 0 {
		return nil
	}
	if len(other.Path) == len(sent) {
		if t.guardsNamingEndOf(sent) == nil {
			return nil
		}
		other.Path = *buffer
	}
	hidden := t.findPatternGuard(other, sent, rule)
	if hidden == nil && r.Listener == "http" && (r.HTTPS || rule.servesHTTPS()) {
		other.Listener = "https"
		hidden = t.findPatternGuard(other, sent, rule)
	}
	if hidden == nil || hidden.ignores(warnTrailingSlash) || !rule.overlooksSlash(sent, other.Path) {
		return nil
	}
	if hidden.RewritesPath() && !rule.RewritesPath() {
		return nil // it guards other content than the upstream has at the path sent
	}
	return hidden
}

// guardsNamingEndOf returns the protected routes whose patterns name the last segment of a path in lower case.
func (t *Table) guardsNamingEndOf(path []byte) []*CompiledRoute {
	return t.patternGuards[string(path[bytes.LastIndexByte(path, '/')+1:])]
}

// findPatternGuard returns the route whose pattern keeps other from the upstream of rule, but says nothing about the
// path sent. Both paths are in lower case.
func (t *Table) findPatternGuard(other *match.Request, sent []byte, rule *CompiledRoute) *CompiledRoute {
	for m := range t.foldedIndex.Candidates(other) {
		if !m.Admits(other) {
			continue
		}
		if rule.bypasses(m.Of) {
			isAboutSlash := len(other.Path) < len(sent) || slices.Contains(t.guardsNamingEndOf(sent), m.Of)
			if !m.HasPattern() || m.Fits(sent) || m.Excludes(sent) {
				return nil
			}
			if isAboutSlash {
				return m.Of
			}
		} else if !leavesGuardsInForce(&m.Of.conditions.Matches[m.Order], other.Path, rule) {
			return nil
		}
	}
	return nil
}

// overlooksSlash reports whether r gets the path sent by accident: it matches the other path too, and names neither.
// Both paths are in lower case.
func (r *CompiledRoute) overlooksSlash(sent, other []byte) bool {
	matchesOther := false
	for i := range r.folded.Matches {
		m := &r.folded.Matches[i]
		if m.Fits(sent) && strings.TrimRight(m.Beginning(), "/") == string(bytes.TrimRight(sent, "/")) {
			return false
		}
		matchesOther = matchesOther || m.Fits(other)
	}
	return matchesOther && !r.ignores(warnTrailingSlash)
}

// withOtherEnding returns a path without its final slashes, or with a slash if it has none.
func withOtherEnding(path []byte) []byte {
	if trimmed := bytes.TrimRight(path, "/"); len(trimmed) < len(path) {
		return slices.Clone(trimmed)
	}
	return slices.Concat(path, []byte("/"))
}
