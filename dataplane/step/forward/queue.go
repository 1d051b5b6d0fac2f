package forward

import (
	"errors"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/failover/verdict"
)

// grpcQueueTimeout is how long a gRPC call without a deadline waits for a slot: endless streams may
// hold all of them.
const grpcQueueTimeout = 5 * time.Second

// errNoRoom says that a request has left a queue to look for another region.
var errNoRoom = errors.New("the region has no room for the request")

// queueDeadline returns until when a request that began to wait at began may wait for a slot. Zero means no limit.
func (fw *Forwarder) queueDeadline(x *exchange.Exchange, began time.Time) time.Time {
	fw.excusePauses(x)
	if by := x.Deadline(); !by.IsZero() || !x.GRPC {
		return by
	}
	return began.Add(grpcQueueTimeout + fw.Pauses.Excused(began))
}

// awaitSlot waits for a free slot in the queue of the admitted endpoint, starting at began. It returns the endpoint
// whose slot the request has got.
func (fw *Forwarder) awaitSlot(
	x *exchange.Exchange,
	a *admission,
	began time.Time,
) (*endpoint.Endpoint, error) {
	e := a.endpoint
	if hasStatedCapacity(x, e) {
		a.slot.Enqueue()
	}
	leaveAt := leaveQueueAt(x, e, began)
	var pickedAt time.Time
	if !e.State.Usable() {
		pickedAt = time.Now() // the request may be the probe of an open breaker
	}
	var at *endpoint.Endpoint
	var err error
	for {
		by := fw.queueDeadline(x, began)
		if at, err = fw.awaitLease(x, e, exchange.Earlier(by, leaveAt)); err == nil {
			break
		}
		if leavesForRoom(err, leaveAt) {
			err = errNoRoom
			break
		}
		if now := time.Now(); !by.IsZero() && !now.Before(by) && fw.queueDeadline(x, began).After(now) {
			continue // a pause has moved the deadline
		}
		if !errors.Is(err, upstream.ErrDismissed) || (e.State.FailsChecks() && hasAlternative(x)) {
			break
		}
	}
	if !pickedAt.IsZero() && (err != nil || at != e) {
		e.State.CancelPick(time.Now(), pickedAt)
	}
	if err != nil {
		return nil, err
	}
	a.slot.Dequeue(time.Now())
	fw.excuseWait(x, began)
	return at, nil
}

// leavesForRoom reports whether a request whose wait has ended with err looks for another region. leaveAt is the result
// of leaveQueueAt.
func leavesForRoom(err error, leaveAt time.Time) bool {
	if leaveAt.IsZero() || errors.Is(err, upstream.ErrCanceled) {
		return false
	}
	return errors.Is(err, upstream.ErrPendingFull) || !time.Now().Before(leaveAt)
}

// awaitLease waits in the queue of e until by, and sets x.Attempt.Lease. A request that is not bound to e moves to
// another endpoint that has room earlier. The result is the endpoint of the lease.
func (fw *Forwarder) awaitLease(
	x *exchange.Exchange,
	e *endpoint.Endpoint,
	by time.Time,
) (at *endpoint.Endpoint, err error) {
	at = e
	u := x.Target.Upstream
	rank := x.Rank()
	rank.IsGuest = givesWay(x) && hasStatedCapacity(x, e)
	if !e.Local ||
		u.Spec.MaxConnections == 0 ||
		e == x.StickyEndpoint ||
		e == x.Private.EndpointOf(u) {
		x.Attempt.Lease, err = e.Pool.AwaitLease(maxPending(x), rank, by, x.Disconnect.Done)
		return at, err
	}
	elsewhere := func() (upstream.Lease, bool) {
		other, lease := fw.leaseElsewhere(x, e)
		if other != nil {
			at = other
		}
		return lease, other != nil
	}
	x.Attempt.Lease, err = e.Pool.AwaitLeaseOr(maxPending(x), rank, by, x.Disconnect.Done, elsewhere)
	return at, err
}

// leaseElsewhere moves the attempt from full to an endpoint that has room, and returns that endpoint with a lease. The
// endpoint is nil if there is none. It uses the current route table, in which endpoints may be new or drained.
func (fw *Forwarder) leaseElsewhere(
	x *exchange.Exchange,
	full *endpoint.Endpoint,
) (*endpoint.Endpoint, upstream.Lease) {
	u := currentUpstream(fw.Table.Load(), x)
	if u == nil || u.Protocol != x.Target.Upstream.Protocol {
		return nil, upstream.Lease{}
	}
	now := time.Now()
	other := u.EndpointOf[u.LocalBalancer.PickWithRoom(now, fw.random(), x.Scratch.Tried, full.State)]
	if other == nil {
		return nil, upstream.Lease{}
	}
	lease, free := other.Pool.LeaseNow(now)
	if !free {
		return nil, upstream.Lease{}
	}
	if u != x.Target.Upstream {
		fw.retarget(x, u)
	}
	x.Scratch.Tried[len(x.Scratch.Tried)-1] = other.State
	return other, lease
}

// currentUpstream returns the version of a waiting request's upstream in table, or nil. A forwarded request stays with
// the endpoints for which it was admitted.
func currentUpstream(table *live.Table, x *exchange.Exchange) *live.Upstream {
	if x.Forwarded != nil {
		return table.Linked(x.Forwarded)
	}
	return nextVersion(table, x)
}

// queueFailure logs that the request has left the queue of e without a slot, and returns the record of its attempt.
func (fw *Forwarder) queueFailure(x *exchange.Exchange, e *endpoint.Endpoint, began time.Time, err error) record {
	r := notSent.record()
	r.endedAt = time.Now()
	r.unbegun = verdict.QueueFull
	logged := problem.PendingFull.String()
	switch {
	case errors.Is(err, upstream.ErrCanceled):
		logged = failover.Canceled.String()
		r.Error = exchange.ClientClosed()
		r.unbegun = verdict.Withdrawn
	case errors.Is(err, errNoRoom):
		fw.excuseWait(x, began)
		r.ending = leftQueue
		r.unbegun = verdict.Withdrawn
		r.fullEndpoint = e
	case errors.Is(err, upstream.ErrDismissed):
		fw.excuseWait(x, began)
		logged = failover.Stalled.String()
		r.ending = dismissed
		r.unbegun = verdict.Dismissed
		r.Error = noEndpoint(x.Target.Upstream)
	case errors.Is(err, upstream.ErrPendingFull):
		r.Error = problem.Error{Code: problem.PendingFull, Detail: "Too many requests are waiting for the upstream."}
	case x.GRPC && !x.IsPastGRPCDeadline(r.endedAt):
		r.Error = problem.Error{
			Code:   problem.PendingFull,
			Detail: "The upstream has reached its limit of concurrent calls, and none ended in time.",
		}
	default:
		logged = failover.TimedOut.String()
		r.unbegun = verdict.QueueTimedOut
		r.Error = problem.Error{Code: problem.UpstreamTimeout, Detail: "No upstream connection became free in time."}
	}
	if r.Code == problem.PendingFull {
		fw.Metrics.Shed.WithLabelValues(x.Priority.String(), "pending_full").Inc()
	}
	fw.recordAttempt(x, e, r.endedAt, 0, logged)
	return r
}

// excuseWait extends the request timeout by the time for which the request has been in the queue since began. Otherwise
// an overloaded endpoint would get only requests that have no time left, and would be blamed for their timeouts. The
// deadline of a gRPC call belongs to the client, and stays.
func (fw *Forwarder) excuseWait(x *exchange.Exchange, began time.Time) {
	if x.Attempt.Timeout > 0 && !x.MayStaySilent() {
		x.Attempt.Timeout += fw.Pauses.Running(began) // excusePauses adds the rest
	}
}
