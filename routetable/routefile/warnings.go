package routefile

import (
	"fmt"
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// emptyPathWarning is the name of a warning in ignore_warnings.
const emptyPathWarning = "empty-path"

// Warnings returns the warnings about how the files are written, with their positions. The Spec does not show these
// problems, so a node that gets only the Spec cannot report them.
func (f *File) Warnings() routetable.Problems {
	warnings := slices.Clone(f.outline.unmatched)
	for i := range f.Spec.Routes {
		warnings = append(warnings, emptyPaths(&f.Spec.Routes[i], i, f.objects["routes"][i])...)
	}
	return f.Locate(warnings)
}

// emptyPaths warns of each match of a route whose only path is empty, as after a variable without a value.
func emptyPaths(route *routetable.Route, index int, written *node) (warnings routetable.Problems) {
	if slices.Contains(route.IgnoreWarnings, emptyPathWarning) {
		return nil
	}
	for i := range route.Match {
		if m := &route.Match[i]; m.Path != "" || m.PathPrefix != "" || m.PathRegex != "" {
			continue
		}
		for _, key := range []string{"path", "path_prefix", "path_regex"} {
			if written.get("match").items[i].get(key) != nil {
				warnings = append(warnings, routetable.Problem{
					Severity: routetable.Warning,
					Name:     emptyPathWarning,
					Path:     fmt.Sprintf("routes[%d].match[%d].%s", index, i, key),
					Object:   route.ID().String(),
					Message:  "is empty, so every path matches: write a path, or path_prefix: / if you mean every path",
				})
			}
		}
	}
	return warnings
}
