package routefile

import (
	"slices"
	"strings"
)

// storedText returns the text of a scalar as the table has it. Spellings that other proxies accept are normalized here
// and not by the compiler, so that every node of a mixed mesh can serve the table.
func storedText(n *node, at *path) string {
	switch {
	case n.isExpanded && at.isHeaderValue():
		return strings.Trim(n.text, " \t") // an empty variable can leave a space, which is no part of a value in HTTP
	case startsWithGroup(n.text) && at.isPathTemplate():
		return "/" + n.text // if the group begins with a slash too, the two are merged
	}
	return n.text
}

func startsWithGroup(text string) bool {
	return len(text) > 1 && text[0] == '$' && '1' <= text[1] && text[1] <= '9'
}

func (p *path) isPathTemplate() bool { return p != nil && p.key == "path_template" }

// isHeaderValue reports whether p is in a mapping from the names of headers to their values.
func (p *path) isHeaderValue() bool {
	if p == nil || p.key == "" || p.above == nil {
		return false
	}
	return slices.Contains([]string{"set", "add", "set_if_absent", "headers"}, p.above.key)
}
