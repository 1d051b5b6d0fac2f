package forward

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/link"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/failover/spill"
)

// An admission is the permission for one attempt. Only this file makes admissions, and every attempt needs one. The
// zero value permits nothing.
type admission struct {
	endpoint *endpoint.Endpoint
	slot     spill.Slot
}

// admit is the gate for moved requests, whatever has chosen e. It admits the attempt at e, at an endpoint of another
// region if the region of e is full, or not at all. The caller must release the slot after the attempt.
func (fw *Forwarder) admit(x *exchange.Exchange, e *endpoint.Endpoint, now time.Time) admission {
	plan := x.Target.Upstream.RegionPlan.Load()
	region := plan.RegionOf(e)
	if region == nil {
		return admission{endpoint: e}
	}
	claim := claimOf(x, plan, region, e)
	if claim.Rank != spill.Own && x.Forwarded == nil {
		x.Attempt.MovedAt = now
		claim = fw.withWait(x, plan, region, claim)
	}
	if x.Body != nil && e.Gateway != "" && spill.Own < claim.Rank && claim.Rank < spill.Session {
		if a := fw.avoidRefusal(x, plan, region, now); a.endpoint != nil {
			return a
		}
	}
	if slot, ok := region.Gate.Admit(now, sourceOf(x), claim); ok {
		return admission{endpoint: e, slot: slot}
	}
	if slot, ok := fw.awaitRoom(x, region, claim); ok {
		return admission{endpoint: e, slot: slot}
	}
	if x.Forwarded != nil {
		return admission{} // the client's node tries the other regions
	}
	fw.noteRefusal(x, region, now)
	if claim.Rank == spill.Session {
		e.State.CancelPick(now, now) // a session's gateway may have been picked as a probe
		region.Gate.CountRejected()
		return admission{}
	}
	return fw.divert(x, plan, region, now)
}

// avoidRefusal admits a request with a streamed body in the region that has gone longest without a refusal, if the
// chosen region is full. Such a body can be sent only once, so a refusal at a gateway would be final.
func (fw *Forwarder) avoidRefusal(
	x *exchange.Exchange, plan *live.RegionPlan, chosen *live.PlannedRegion, now time.Time,
) admission {
	best := chosen
	for i := range plan.Regions {
		r := &plan.Regions[i]
		isCandidate := r.Available && r.Judgement.Fault == failover.NoFault && x.Regions.Allows(r.Region)
		if isCandidate && r.Gate.RefusedAt(now).Before(best.Gate.RefusedAt(now)) {
			best = r
		}
	}
	if best == chosen {
		return admission{}
	}
	a := fw.admitIn(x, plan, best, now)
	if a.endpoint != nil {
		chosen.Gate.CountDiverted(&best.Gate)
	}
	return a
}

// admitAfterRefusal admits a request in another region, after the gateway of its last attempt has refused it. That uses
// up no retry, because no endpoint has done any work.
func (fw *Forwarder) admitAfterRefusal(x *exchange.Exchange, now time.Time) admission {
	plan := x.Target.Upstream.RegionPlan.Load()
	full := plan.RegionOf(x.Attempt.Endpoint)
	if full == nil {
		return admission{}
	}
	fw.noteRefusal(x, full, now)
	if !x.HasBodyForRetry() || x.Attempt.Claim.Rank == spill.Session {
		full.Gate.CountRejected()
		return admission{}
	}
	excludeRegion(x)
	return fw.divert(x, plan, full, now)
}

// claimOf returns what an attempt at e asks of its region.
func claimOf(
	x *exchange.Exchange, plan *live.RegionPlan, r *live.PlannedRegion, e *endpoint.Endpoint,
) spill.Claim {
	switch {
	case x.Forwarded != nil && x.Forwarded.Claim.Rank != spill.Own && isBreakerProbe(e):
		return spill.Claim{Rank: spill.Probe}
	case x.Forwarded != nil:
		return x.Forwarded.Claim
	case isMovedTo(x, plan, r):
		return r.Gate.Claim(rankOf(x, e))
	}
	return spill.Claim{}
}

// isMovedTo reports whether a request of this node's clients counts as moved in a region.
func isMovedTo(x *exchange.Exchange, plan *live.RegionPlan, r *live.PlannedRegion) bool {
	return r.Gate.GetsMoved && !plan.IsSentAbroad(x.Regions, r)
}

// sourceOf returns the request's route and client. The route is empty if this node lacks a forwarded request's route.
func sourceOf(x *exchange.Exchange) spill.Source {
	if x.ForwarderRule != nil {
		return spill.Source{Route: x.ForwarderRule.Name, Client: clientHash(x.Client)}
	}
	return spill.Source{Route: x.Route.Name, Client: clientHash(x.Client)}
}

// divert admits a request that the region full has refused in the first other region that has a free slot. A region that
// is failing with errors comes last, because it answers quickly and may serve some requests.
func (fw *Forwarder) divert(
	x *exchange.Exchange, plan *live.RegionPlan, full *live.PlannedRegion, now time.Time,
) admission {
	if x.Attempt.OverflowsFrom != nil {
		return fw.overflow(x, plan, full, now)
	}
	for _, fault := range [...]failover.Fault{failover.NoFault, failover.FaultErrors} {
		for i := range plan.Regions {
			r := &plan.Regions[i]
			isInUse := r.Available || plan.Share(i) > 0
			isCandidate := r != full && isInUse && x.Regions.Allows(r.Region)
			if !isCandidate || r.Judgement.Fault != fault {
				continue
			}
			if a := fw.admitIn(x, plan, r, now); a.endpoint != nil {
				full.Gate.CountDiverted(&r.Gate)
				x.Attempt.TestsRegion = fault != failover.NoFault // so that an error starts no session there
				return a
			}
		}
	}
	full.Gate.CountRejected()
	return admission{}
}

// admitIn admits a request at an endpoint of a region, if the region has a free slot and an endpoint that was not tried.
func (fw *Forwarder) admitIn(
	x *exchange.Exchange, plan *live.RegionPlan, r *live.PlannedRegion, now time.Time,
) admission {
	claim := fw.withWait(x, plan, r, r.Gate.Claim(priorityRanks[x.Priority]))
	slot, ok := r.Gate.Admit(now, sourceOf(x), claim)
	if !ok {
		slot, ok = fw.awaitRoom(x, r, claim)
	}
	if !ok {
		fw.noteRefusal(x, r, now)
		return admission{}
	}
	e := r.Pick(now, fw.hashKey(x), excluded(x))
	if e == nil {
		slot.Cancel(now)
		return admission{}
	}
	return admission{endpoint: e, slot: slot}
}

// noteRefusal records that a region has had no room for a request of this node's clients.
func (fw *Forwarder) noteRefusal(x *exchange.Exchange, r *live.PlannedRegion, now time.Time) {
	r.Gate.NoteRefusal(now)
	fw.Metrics.RegionFull.WithLabelValues(x.Target.Upstream.Name, r.Region).Inc()
}

var priorityRanks = [failover.Priorities]spill.Rank{
	failover.Critical: spill.Critical,
	failover.High:     spill.High,
	failover.Normal:   spill.Normal,
	failover.Low:      spill.Low,
}

// rankOf returns the rank of an attempt at e.
func rankOf(x *exchange.Exchange, e *endpoint.Endpoint) spill.Rank {
	switch {
	case isBoundTo(x, e):
		return spill.Session
	case x.Attempt.TestsRegion && x.Attempt.IsNextTheFirst():
		return spill.Probe
	case isBreakerProbe(e):
		return spill.Probe
	}
	return priorityRanks[x.Priority]
}

// isBreakerProbe reports whether an attempt at e tests its open circuit breaker. Only the probe gets past such a breaker,
// whereas a last resort is an ordinary request.
func isBreakerProbe(e *endpoint.Endpoint) bool {
	return !e.State.Usable() && !e.State.Breaker().OpenedAt.IsZero()
}

// isBoundTo reports whether e is the endpoint of the client's session or private connection, or a gateway on the way.
func isBoundTo(x *exchange.Exchange, e *endpoint.Endpoint) bool {
	bound := x.StickyEndpoint
	if bound == nil {
		bound = x.Private.EndpointOf(x.Target.Upstream)
	}
	if bound == nil {
		return false
	}
	return e == bound || (e.Gateway != "" && e.Configured.Region == bound.Configured.Region)
}

// rejectForRoom rejects a request for which no region has capacity.
func (fw *Forwarder) rejectForRoom(x *exchange.Exchange) bool {
	if x.Forwarded != nil {
		return x.Result.Reject(problem.Error{
			Code:   problem.Overloaded,
			Detail: "The region has no capacity for moved requests.",
			Fields: message.Append(nil, link.FullName, []byte("1")),
		})
	}
	return x.RejectOverloaded(fw.Metrics, "no_room", "No region has capacity for the request.")
}

// countFullRegions counts a request that is rejected because of the capacity that the regions publish.
func (fw *Forwarder) countFullRegions(u *live.Upstream) {
	plan := u.RegionPlan.Load()
	for i := range plan.Regions {
		if r := &plan.Regions[i]; r.IsFull {
			fw.Metrics.RegionFull.WithLabelValues(u.Name, r.Region).Inc()
		}
	}
}

// isFullFor reports whether the region of e refuses moved requests of u.
func isFullFor(u *live.Upstream, e *endpoint.Endpoint) bool {
	r := u.RegionPlan.Load().RegionOf(e)
	return r != nil && r.Gate.IsFull
}
