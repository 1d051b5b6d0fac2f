package kong

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// A path prefix in Kong may end within a segment: /admin matches /administrator, but /a/
// does not match /a. In meshgw prefixes match whole segments. Without further rules, a more
// open route could get requests that a guarded route gets in Kong.

// partialSegmentRules returns additional rules for the paths that only Kong's prefixes match.
func partialSegmentRules(rules []*rule) (more []*rule) {
	x := newIndex(rules...)
	for pending := slices.Clone(rules); len(pending) > 0; pending = pending[1:] {
		r := pending[0]
		if r.path.kind != byPrefix || len(r.path.text) < 2 || strings.HasSuffix(r.path.text, "/") {
			continue
		}
		longer := longerPrefixes(r, x.overlapping(r, true))
		for _, text := range slices.Sorted(maps.Keys(longer)) {
			if longer[text] { // some of these requests go to r
				at := *r
				at.path = prefixPath(r.path.text + text)
				more = append(more, &at)
				pending = append(pending, &at)
			}
		}
		if r.isGuarded() {
			rest := *r
			others := slices.Sorted(maps.Keys(longer))
			rest.path = patternPath(regexp.QuoteMeta(r.path.text) + notBeginningWith(others, true))
			rest.path.partialSegment = r.path.text
			rest.approximate = true
			rest.closed = r.closed || r.approximate
			rest.matchesWholePath = false
			more = append(more, &rest)
		}
	}
	return more
}

// longerPrefixes returns the prefixes of others that continue the last segment of r's
// prefix, without the common part. The value is true if some of their requests go to r in
// Kong. Prefixes that continue another result are left out.
func longerPrefixes(r *rule, others []*rule) map[string]bool {
	longer := map[string]bool{}
	slices.SortStableFunc(others, func(a, b *rule) int { return len(a.path.text) - len(b.path.text) })
	for _, other := range others {
		rest, within := strings.CutPrefix(other.path.text, r.path.text)
		continuesSegment := within && rest != "" && rest[0] != '/'
		if other.path.kind != byPrefix || !continuesSegment {
			continue
		}
		behind := false
		for text := range longer {
			behind = behind || (text != rest && strings.HasPrefix(rest, text))
		}
		if !behind {
			longer[rest] = longer[rest] ||
				other.approximate ||
				!covers(other, r) ||
				kongPrefers(r, other)
		}
	}
	return longer
}

// covers reports whether a matches every request of r that has a's path.
func covers(a, r *rule) bool {
	return len(a.methods)+len(a.headers) == 0 && areWithin(r.hosts, a.hosts)
}

// notBeginningWith returns a pattern for the text after a prefix that begins with none of texts. At
// the end of a segment (atBorder) the text must not be empty or begin with a slash.
func notBeginningWith(texts []string, atBorder bool) string {
	byFirst := map[byte][]string{}
	for _, t := range texts {
		if t == "" {
			return "[^\\x00-\\x{10FFFF}]" // matches nothing
		}
		byFirst[t[0]] = append(byFirst[t[0]], t[1:])
	}
	excluded := ""
	if atBorder {
		excluded = "/"
	}
	var alternatives []string
	for c := range 128 {
		rest, there := byFirst[byte(c)]
		if !there {
			continue
		}
		excluded += regexp.QuoteMeta(string(rune(c)))
		if !slices.Contains(rest, "") {
			alternatives = append(alternatives, regexp.QuoteMeta(string(rune(c)))+notBeginningWith(rest, false))
		}
	}
	if excluded == "" {
		return ".*"
	}
	alternatives = append([]string{"[^" + strings.ReplaceAll(excluded, "-", `\-`) + "].*"}, alternatives...)
	pattern := "(?:" + strings.Join(alternatives, "|") + ")"
	switch {
	case !atBorder:
		return pattern + "?"
	case len(alternatives) == 1:
		return alternatives[0]
	}
	return pattern
}

// addWithoutSlash handles a rule r for /a/. If a more guarded route gets /a in Kong, it adds a
// rule that gives it this path.
func (o *order) addWithoutSlash(r *rule) {
	text, cut := strings.CutSuffix(r.path.text, "/")
	isDirectory := r.path.kind == byPrefix && cut && text != ""
	if r.superseded || r.approximate || !isDirectory {
		return
	}
	at := *r
	at.path = exactPath(text)
	for _, owner := range o.index.overlapping(&at, true) {
		if owner.action != r.action && r.moreOpenThan(owner) {
			x := owner.and(&at, sharedHosts(owner.hosts, r.hosts))
			x.closed = owner.closed || owner.approximate || x.cannotStrip()
			if x.path.kind == byPattern {
				x.stripped = text // strip_path removes the whole path
			}
			x.path = at.path
			x.nameSuffix = "-at-" + strings.ReplaceAll(text[1:], "/", "-")
			o.add(owner, x)
		}
	}
}
