package node

import (
	"maps"
	"slices"

	"github.com/meshgw/meshgw/dataplane/feature/regiondrain"
	"github.com/meshgw/meshgw/node/regions"
	"github.com/meshgw/meshgw/routetable"
)

// topology tells the drains of regions where the mesh has nodes and endpoints.
func topology(n *Node) regiondrain.Topology {
	return regiondrain.Topology{
		Regions:   func() []string { return slices.Collect(maps.Keys(n.knownRegions())) },
		Upstreams: n.upstreamRegions,
	}
}

// upstreamRegions returns the upstreams with the regions of their endpoints, as this node sees them.
func (n *Node) upstreamRegions() (all []regiondrain.Upstream) {
	table := n.routes.Table()
	closed := n.regionLinks.Closed()
	mayTakeOver := func(s *routetable.CompiledUpstream, region string) bool {
		isAllowed := s.Failover && (len(s.Regions) == 0 || slices.Contains(s.Regions, region))
		return isAllowed && (s.Direct || regions.NoFailoverReason([]string{region}, closed) == "")
	}
	for _, e := range n.plane.Upstreams() { // the endpoints of an upstream are adjacent
		if len(all) == 0 || all[len(all)-1].Name != e.Upstream {
			all = append(all, regiondrain.Upstream{Name: e.Upstream})
		}
		u := &all[len(all)-1]
		service := table.CompiledUpstream(e.Upstream)
		if service == nil || e.Weight == 0 {
			continue
		}
		u.Regions = append(u.Regions, e.Region)
		if e.Region != "" && e.State == "closed" && mayTakeOver(service, e.Region) {
			u.Fallbacks = append(u.Fallbacks, e.Region)
		}
	}
	return all
}
