package forward

import (
	"net/http"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/failover/spill"
)

// An admission is the permission for one attempt. Only admit makes admissions, and every attempt needs one. The zero
// value permits nothing.
type admission struct {
	endpoint *endpoint.Endpoint
	slot     spill.Slot
}

// admit is the gate for moved requests, whatever has chosen e. It admits the attempt at e, at an endpoint of another
// region if the region of e is full, or not at all. The caller must call release after the attempt.
func (fw *Forwarder) admit(x *exchange.Exchange, e *endpoint.Endpoint, now time.Time) admission {
	plan := x.Target.Upstream.RegionPlan.Load()
	chosen := gatedRegion(x, plan, e)
	if chosen == nil {
		return admission{endpoint: e}
	}
	rank := rankOf(x, e)
	if slot, ok := fw.takeSlot(x, chosen, rank, now); ok {
		return admission{endpoint: e, slot: slot}
	}
	if rank == spill.Session {
		e.State.CancelPick(now, now) // a session's gateway may have been picked as a probe
		chosen.Gate.CountRejected()
		return admission{}
	}
	return fw.divert(x, plan, chosen, now)
}

// gatedRegion returns the region of e if an attempt there counts as moved, and nil otherwise.
func gatedRegion(x *exchange.Exchange, plan *live.RegionPlan, e *endpoint.Endpoint) *live.PlannedRegion {
	if x.Forwarded != nil {
		return nil // the request has passed the gate of the client's node
	}
	r := plan.RegionOf(e)
	if r == nil || !r.Gate.GetsMoved || plan.IsSentAbroad(x.Regions, r) {
		return nil
	}
	return r
}

// divert admits a request that the region full has refused in the first other region that has a free slot. A region that
// is failing with errors comes last, because it answers quickly and may serve some requests.
func (fw *Forwarder) divert(
	x *exchange.Exchange, plan *live.RegionPlan, full *live.PlannedRegion, now time.Time,
) admission {
	for _, fault := range [...]failover.Fault{failover.NoFault, failover.FaultErrors} {
		for i := range plan.Regions {
			r := &plan.Regions[i]
			isInUse := r.Available || plan.Share(i) > 0
			isCandidate := r != full && isInUse && x.Regions.Allows(r.Region)
			if !isCandidate || r.Judgement.Fault != fault {
				continue
			}
			if a := fw.admitIn(x, r, now); a.endpoint != nil {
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
func (fw *Forwarder) admitIn(x *exchange.Exchange, r *live.PlannedRegion, now time.Time) admission {
	slot, ok := fw.takeSlot(x, r, priorityRanks[x.Priority], now)
	if !ok {
		return admission{}
	}
	e := r.Pick(now, fw.hashKey(x), excluded(x))
	if e == nil {
		slot.Cancel(now)
		return admission{}
	}
	return admission{endpoint: e, slot: slot}
}

// takeSlot takes a slot of a region's limit, or counts the refusal.
func (fw *Forwarder) takeSlot(
	x *exchange.Exchange, r *live.PlannedRegion, rank spill.Rank, now time.Time,
) (spill.Slot, bool) {
	slot, ok := r.Gate.Admit(now, rank)
	if !ok {
		fw.Metrics.RegionFull.WithLabelValues(x.Target.Upstream.Name, r.Region).Inc()
	}
	return slot, ok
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
	case x.Attempt.TestsRegion && x.Attempt.Count == 0:
		return spill.Probe
	case !e.State.Usable() && !e.State.Breaker().OpenedAt.IsZero():
		return spill.Probe // only its probe gets past an open breaker, whereas a last resort is an ordinary request
	}
	return priorityRanks[x.Priority]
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

// release frees the slot of an attempt that was admitted at begun. f is nil after a response that needs no retry.
func (fw *Forwarder) release(
	x *exchange.Exchange, a admission, begun time.Time, result failover.Result, f *attemptError,
) {
	if !a.slot.IsHeld() {
		return
	}
	now := time.Now()
	since, isSent := waitingSince(x, begun)
	if !isSent && result != failover.ResultUnanswered {
		a.slot.Cancel(now) // the client may have been the slow side
		return
	}
	r := spill.Sample{Waited: fw.Pauses.Running(since), Usual: x.Target.Latency.Usual()}
	r.Outcome = loadOutcome(x, result, f, r.Waited > r.Usual.P90)
	a.slot.Release(now, clientHash(x.Client), r)
}

// loadOutcome returns what an attempt says about the load of its region. isSlow says that it took longer than usual.
func loadOutcome(x *exchange.Exchange, result failover.Result, f *attemptError, isSlow bool) spill.Signal {
	if f != nil && !f.sent && !f.overloaded {
		return spill.Unknown // circuit breakers deal with failed connections
	}
	switch result {
	case failover.ResultServed, failover.ResultSlow:
		if x.Attempt.Response.Status == http.StatusTooManyRequests {
			return spill.Unknown // a quick rejection shows no queue, and is usually meant for one client
		}
		return spill.Served
	case failover.ResultUnanswered:
		return spill.Unanswered
	case failover.ResultNone:
		if isSlow && !mayBeLongPoll(x) {
			return spill.Unanswered // the client's deadline is too short for a verdict on the region
		}
		return spill.Unknown
	case failover.ResultError, failover.ResultLateError, failover.ResultRefused:
	}
	return spill.Failed
}

// rejectForRoom rejects a request for which no region has capacity.
func (fw *Forwarder) rejectForRoom(x *exchange.Exchange) bool {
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
