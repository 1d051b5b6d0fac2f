package live

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
)

// expectsFirstCheck reports whether the nodes of another region may still report the first verdict on their endpoint e.
func (u *Upstream) expectsFirstCheck(now time.Time, e *endpoint.Endpoint) bool {
	if u.Check == nil || u.IsStrict() || u.checkedAlone {
		return false
	}
	if e.Configured.SkipCheck || e.Configured.Socket != "" {
		return false
	}
	return now.Sub(e.Created) < time.Duration(u.Check.UnhealthyAfter)*time.Duration(u.Check.Interval+u.Check.Timeout)
}

// preferCheckedRegions adjusts regions while other regions seem healthy only because they have no verdict yet. A region
// that has passed a check comes first, and then this node's region until its first check has a result. The other
// regions are only delayed, so they still take the requests that would otherwise be rejected.
func (u *Upstream) preferCheckedRegions(planned []PlannedRegion, regions []failover.Region) {
	if !slices.ContainsFunc(planned, func(r PlannedRegion) bool { return r.Available }) {
		return
	}
	hasChecked := false
	for i := range planned {
		if planned[i].awaitsCheck {
			regions[i].Delayed = 1
		} else if planned[i].Available {
			hasChecked = true
		}
	}
	hasPassed := func(e *failover.Endpoint) bool { return !e.IsNew() }
	if u.hasLocal(hasPassed) || !u.LocalBalancer.AwaitsCheck() {
		return
	}
	home := &regions[0]
	home.New = true // it may have answered requests already, but the wait for its check is no outage
	if !hasChecked {
		home.Health = home.Unchecked
	}
}
