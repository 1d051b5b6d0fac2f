package meshhealth

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/node/health"
)

// maxToldLoads is the size of loads in a datagram.
const maxToldLoads = 1200

// reportLoads tells others the loads of this node, and those of its region if it is a reporter.
func (x *Exchange) reportLoads(now time.Time) {
	if x.living < 2 {
		return // this node may be about to join a large mesh, which needs no loads of single nodes
	}
	loads := x.offeredCapacity()
	view := x.known.View
	self := x.Self()
	x.reporting.Update(now, x.Members.IsLarge(x.living), view.HasSum())
	if x.reporting.ToAll {
		x.Health.SetLoads(loads)
	} else {
		x.Health.SetLoads(nil)
	}
	if !x.reporting.ToReporters {
		x.Health.SetSum(nil)
		return
	}
	reporters := view.Reporters()
	for _, part := range failover.SplitLoads(x.loads.Due(now, reporters, loads), maxToldLoads) {
		message := failover.AppendToldLoads(nil, self.Name, failover.Loads{Incarnation: self.Incarnation, Loads: part})
		for _, reporter := range reporters {
			if reporter != self.Name {
				x.Mesh.SendDatagram(reporter, health.StateName, message)
			}
		}
	}
	x.Health.SetSum(x.Health.Told.Of(now, view, loads))
}

// collectVerdicts reads the state of the endpoints, and reports whether the result of verdicts may have changed. Encoding
// thousands of unchanged verdicts ten times a second would cost a third as much as the health checks themselves.
func (x *Exchange) collectVerdicts() (mayDiffer bool) {
	earlier := x.collected
	x.collected = x.Plane.AppendVerdicts(x.spare[:0])
	x.spare = earlier
	isOpen := func(v failover.Verdict) bool { return v.Open } // the report of an open breaker may be delayed
	return !slices.Equal(x.collected, earlier) || slices.ContainsFunc(x.collected, isOpen)
}

// verdicts returns what this node reports on endpoints, as of the last call of collectVerdicts.
func (x *Exchange) verdicts(now time.Time) []failover.Verdict {
	x.breakers.All = !x.Members.IsLarge(x.living)
	return x.breakers.Filter(now, x.known.View, x.collected, rand.N)
}
