package forward

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/telemetry"
)

// attempt makes one attempt at e, which was picked at begun, or at another endpoint that has room earlier. If it returns
// nil, x.Attempt.Response has the response head, and x holds a slot and a connection until finish or discardResponse.
func (fw *Forwarder) attempt(x *exchange.Exchange, e *endpoint.Endpoint, begun time.Time) *attemptError {
	x.Attempt.Count++
	x.Trace.Span = 0
	x.Scratch.Tried = append(x.Scratch.Tried, e.State)
	u := x.Target.Upstream
	fw.Regions.Wake(u)                                         // the request may have waited for a long time
	foreign := x.Forwarded != nil && len(x.Scratch.Tried) == 1 // count would be 1 again at another address of the name
	if foreign {
		u.Shared.Traffic.ForwardedIn.Add(1)
	}
	x.Disconnect.Start(fw.Pauses.Now())
	defer x.Disconnect.Stop()
	var free bool
	if x.Attempt.Lease, free = e.Pool.LeaseNow(begun); !free {
		var f *attemptError
		if e, f = fw.awaitSlot(x, e); f != nil {
			markIfAbandoned(x)
			return f
		}
		fw.excusePauses(x)
		begun = time.Now()
	}
	if !mayReceive(x, x.Target.Upstream, e) {
		x.Attempt.End(begun)
		return &attemptError{Error: outsideRegions()}
	}
	if foreign {
		u.Shared.Traffic.ForwardedServed.Add(1)
	}
	x.Attempt.Endpoint = e
	e.State.Begin(begun)
	answered := e.State.ResponseCount()
	f, kind := fw.roundTrip(x, e, begun)
	now := time.Now()
	x.Attempt.Duration = now.Sub(begun)
	if f != nil && isAbandoned(x, f, begun) {
		kind = failover.Abandoned
	}
	if f == nil || f.otherAddress == nil {
		fw.recordAttempt(x, e, begun, x.Attempt.Duration, kind.String())
	}
	if f != nil {
		markIfAbandoned(x)
		x.Attempt.Seen = x.Attempt.Seen || f.sent
		f.result = failureResult(x, f, fw.Endpoints.AdjustForPause(kind, begun), begun)
		if f.regionStalled {
			excludeRegion(x)
			kind = failover.Canceled // the gateway is not at fault
		}
		fw.endFailed(x, kind, begun, now, answered)
		fw.excusePauses(x)
		return f
	}
	stream := isStream(&x.Attempt.Response)
	x.Attempt.Outcome = failover.Outcome{
		Kind:        kind,
		Latency:     x.Attempt.Duration,
		Answered:    true,
		Stream:      stream,
		Later:       x.IsStatusInTrailers(kind),
		Client:      clientHash(x.Client),
		ServerError: isServerError(x),
		Busy:        kind == failover.Unavailable && isBusy(x),
		Throttled:   isThrottled(x),
	}
	e.State.Answer(now, x.Attempt.Outcome)
	if stream {
		x.Attempt.MakeStream()
	}
	return fw.checkForRestart(x)
}

// endFailed ends an attempt that got no response, and reports the outcome for the endpoint. answered is its ResponseCount when
// the attempt began.
func (fw *Forwarder) endFailed(x *exchange.Exchange, kind failover.OutcomeKind, begun, now time.Time, answered uint64) {
	fw.closeUpstream(x)
	kind = fw.Endpoints.AdjustForPause(kind, begun)
	if kind != failover.Abandoned && x.IsPastGRPCDeadline(now) {
		kind = failover.Canceled // the client chooses the deadline, so it is no evidence against the endpoint
	}
	e := x.Attempt.Endpoint.State
	e.End(now, failover.Outcome{Kind: kind, Latency: x.Attempt.Duration})
	if kind == failover.Abandoned {
		e.RequestAbandoned(now, clientHash(x.Client), answered)
		fw.Metrics.Unanswered.WithLabelValues(x.Target.Upstream.Name).Inc()
	}
	x.Attempt.End(now)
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
	outcome := x.Attempt.Outcome
	outcome.Kind = failover.OK // the status was already reported; this reports only whether the body completed
	isUnavailableInTrailers := x.Result.GRPCStatus == grpc.Unavailable && x.Attempt.Outcome.Kind == failover.OK
	if isUnavailableInTrailers && x.Attempt.Endpoint.Gateway == "" {
		outcome.Kind = failover.Unavailable
	}
	outcome.ServerError = outcome.Later && isServerError(x)
	outcome.Throttled = outcome.Later && isThrottled(x)
	// A gateway ends a response early if its own endpoint has failed, or if the response is read too slowly. Neither is its fault.
	if cut, ok := exchange.IsIncomplete(err); ok && !x.IsPastGRPCDeadline(now) && x.Attempt.Endpoint.Gateway == "" {
		outcome.Kind = cut
	} else if err != nil {
		outcome.Kind = failover.Canceled
	}
	if err == nil {
		recordLateError(x, now)
	}
	x.Attempt.Endpoint.State.End(now, outcome)
	x.Attempt.End(now)
}
