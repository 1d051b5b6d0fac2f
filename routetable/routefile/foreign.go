package routefile

import (
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// foreignKey is a top-level key of files that people take for route files.
type foreignKey struct {
	name   string
	advice string // what the file is, and what to do with it
	shared bool   // the file may be a route file with a wrong key, if it has any list of one
}

func foreignKeys() []foreignKey {
	const settings = "these are settings of a node, not routes: start the node with --config FILE"
	return []foreignKey{
		{
			"_format_version",
			"this is a Kong configuration: convert it with `meshgw import kong FILE > routes.yaml`",
			false,
		},
		{
			"apiVersion",
			"this is a Kubernetes object, not a route file. In a ConfigMap, the route file is the text of a key below data",
			false,
		},
		{"static_resources", "this is an Envoy configuration, which meshgw does not read", true},
		{"http", "this is a file of another gateway, which meshgw does not read", true}, // Traefik
		{
			"services",
			"this is a file of another program, such as Docker Compose: a route file has upstreams and routes",
			true,
		},
		{"gossip", settings, true},
		{"listen", settings, true},
		{"node", settings, true},
		{"routes_file", settings, true},
	}
}

// foreignFile reports whether a file was written for something else, with one error that says so. Errors
// about each of its keys would hide the cause.
func foreignFile(root *node) (p routetable.Problem, is bool) {
	hasList := slices.ContainsFunc(objectLists(), func(name string) bool { return root.key(name) != nil })
	for _, other := range foreignKeys() {
		if k := root.key(other.name); k != nil && (!hasList || !other.shared) {
			return k.problem("", "%s", other.advice), true
		}
	}
	return p, false
}
