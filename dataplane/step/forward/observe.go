package forward

import (
	"net/http"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/failover/spill"
	"github.com/meshgw/meshgw/failover/verdict"
)

// This file turns an exchange into an observation. Package verdict says what the observation means.

// judge observes an attempt that has ended, and adds the verdicts to its record. The attempt began at its endpoint at
// begun. heldFrom is when it got its slot in the region's limit, or zero if it has none. judge must be called before
// the upload is stopped.
func (fw *Forwarder) judge(x *exchange.Exchange, r *record, begun, heldFrom time.Time) verdict.Verdicts {
	usual := verdict.Usual{P90: x.Target.Latency.Usual().P90, Long: x.Target.Latency.LongWait()}
	o := verdict.Observation{
		Ending:      observedEnding(x, r),
		IsLongPoll:  mayBeLongPoll(x),
		IsUploading: x.Attempt.IsSendingBody(),
	}
	if !heldFrom.IsZero() {
		o.Held = r.endedAt.Sub(heldFrom) - fw.Pauses.Excused(heldFrom)
	}
	switch {
	case x.IsPastGRPCDeadline(r.endedAt):
		o.Client = verdict.PastDeadline
	case !r.hasResponse || o.Held > usual.P90: // a prompt response needs no look at the client, which takes a lock
		o.Client = connectionState(x)
	}
	switch {
	case r.hasResponse:
		observeHead(x, &o, begun, r.endedAt)
	case r.unbegun == 0:
		o.Cause = r.outcome
		o.IsViaGateway = x.Attempt.Endpoint.Gateway != ""
		o.MayBeSilent = x.MayStaySilent()
		o.WasPaused = fw.Pauses.Since(begun)
		o.ClientWaited = waitAfterSending(x, begun, r.endedAt)
	}
	v := verdict.Of(&o, usual)
	if v.IsUsual {
		x.Target.Latency.ObserveSuccess(r.endedAt, o.Waited, x.Attempt.Claim.Rank != spill.Own)
	}
	r.result = v.Region
	r.signal = v.Load
	r.held = o.Held
	return v
}

// judgeBody observes the end of a response body. err is nil if the body is complete.
func judgeBody(x *exchange.Exchange, now time.Time, err error) verdict.Verdicts {
	o := verdict.Observation{
		Ending:       verdict.BodyComplete,
		Status:       x.Attempt.Response.Status,
		IsViaGateway: x.Attempt.Endpoint.Gateway != "",
		Head:         x.Attempt.Outcome,
	}
	if cause, ok := exchange.IsIncomplete(err); ok {
		o.Ending = verdict.BodyCut
		o.Cause = cause
	} else if err != nil {
		o.Ending = verdict.BodyCanceled
	}
	if x.GRPC {
		o.GRPCStatus = classOf(x.Result.GRPCStatus)
		o.Waited = now.Sub(x.Start)
	}
	if x.IsPastGRPCDeadline(now) {
		o.Client = verdict.PastDeadline
	}
	return verdict.Of(&o, verdict.Usual{})
}

func observedEnding(x *exchange.Exchange, r *record) verdict.Ending {
	switch {
	case r.unbegun != 0:
		return r.unbegun
	case r.ending == regionStalled:
		return verdict.RegionStalled
	case r.ending == remoteFull:
		return verdict.RegionFull
	case r.wasSent() && r.hasResponse:
		return verdict.Responded
	case r.wasSent():
		return verdict.FailedSent
	case !r.hasResponse:
		return verdict.FailedUnsent
	}
	if code := remoteGatewayError(x); code == problem.NoHealthyUpstream || code == problem.CircuitOpen {
		return verdict.GatewayLacksEndpoint
	}
	return verdict.GatewayRefused
}

// observeHead adds the response head that has arrived at now.
func observeHead(x *exchange.Exchange, o *verdict.Observation, begun, now time.Time) {
	o.Status = x.Attempt.Response.Status
	o.IsViaGateway = x.Attempt.Endpoint.Gateway != ""
	if o.Status == http.StatusServiceUnavailable {
		_, count := message.Named(x.Attempt.Response.Fields, "retry-after")
		o.HasRetryAfter = count > 0
	}
	if x.GRPC {
		o.GRPCStatus = classOf(x.Result.GRPCStatus)
	}
	since, isSent := waitingSince(x, begun)
	o.IsSentInFull = isSent
	o.Waited = now.Sub(since)
}

func connectionState(x *exchange.Exchange) verdict.ClientState {
	switch hasLeft, at := x.Disconnect.CloseTime(); {
	case hasLeft:
		return verdict.Gone
	case !at.IsZero():
		return verdict.HalfClosed
	}
	return verdict.Waiting
}

func classOf(s grpc.Status) verdict.GRPCStatus {
	switch {
	case s == grpc.Unset:
		return verdict.GRPCPending
	case s == grpc.ResourceExhausted:
		return verdict.GRPCThrottled
	case s == grpc.Unavailable:
		return verdict.GRPCUnavailable
	case s == grpc.Internal, s == grpc.Unknown, s == grpc.DataLoss:
		return verdict.GRPCInternal
	case s.IsServerError():
		return verdict.GRPCOtherError
	}
	return verdict.GRPCServed
}

// mayBeLongPoll reports whether the request may wait for longer than the upstream's response timeout.
func mayBeLongPoll(x *exchange.Exchange) bool {
	timeout := x.Target.Timeouts.Response
	if x.MayStaySilent() {
		timeout = x.ResponseTimeout()
	}
	return timeout <= 0 || timeout > x.Target.Upstream.Timeouts.Response
}

// recordResult counts the result of an attempt for the region of e, which was picked for it. next is the endpoint of the
// next attempt, or nil. A retry within the region is not counted, because the region may still serve the request.
func recordResult(x *exchange.Exchange, r *record, e, next *endpoint.Endpoint) {
	if r.hasResponse {
		e = x.Attempt.Endpoint // the request may have left the queue of e for another endpoint
	}
	if next == nil || next.State.Region() != e.State.Region() {
		countResult(x, r.endedAt, e, r.result)
	}
}

func countResult(x *exchange.Exchange, now time.Time, e *endpoint.Endpoint, r failover.Result) {
	isServed := r == failover.ResultServed || r == failover.ResultSlow
	x.Attempt.AwaitsStatus = isServed && x.GRPC && x.Result.GRPCStatus == grpc.Unset
	isMovable := x.Forwarded == nil && x.StickyEndpoint == nil && !x.Regions.IsRestricted()
	x.Target.Upstream.RecordResult(now, e, clientHash(x.Client), r, isMovable)
}
