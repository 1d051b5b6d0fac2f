package match

import (
	"bytes"
	"strings"
)

// usualLists is how many nodes with patterns may fit one path before a search has to allocate.
const usualLists = 8

// patternTree files patterns under their leading segments, so that a path is tried only on the patterns that may match
// it. The pattern /users/[0-9]+/files/.* lies under users, any segment, and files. The zero value is empty.
type patternTree struct {
	children map[string]*patternTree // by segment, in lower case
	variable *patternTree            // the child for anySegment
	indexes  []int                   // of the patterns whose segments end here, in ascending order
}

// add files the index of a pattern under the result of leadingSegments. Indexes must be added in ascending order.
func (n *patternTree) add(segments string, index int) {
	for segments != "" {
		segment, _, _ := strings.Cut(segments[1:], "/")
		segments = segments[1+len(segment):]
		n = n.child(segment)
	}
	n.indexes = append(n.indexes, index)
}

// child returns the child for a segment, and creates it if it does not exist.
func (n *patternTree) child(segment string) *patternTree {
	if segment == anySegment {
		if n.variable == nil {
			n.variable = &patternTree{}
		}
		return n.variable
	}
	if n.children == nil {
		n.children = map[string]*patternTree{}
	}
	if n.children[segment] == nil {
		n.children[segment] = &patternTree{}
	}
	return n.children[segment]
}

// eachList visits the indexes of n and of each node below it.
func (n *patternTree) eachList(visit func([]int)) {
	visit(n.indexes)
	for _, child := range n.children {
		child.eachList(visit)
	}
	if n.variable != nil {
		n.variable.eachList(visit)
	}
}

// appendLists appends the indexes of each node whose segments begin a path.
func (n *patternTree) appendLists(lists [][]int, path []byte) [][]int {
	if len(n.indexes) > 0 {
		lists = append(lists, n.indexes)
	}
	if len(path) == 0 || path[0] != '/' {
		return lists
	}
	segment := path[1:]
	if end := bytes.IndexByte(segment, '/'); end >= 0 {
		segment = segment[:end]
	}
	rest := path[1+len(segment):]
	if n.children != nil && len(segment) <= maxFixedSegment {
		var room [maxFixedSegment]byte
		if child := n.children[string(AppendFolded(room[:0], segment))]; child != nil {
			lists = child.appendLists(lists, rest)
		}
	}
	if n.variable != nil {
		lists = n.variable.appendLists(lists, rest)
	}
	return lists
}

// yieldPatterns yields the matches of h whose patterns match a path, in the order in which they are tried. It reports
// whether yield wants more.
func (h *host[R]) yieldPatterns(path []byte, yield func(*Match[R]) bool) bool {
	if len(h.regex) == 0 {
		return true
	}
	var room [usualLists][]int
	lists := h.patterns.appendLists(room[:0], path)
	for i := takeLowest(lists); i >= 0; i = takeLowest(lists) {
		if m := h.regex[i]; hasFoldedPrefix(path, m.folded) && m.regex.Match(path) && !yield(m) {
			return false
		}
	}
	return true
}

// takeLowest removes the lowest number from sorted lists, and returns it. It returns -1 if all lists are empty.
func takeLowest(lists [][]int) int {
	from := -1
	for i, list := range lists {
		if len(list) > 0 && (from < 0 || list[0] < lists[from][0]) {
			from = i
		}
	}
	if from < 0 {
		return -1
	}
	lowest := lists[from][0]
	lists[from] = lists[from][1:]
	return lowest
}

// hasFoldedPrefix reports whether the lower-case form of path begins with prefix. It rules out most patterns at a
// fraction of the cost of running them.
func hasFoldedPrefix(path []byte, prefix string) bool {
	if len(path) < len(prefix) {
		return false
	}
	for i := len(prefix) - 1; i >= 0; i-- { // the paths of a host tend to begin alike
		if lowerASCII(path[i]) != prefix[i] {
			return false
		}
	}
	return true
}
