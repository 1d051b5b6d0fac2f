package routetable

import (
	"bytes"
	"slices"

	"github.com/meshgw/meshgw/routetable/canonical"
)

// pathTemplate is a path in which $1 to $9 stand for the groups of the pattern that a rule matches by.
type pathTemplate struct {
	texts  []string // before, between and after the groups
	groups []int
}

func parsePathTemplate(text string) *pathTemplate {
	if path, err := canonical.AppendNormalized(nil, []byte(text)); err == nil {
		text = string(path)
	}
	return splitAtGroups(text)
}

// splitAtGroups splits a text at $1 to $9.
func splitAtGroups(text string) *pathTemplate {
	t := &pathTemplate{}
	start := 0
	for i := 0; i+1 < len(text); i++ {
		if text[i] == '$' && '1' <= text[i+1] && text[i+1] <= '9' {
			t.texts = append(t.texts, text[start:i])
			t.groups = append(t.groups, int(text[i+1]-'0'))
			start = i + 2
		}
	}
	t.texts = append(t.texts, text[start:])
	return t
}

// groupsOf returns the groups of the rule's path_regex in a path, or nil if the pattern does not match. The pattern sees
// the canonical path, but the groups keep the escaped delimiters of path.
func (r *CompiledRoute) groupsOf(path []byte) [][]byte {
	var memory [256]byte
	matched, err := canonical.AppendPath(memory[:0], path)
	if err != nil {
		return nil
	}
	found := r.conditions.Matches[0].Groups(matched) // the other matches have the same pattern
	if found == nil {
		return nil
	}
	normalized, _ := canonical.AppendNormalized(nil, path) // it accepts every path that has a canonical form
	groups := make([][]byte, len(found)/2)
	for i := range groups {
		if from, to := found[2*i], found[2*i+1]; from >= 0 {
			start := canonical.NormalizedOffset(normalized, from)
			end := canonical.NormalizedOffset(normalized, to)
			groups[i] = normalized[start:end]
		}
	}
	return groups
}

// appendFromTemplate appends the path that the template of r makes of path.
func (r *CompiledRoute) appendFromTemplate(dst, path []byte) []byte {
	groups := r.groupsOf(path)
	if groups == nil {
		return append(dst, path...)
	}
	start := len(dst)
	for i, text := range r.template.texts {
		dst = append(dst, text...)
		if i < len(r.template.groups) {
			dst = append(dst, groups[r.template.groups[i]]...)
		}
	}
	// Some servers take a path that begins with two slashes for the name of a host.
	made := slices.CompactFunc(dst[start:], func(a, b byte) bool { return a == '/' && b == '/' })
	return dst[:start+len(made)]
}

// fitsTemplate reports whether the path that the template makes of path is canonical. A group may begin within
// a segment: then /img../x could become /files/../x, which leads to what the route is not for.
func (r *CompiledRoute) fitsTemplate(path []byte) bool {
	made := r.appendFromTemplate(nil, path)
	same, err := canonical.AppendNormalized(nil, made)
	return err == nil && bytes.Equal(same, made)
}
