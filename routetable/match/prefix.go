package match

import (
	"bytes"
	"strings"
)

// prefix is a node in a tree of path prefixes, by segment. So the cost of a lookup depends on
// the depth of the tree and not on the length of the path.
type prefix[R any] struct {
	parent   *prefix[R]
	children map[string]*prefix[R]
	matches  []*Match[R]
	length   int // bytes of the path up to here
}

// deepest returns the node of the longest known prefix of path.
func (n *prefix[R]) deepest(path []byte) *prefix[R] {
	for len(path) > 0 && path[0] == '/' && len(n.children) > 0 {
		path = path[1:]
		segment := path
		if end := bytes.IndexByte(path, '/'); end >= 0 {
			segment = path[:end]
		}
		child := n.children[string(segment)]
		if child == nil {
			break
		}
		n = child
		path = path[len(segment):]
	}
	return n
}

// node returns the node of path and creates it if it does not exist. path is empty, or begins
// with "/" and does not end with it.
func (n *prefix[R]) node(path string) *prefix[R] {
	for path != "" {
		segment, _, _ := strings.Cut(path[1:], "/")
		path = path[1+len(segment):]
		if n.children == nil {
			n.children = map[string]*prefix[R]{}
		}
		child := n.children[segment]
		if child == nil {
			child = &prefix[R]{parent: n, length: n.length + 1 + len(segment)}
			n.children[segment] = child
		}
		n = child
	}
	return n
}

// eachList visits the matches of n and of each node below it.
func (n *prefix[R]) eachList(visit func([]*Match[R])) {
	visit(n.matches)
	for _, child := range n.children {
		child.eachList(visit)
	}
}
