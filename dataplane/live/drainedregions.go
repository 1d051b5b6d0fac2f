package live

import "github.com/meshgw/meshgw/failover"

// AvoidRegions makes every region for which isDrained returns true the last resort of an upstream. The plans of
// upstreams in use follow a change of its result within about a second. Another call makes all plans follow.
func (p *Planner) AvoidRegions(isDrained func(region, upstream string) bool) {
	p.isDrained.Store(&isDrained)
	p.drains.Add(1)
}

// applyDrain lowers the access to a region that an operator has drained for u, and reports whether it did.
func (p *Planner) applyDrain(u *Upstream, state *failover.Region) bool {
	isDrained := p.isDrained.Load()
	if isDrained == nil || !(*isDrained)(state.Name, u.Name) {
		return false
	}
	state.Access = min(state.Access, failover.LastResort)
	state.Intact = false // so that the requests return gradually
	return true
}
