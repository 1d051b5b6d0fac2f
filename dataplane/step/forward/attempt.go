package forward

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/failover/verdict"
	"github.com/meshgw/meshgw/internal/telemetry"
)

// attempt makes the attempt that was admitted at begun. It goes to another endpoint if that has room earlier. If the
// record has a response, x holds a slot and a connection until ReleaseUpstream or discardResponse.
func (fw *Forwarder) attempt(x *exchange.Exchange, a *admission, begun time.Time) record {
	e := a.endpoint
	rewindBody(x)
	x.ApplyEdit(!x.Attempt.OmitsEdit)
	if a.slot.IsMoved() {
		begun = time.Now() // the request may have waited for room
	}
	var heldFrom time.Time
	if a.slot.IsHeld() {
		heldFrom = begun
	}
	if !x.Attempt.Continues {
		x.Attempt.Count++
	}
	x.Attempt.Continues = false
	x.Trace.Span = 0
	x.Scratch.Tried = append(x.Scratch.Tried, e.State)
	u := x.Target.Upstream
	fw.Regions.Wake(u)                                         // the request may have waited for a long time
	foreign := x.Forwarded != nil && len(x.Scratch.Tried) == 1 // Count is still 1 at another address of the name
	if foreign {
		u.Shared.Traffic.ForwardedIn.Add(1)
	}
	x.Disconnect.Start(fw.Pauses.Now())
	defer x.Disconnect.Stop()
	var free bool
	if x.Attempt.Lease, free = e.Pool.LeaseNow(begun); !free {
		began := time.Now()
		at, err := fw.awaitSlot(x, a, began)
		if err != nil {
			markIfAbandoned(x)
			r := fw.queueFailure(x, e, began, err)
			fw.judge(x, &r, begun, heldFrom)
			return r
		}
		e = at
		fw.excusePauses(x)
		begun = time.Now()
	}
	if reason, ok := reasonNotToSend(x, e, !free); ok {
		x.Attempt.End(begun)
		r := notSent.because(reason)
		r.endedAt = begun
		r.unbegun = verdict.Withdrawn
		fw.judge(x, &r, begun, heldFrom)
		return r
	}
	if foreign {
		u.Shared.Traffic.ForwardedServed.Add(1)
	}
	x.Attempt.Endpoint = e
	e.State.Begin(begun)
	responses := e.State.ResponseCount()
	r := fw.roundTrip(x, e, begun)
	r.endedAt = time.Now()
	x.Attempt.Seen = x.Attempt.Seen || r.wasSent()
	x.Attempt.Duration = r.endedAt.Sub(begun)
	v := fw.judge(x, &r, begun, heldFrom)
	v.Endpoint.Latency = x.Attempt.Duration
	if r.ending != otherAddressReached {
		fw.recordAttempt(x, e, begun, x.Attempt.Duration, v.Logged.String())
	}
	if r.hasResponse {
		fw.noteResponse(x, &r, v.Endpoint)
	} else {
		fw.endFailed(x, &r, v.Endpoint, responses)
	}
	return r
}

// reasonNotToSend returns why a request that has got a slot at e must not be sent after all.
func reasonNotToSend(x *exchange.Exchange, e *endpoint.Endpoint, hasWaited bool) (reason problem.Error, ok bool) {
	switch {
	case !mayReceive(x, x.Target.Upstream, e):
		return outsideRegions(), true
	case hasWaited && isWithdrawn(x):
		return exchange.ClientClosed(), true
	}
	return problem.Error{}, false
}

// isWithdrawn reports whether another gateway has forwarded the request, and has already broken it off. That gateway does
// not wait for such requests, so nothing else would keep them from piling up. The check costs a system call.
func isWithdrawn(x *exchange.Exchange) bool { return x.Forwarded != nil && x.Downstream.Gone() }

// noteResponse reports the outcome of a response head to the endpoint, and drops a response that is not for the client.
func (fw *Forwarder) noteResponse(x *exchange.Exchange, r *record, outcome failover.Outcome) {
	outcome.Stream = isStream(&x.Attempt.Response)
	outcome.Client = clientHash(x.Client)
	if outcome.Kind == failover.Unavailable || outcome.ServerError || outcome.Later {
		outcome.Page = pageOf(x)
	}
	x.Attempt.Outcome = outcome
	x.Attempt.Endpoint.State.Answer(r.endedAt, outcome)
	if outcome.Stream {
		x.Attempt.MakeStream()
	}
	if r.ending == remoteFull {
		r.hasResponse = false
		x.Attempt.Body.Whole() // this lets the link be reused, so that a refusal costs no handshake
		fw.ReleaseUpstream(x, r.endedAt, nil)
		x.Attempt.Response.Fields = nil
		return
	}
	fw.checkForRestart(x, r)
}

// endFailed ends an attempt that got no response, and reports its outcome to the endpoint. responses is the endpoint's
// ResponseCount when the attempt began.
func (fw *Forwarder) endFailed(x *exchange.Exchange, r *record, outcome failover.Outcome, responses uint64) {
	now := r.endedAt
	markIfAbandoned(x)
	if r.ending == regionStalled {
		excludeRegion(x)
	}
	fw.closeUpstream(x)
	e := x.Attempt.Endpoint.State
	e.End(now, outcome)
	if outcome.Kind == failover.Abandoned {
		e.RequestAbandoned(now, clientHash(x.Client), responses)
		fw.Metrics.Unanswered.WithLabelValues(x.Target.Upstream.Name).Inc()
	}
	x.Attempt.End(now)
	fw.excusePauses(x)
}

// isStream reports whether the exchange may go on for long after the response head: a tunnel, a
// download, or a body of unknown length.
func isStream(r *upstream.Response) bool {
	return r.Status == 101 || r.Length < 0 || r.Length > budget.DownloadSize
}

// recordAttempt adds an attempt to the record of the request.
func (fw *Forwarder) recordAttempt(
	x *exchange.Exchange,
	e *endpoint.Endpoint,
	begun time.Time,
	took time.Duration,
	outcome string,
) {
	status := 0
	if outcome == failover.OK.String() || outcome == failover.Unavailable.String() {
		status = x.Attempt.Response.Status
	}
	x.Scratch.Attempts = append(x.Scratch.Attempts, telemetry.Attempt{
		Endpoint: e.Configured.URL,
		Region:   e.State.Region(),
		Outcome:  outcome,
		Status:   status,
		After:    begun.Sub(x.Start),
		Took:     took,
		SpanID:   x.Trace.Span,
	})
}

// discardResponse drops a response, unread, before another attempt.
func (fw *Forwarder) discardResponse(x *exchange.Exchange) {
	fw.closeUpstream(x)
	now := time.Now()
	outcome := failover.Outcome{Kind: failover.OK, Answered: true, Stream: x.Attempt.Outcome.Stream}
	x.Attempt.Endpoint.State.End(now, outcome)
	x.Attempt.End(now)
}

// closeUpstream closes the connection of an attempt and ends its upload.
func (fw *Forwarder) closeUpstream(x *exchange.Exchange) {
	if x.Attempt.Conn != nil {
		x.Attempt.Conn.DropUnsent()
		_ = x.Attempt.Conn.Close()
	}
	if x.Attempt.HTTP2 != nil {
		x.Attempt.HTTP2.Release()
	}
	x.Attempt.StopUpload(x.Downstream)
	x.Attempt.HTTP2 = nil
	x.Attempt.Drop()
}

// ReleaseUpstream returns the connection and the slot, and reports the outcome for the endpoint.
func (fw *Forwarder) ReleaseUpstream(x *exchange.Exchange, now time.Time, err error) {
	clean := err == nil &&
		x.Attempt.Conn != nil &&
		x.Attempt.Response.Reusable() &&
		x.Attempt.FinishUpload() &&
		!x.IsBodyUnsent()
	switch isOpen := x.Disconnect.ReleaseConn(); {
	case !clean || !isOpen:
		fw.closeUpstream(x)
	case x.Attempt.Private && x.Trusted && x.Attempt.Response.Status != 401:
		// The client has logged in, but others may use its proxy's connection to this node, too.
		fw.closeUpstream(x)
	case x.Attempt.Private:
		x.Attempt.KeepPrivate(x.Private, now)
	}
	v := judgeBody(x, now, err)
	if x.Attempt.AwaitsStatus && v.Region != failover.ResultNone {
		countResult(x, now, x.Attempt.Endpoint, v.Region)
	}
	x.Attempt.Endpoint.State.End(now, v.Endpoint)
	x.Attempt.End(now)
}
