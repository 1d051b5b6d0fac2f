package forward

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover/spill"
	"github.com/meshgw/meshgw/routetable"
)

// With max_connections, the operator has stated what an endpoint can take. A request then leaves the queue of a full
// endpoint early in two cases: a moved request is refused, and a request of the region's own clients overflows to
// another region. Neither has been sent, so its method does not matter.

// overflowAfter is how long a request waits in its home region. A shorter queue is cheaper than a distant region.
const overflowAfter = time.Second

// leaveQueueAt returns when a request that began to wait for e at began looks for another region. It is zero if the
// request stays in the queue.
func leaveQueueAt(x *exchange.Exchange, e *endpoint.Endpoint, began time.Time) time.Time {
	switch {
	case !hasStatedCapacity(x, e):
	case x.Attempt.Claim.Rank == spill.Session: // no other region can take it
	case givesWay(x):
		return began.Add(x.Attempt.Claim.Wait())
	case mayOverflow(x, e):
		return began.Add(overflowAfter)
	}
	return time.Time{}
}

// givesWay reports whether the request goes after the region's own clients in the queue of max_connections.
func givesWay(x *exchange.Exchange) bool {
	return x.Attempt.Claim.IsGuest() && x.Target.Upstream.Spec.MaxConnections > 0
}

// hasStatedCapacity reports whether the queue of e is that of max_connections, and not that of a link to a gateway.
func hasStatedCapacity(x *exchange.Exchange, e *endpoint.Endpoint) bool {
	return x.Target.Upstream.Spec.MaxConnections > 0 && e.Gateway == ""
}

// mayOverflow reports whether a request that waits for e in its home region could go to another region.
func mayOverflow(x *exchange.Exchange, e *endpoint.Endpoint) bool {
	u := x.Target.Upstream
	hasKey := u.Balance == routetable.ConsistentHash && (u.Hash.ClientIP || x.Attempt.Hash != 0)
	if x.Forwarded != nil || x.Attempt.HasOverflowed || hasKey || isBoundTo(x, e) {
		return false
	}
	plan := u.RegionPlan.Load()
	home := plan.RegionOf(e)
	for i := range plan.Regions {
		if r := &plan.Regions[i]; home != nil && r != home && takesOverflow(x, plan, r) {
			return true
		}
	}
	return false
}

// takesOverflow reports whether an overflowing request may try r. The request could still wait at home, so it risks
// no failing region, no maintenance page, and no final refusal.
func takesOverflow(x *exchange.Exchange, plan *live.RegionPlan, r *live.PlannedRegion) bool {
	isRisky := r.NeedsBackup || isRefusalFinal(x, plan, r)
	return r.Gate.GetsMoved && isAlternative(x, r) && !isRisky
}

// admitAfterQueue admits a request in another region, after it has left the queue of e. That uses up no retry.
func (fw *Forwarder) admitAfterQueue(x *exchange.Exchange, e *endpoint.Endpoint, now time.Time) admission {
	u := x.Target.Upstream
	plan := u.RegionPlan.Load()
	full := plan.RegionOf(e)
	if x.Forwarded != nil || full == nil {
		return admission{} // the client's node tries the other regions
	}
	fw.noteRefusal(x, full, now)
	if givesWay(x) {
		for _, other := range u.Endpoints {
			if plan.RegionOf(other) == full {
				x.Scratch.Tried = append(x.Scratch.Tried, other.State)
			}
		}
	} else {
		x.Scratch.Tried = x.Scratch.Tried[:len(x.Scratch.Tried)-1] // the request may come back to e
		x.Attempt.OverflowsFrom = e
		x.Attempt.HasOverflowed = true
		x.Attempt.MovedAt = now
	}
	return fw.divert(x, plan, full, now)
}

// overflow is divert for a request that has left its home region's queue. If no other region has room, the request goes
// back to that queue, and stays there.
func (fw *Forwarder) overflow(
	x *exchange.Exchange, plan *live.RegionPlan, full *live.PlannedRegion, now time.Time,
) admission {
	home := plan.RegionOf(x.Attempt.OverflowsFrom)
	for i := range plan.Regions {
		r := &plan.Regions[i]
		if r == full || r == home || !takesOverflow(x, plan, r) {
			continue
		}
		if a := fw.admitIn(x, plan, r, now); a.endpoint != nil {
			full.Gate.CountDiverted(&r.Gate)
			return a
		}
	}
	x.Attempt.OverflowsFrom = nil
	now = time.Now()
	if home != nil {
		if e := home.Pick(now, fw.hashKey(x), excluded(x)); e != nil {
			full.Gate.CountDiverted(&home.Gate)
			return fw.admit(x, e, now)
		}
	}
	return fw.divert(x, plan, full, now)
}
