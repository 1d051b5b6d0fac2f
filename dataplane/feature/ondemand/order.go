package ondemand

import (
	"bytes"
	"crypto/sha256"
	"slices"
)

// order returns the nodes in the order in which they are responsible for an upstream. It is the same at all nodes, and
// differs between upstreams.
func order(nodes []string, upstream string) []string {
	rank := make(map[string][]byte, len(nodes))
	for _, node := range nodes {
		sum := sha256.Sum256([]byte(upstream + "\x00" + node))
		rank[node] = sum[:]
	}
	nodes = slices.Clone(nodes)
	slices.SortFunc(nodes, func(a, b string) int { return bytes.Compare(rank[a], rank[b]) })
	return nodes
}
