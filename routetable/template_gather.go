package routetable

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/canonical"
)

// sharedGroups returns the number of groups in the path_regex that all matches of the route have, or 0.
func (r *Route) sharedGroups() int {
	differs := func(m Match) bool { return m.PathRegex != r.Match[0].PathRegex }
	if len(r.Match) == 0 || slices.ContainsFunc(r.Match, differs) {
		return 0
	}
	pattern, err := regexp.Compile(r.Match[0].PathRegex)
	if err != nil {
		return 0 // the validator reports it
	}
	return pattern.NumSubexp()
}

// partTemplate is the path of a part, in which $1 to $9 refer to the groups of the route's path_regex.
type partTemplate struct {
	path  *pathTemplate
	query []string // the text before the first group, then for each group its digit and the text after it; nil if there is no query
}

func parsePartTemplate(text string) partTemplate {
	path, query, hasQuery := strings.Cut(text, "?")
	t := partTemplate{path: parsePathTemplate(path)}
	if hasQuery {
		t.query = []string{""}
		for i := 0; i < len(query); i++ {
			if query[i] == '$' && i+1 < len(query) && '1' <= query[i+1] && query[i+1] <= '9' {
				t.query = append(t.query, "")
			} else {
				t.query[len(t.query)-1] += query[i : i+1]
			}
		}
	}
	return t
}

func (t partTemplate) groups() []int {
	all := slices.Clone(t.path.groups)
	for _, text := range t.query[min(1, len(t.query)):] {
		all = append(all, int(text[0]-'0'))
	}
	return all
}

// fill returns the target with the given groups. It returns false if a group would lead to another directory, as ".."
// does. A group can begin within a segment, so a canonical path can have such a group.
func (t partTemplate) fill(group func(n int) []byte) (string, bool) {
	var target []byte
	for i, text := range t.path.texts {
		target = append(target, text...)
		if i < len(t.path.groups) {
			target = append(target, group(t.path.groups[i])...)
		}
	}
	target = slices.CompactFunc(target, func(a, b byte) bool { return a == '/' && b == '/' })
	if same, err := canonical.AppendNormalized(nil, target); err != nil || !bytes.Equal(same, target) {
		return "", false
	}
	if _, err := canonical.AppendPath(nil, target); err != nil { // as for "..%3B"
		return "", false
	}
	for i, text := range t.query {
		if i == 0 {
			target = append(append(target, '?'), text...)
		} else {
			target = append(appendQueryValue(target, group(int(text[0]-'0'))), text[1:]...)
		}
	}
	return string(target), true
}

// appendQueryValue appends a piece of a canonical path, and escapes the characters that have a meaning in a query.
func appendQueryValue(dst, value []byte) []byte {
	const hex = "0123456789ABCDEF"
	for _, c := range value {
		if strings.IndexByte("&;=+", c) >= 0 {
			dst = append(dst, '%', hex[c>>4], hex[c&15])
		} else {
			dst = append(dst, c)
		}
	}
	return dst
}

// GatherTargets returns a function that makes the targets of the rule's parts for the path of a request, with
// $1 to $9 replaced by the groups of path_regex. That function returns false if a group would make a path that is not
// canonical. Its result must not be modified.
func (r *CompiledRoute) GatherTargets() func(path []byte) ([]string, bool) {
	fixed := make([]string, len(r.Gather))
	templates := map[int]partTemplate{}
	has := r.Spec.sharedGroups()
	for i, part := range r.Gather {
		fixed[i] = part.Path
		if t := parsePartTemplate(part.Path); len(t.groups()) > 0 && slices.Max(t.groups()) <= has {
			templates[i] = t
		}
	}
	return func(path []byte) ([]string, bool) {
		if len(templates) == 0 {
			return fixed, true
		}
		found := r.groupsOf(path)
		targets := slices.Clone(fixed)
		group := func(n int) []byte {
			if found == nil {
				return nil
			}
			return found[n]
		}
		for i, t := range templates {
			var ok bool
			if targets[i], ok = t.fill(group); !ok {
				return nil, false
			}
		}
		return targets, true
	}
}
