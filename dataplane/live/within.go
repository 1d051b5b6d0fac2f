package live

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// PickWithin chooses an endpoint or a gateway for a request that must stay in some regions. It ignores the shares,
// because they may lead elsewhere. It takes the first healthy allowed region in failover order, and otherwise any
// allowed region. The region avoid, which may be empty, counts as failing.
func (p *RegionPlan) PickWithin(
	allowed routetable.RegionSet, avoid string, now time.Time, key uint64, tried []*failover.Endpoint,
) *endpoint.Endpoint {
	for wanted := healthy; wanted <= unavailable; wanted++ {
		for i := range p.Regions {
			r := &p.Regions[i]
			if r.fitness(avoid) != wanted || !allowed.Allows(r.Region) {
				continue
			}
			if e := r.Pick(now, key, tried); e != nil {
				return e
			}
		}
	}
	return nil
}

// fitness orders regions for PickWithin, the best first.
type fitness int

const (
	healthy fitness = iota
	failing
	lastResort
	unavailable
)

func (r *PlannedRegion) fitness(avoid string) fitness {
	switch {
	case r.Available && r.Judgement.Fault == failover.NoFault && r.Region != avoid:
		return healthy
	case r.Available:
		return failing
	case r.isLastResort:
		return lastResort
	}
	return unavailable
}

// IsSentAbroad reports whether a request goes to another region only because it is the first allowed region with
// endpoints. No failover has moved such a request, so the limit for moved requests must not refuse it.
//
// An outage or a drain changes the order of regions, and can put the receiver of the moved requests first. The order
// therefore counts only while all allowed regions are healthy.
func (p *RegionPlan) IsSentAbroad(allowed routetable.RegionSet, to *PlannedRegion) bool {
	if slices.ContainsFunc(p.impaired, allowed.Allows) {
		return false
	}
	for i := range p.Regions {
		if r := &p.Regions[i]; r.shouldServe && allowed.Allows(r.Region) {
			return i > 0 && r == to
		}
	}
	return false
}

// HasUsableWithin reports whether an allowed region has an endpoint that is in service and not in tried.
func (p *RegionPlan) HasUsableWithin(allowed routetable.RegionSet, tried []*failover.Endpoint) bool {
	return slices.ContainsFunc(p.Regions, func(r PlannedRegion) bool {
		return r.Available && allowed.Allows(r.Region) && r.balancer != nil && r.balancer.AnyUsable(tried)
	})
}
