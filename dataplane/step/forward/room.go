package forward

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/failover/spill"
)

// withWait adds to the claim of a moved request how long it may wait for room in r. It waits only if no other
// region is known to have room. The wait leaves time for the round trips to the regions that may still refuse it.
func (fw *Forwarder) withWait(
	x *exchange.Exchange, plan *live.RegionPlan, r *live.PlannedRegion, claim spill.Claim,
) spill.Claim {
	now := time.Now()
	wait := min(spill.LongestWait-now.Sub(x.Attempt.MovedAt), spareTime(x, now)) - fw.timeToRefuse(x, r)
	if claim.Rank == spill.Session {
		return claim.WithWait(wait)
	}
	for i := range plan.Regions {
		other := &plan.Regions[i]
		if other == r || !isAlternative(x, other) {
			continue
		}
		if !other.Gate.IsFull {
			return claim
		}
		wait -= fw.timeToRefuse(x, other)
	}
	return claim.WithWait(wait)
}

// timeToRefuse returns how long a refusal by a region takes to arrive.
func (fw *Forwarder) timeToRefuse(x *exchange.Exchange, r *live.PlannedRegion) time.Duration {
	if x.Target.Upstream.Direct {
		return 0
	}
	return fw.Regions.Mesh.Load().RoundTrip[r.Region]
}

// isAlternative reports whether r is a working region that the request may use, and has not used up.
func isAlternative(x *exchange.Exchange, r *live.PlannedRegion) bool {
	isWorking := r.Available && r.Judgement.Fault == failover.NoFault
	return isWorking && x.Regions.Allows(r.Region) && r.HasUsable(x.Scratch.Tried)
}

// isRefusalFinal reports whether the request would stream its body to a gateway of r, and so could not be sent again.
func isRefusalFinal(x *exchange.Exchange, plan *live.RegionPlan, r *live.PlannedRegion) bool {
	return x.Body != nil && !x.Target.Upstream.Direct && r != &plan.Regions[0]
}

// awaitRoom asks the gate of r again, for as long as the claim of a refused request allows. A change of the route table
// ends the wait, because it may have drained or removed the request's endpoint.
func (fw *Forwarder) awaitRoom(x *exchange.Exchange, r *live.PlannedRegion, claim spill.Claim) (spill.Slot, bool) {
	if claim.Wait() == 0 || !r.Gate.BeginWait(maxPending(x)) {
		return spill.Slot{}, false
	}
	defer r.Gate.EndWait()
	table := fw.Table.Load()
	began := time.Now()
	for pause := claim.NextTry(0); pause > 0; pause = claim.NextTry(time.Since(began)) {
		time.Sleep(pause)
		if fw.Table.Load() != table {
			break
		}
		now := time.Now()
		slot, ok := r.Gate.Admit(now, sourceOf(x), claim.WithWait(claim.Wait()-now.Sub(began)))
		if ok && isWithdrawn(x) {
			slot.Cancel(now)
			break
		}
		if ok {
			return slot, true
		}
	}
	return spill.Slot{}, false
}
