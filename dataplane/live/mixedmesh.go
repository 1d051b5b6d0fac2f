package live

import (
	"slices"

	"github.com/meshgw/meshgw/failover"
)

// Nodes of release 0.6.0 neither publish a level nor read one. They show that their endpoints are out of service by
// offering no capacity, and expect the same of other nodes. This file has all that a mesh with such nodes needs.

// withoutLevel returns the state of a region whose nodes publish no level. Without capacity, that region must not keep
// this node from using its own last resort.
func withoutLevel(r, home failover.Region) failover.Region {
	if r.Room <= 0 && home.Health == 0 && home.Answers {
		r.Health = 0
		r.Unchecked = 0
	}
	return r
}

// hidesCapacity reports whether this node has to offer no capacity, so that nodes without levels avoid its region.
func (p *RegionPlan) hidesCapacity(u *Upstream, mesh *Mesh, home failover.Region) bool {
	if home.Health > 0 || home.New || p.Share(0) > 0 {
		return false
	}
	hasCapacity := slices.ContainsFunc(p.Regions, func(r PlannedRegion) bool { return r.Available || r.isLastResort })
	return hasCapacity && mesh.View.HasNodeWithoutLevel(u.Name)
}
