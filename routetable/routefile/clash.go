package routefile

import (
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// HasUpstreamURLs reports whether a route defines its upstream by a URL.
func (f *File) HasUpstreamURLs() bool {
	return slices.ContainsFunc(f.objects["upstreams"], func(n *node) bool { return n.isImplied })
}

// Clashes returns an error for each URL that would take over an upstream of other routes in the table stored. A route
// that already has the upstream of its own name can change the URL.
func (f *File) Clashes(stored *routetable.Spec) routetable.Problems {
	inFile := make(map[string]bool, len(f.Spec.Routes))
	for i := range f.Spec.Routes {
		inFile[f.Spec.Routes[i].Name] = true
	}
	var others []routetable.Route
	isOwned := map[string]bool{}
	for i := range stored.Routes {
		route := &stored.Routes[i]
		isOwned[route.Name] = route.Upstream == route.Name
		if !inFile[route.Name] {
			others = append(others, *route)
		}
	}
	users := routetable.UpstreamUsers(others)
	var problems routetable.Problems
	for i, n := range f.objects["upstreams"] {
		name := f.Spec.Upstreams[i].Name
		isTakeover := n.isImplied && users[name] != "" && !isOwned[name]
		if isTakeover && len(problems) < maxProblems {
			problems = append(problems, n.problem(
				urlKey,
				"this URL would replace the upstream %q, which route %q uses: rename this route, or define the upstream in upstreams",
				name,
				users[name],
			))
		}
	}
	return problems
}
