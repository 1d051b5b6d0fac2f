package main

import (
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// explainUnknownKeys returns the reason for which a node rejected a route file. This program has
// already read the file, so a key that the node does not know is newer than the node.
func explainUnknownKeys(p *api.Problem) string {
	if slices.ContainsFunc(p.Errors, func(m api.Mistake) bool { return routefile.IsUnknownKey(m.Detail) }) {
		return "the route file has keys that the node's version does not support; upgrade the node, or remove these keys"
	}
	return p.Detail
}
