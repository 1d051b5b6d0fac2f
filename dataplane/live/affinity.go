package live

import (
	"slices"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// keyAffinity keeps hash keys on their endpoints while a region is only partly healthy. Such a region gives up a
// share of its requests. That share is taken from the keys that have lost their endpoint anyway.
type keyAffinity struct {
	region    int                  // the index in RegionPlan.Regions of the first region that gets requests
	ring      *failover.Balancer   // over that region's endpoints
	displaced failover.RegionSplit // splits the keys whose endpoint is out of service
}

// newKeyAffinity returns nil if the shares alone decide: when the upstream does not hash keys, when the region lacks
// capacity, and while the region gets its traffic back after a complete outage. The caller holds regionMu.
func (u *Upstream) newKeyAffinity(split failover.RegionSplit, regions []failover.Region) *keyAffinity {
	first := slices.IndexFunc(split.Shares, func(share float64) bool { return share > 0 })
	if u.Balance != routetable.ConsistentHash || first < 0 {
		return nil
	}
	ring := u.LocalBalancer
	if first > 0 {
		ring = u.remoteBalancers[regions[first].Name]
	}
	recovery := u.Shared.recoveries[regions[first].Name]
	isReturning := split.Held[first] && recovery.From == 0
	if ring == nil || isReturning || split.Shares[first] < min(regions[first].Health, split.Levels[first]) {
		return nil
	}
	shares := slices.Clone(split.Shares)
	shares[first] = max(0, shares[first]-regions[first].Health)
	return &keyAffinity{region: first, ring: ring, displaced: failover.RegionSplit{Shares: shares}}
}

// drawRegion returns the index of the region for a request, or -1 if no region has a share. The key decides, so that
// consistent_hash keeps each key in one region.
func (p *RegionPlan) drawRegion(key uint64) int {
	switch {
	case p.steady:
		return 0
	case p.affinity == nil:
		return p.Split.Choose(^key)
	case p.affinity.ring.IsOwnerUsable(key):
		return p.affinity.region
	}
	return p.affinity.displaced.Choose(^key)
}
