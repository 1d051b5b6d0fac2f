package doctor

import (
	"slices"

	"github.com/meshgw/meshgw/api"
)

// drainedRegions notes the drains of regions. They are no findings, because an operator has asked for them.
func (r Survey) drainedRegions() []api.Finding {
	drains := grouped(r, func(a NodeReport) []api.RegionScope { return a.DrainedRegions })
	return drains.findings("region_drained", func(scope api.RegionScope, nodes []string) (what, next string) {
		what = "an operator has drained " + scope.Text() + ", so it gets requests only as a last resort"
		ignoring := r.nodesWhere(func(a NodeReport) bool { return !slices.Contains(nodes, a.Node) })
		if len(ignoring) > 0 {
			what += "; the drain does not apply at " + joinSome(ignoring)
		}
		return what, undrainRegion(scope)
	})
}
