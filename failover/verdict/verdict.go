// Package verdict says what the end of an attempt means for its endpoint, for its region, and for the limit on moved
// requests. The table in its test lists the cases.
package verdict

import (
	"time"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/failover/spill"
)

// lateErrorWithin is how long after its start a gRPC call's error still counts against the region. A stream that ends
// later has worked, and many such streams end together whenever a service restarts.
const lateErrorWithin = 10 * time.Second

// Verdicts are the conclusions from one observation.
type Verdicts struct {
	// Endpoint is for the circuit breaker, the balancer and outlier detection. The caller adds the facts that need no
	// judgement, such as the latency. It is zero if the attempt has not begun at its endpoint.
	Endpoint failover.Outcome

	Region failover.Result // for the RegionJudge
	Load   spill.Signal    // for the limit on moved requests

	Logged  failover.OutcomeKind // what has happened to the attempt, whoever is to blame
	IsUsual bool                 // Observation.Waited belongs to the route's usual latency
}

// Of judges an observation.
func Of(o *Observation, usual Usual) (v Verdicts) {
	switch o.Ending {
	case Responded, GatewayRefused, GatewayLacksEndpoint:
		v.judgeHead(o)
		v.judgeResponse(o, usual)
	case RegionFull: // it says nothing about the region's health
		v.judgeHead(o)
	case Withdrawn:
	case QueueFull, QueueTimedOut, Dismissed:
		v.Region = failover.ResultRefused
	case FailedUnsent, FailedSent, RegionStalled:
		v.judgeFailure(o, usual)
	case BodyComplete, BodyCut, BodyCanceled:
		v.judgeBody(o)
		return v // the slot was released with the head
	}
	v.Load = loadOf(o, usual, v.Region)
	return v
}

// judgeHead says what a response head means for the endpoint. For a gateway, every response is a success unless it has
// no endpoint itself.
func (v *Verdicts) judgeHead(o *Observation) {
	e := &v.Endpoint
	e.Answered = true
	switch {
	case o.Ending == GatewayLacksEndpoint:
		e.Kind = failover.Unavailable
	case !o.IsViaGateway:
		e.Kind = failover.StatusOutcome(o.Status)
		if o.GRPCStatus == GRPCUnavailable {
			e.Kind = failover.Unavailable
		}
		e.Later = o.GRPCStatus == GRPCPending && e.Kind == failover.OK
		e.Busy = o.Status == 503 && o.HasRetryAfter
		e.ServerError = o.isInternalError()
		e.Throttled = o.isThrottled()
	}
	v.Logged = e.Kind
}

// judgeResponse says what a response head means for the region. Errors are no part of the usual latency, because they
// are often much faster.
func (v *Verdicts) judgeResponse(o *Observation, usual Usual) {
	switch {
	case v.Endpoint.Busy:
		v.Region = failover.ResultRefused
	case o.Status >= 500, o.isGRPCServerError():
		v.Region = failover.ResultError
	case o.Client == PastDeadline:
	case !o.IsSentInFull:
		v.Region = failover.ResultServed
	default:
		v.Region = failover.ResultServed
		if o.Waited >= usual.Long && !o.IsLongPoll {
			v.Region = failover.ResultSlow
		}
		v.IsUsual = o.Status < 400
	}
}

// judgeFailure says what an attempt without a response means for the endpoint and for the region.
func (v *Verdicts) judgeFailure(o *Observation, usual Usual) {
	wasSent := o.Ending != FailedUnsent
	hasGivenUp := wasSent && o.ClientWaited >= usual.Long
	v.Logged = o.Cause
	if hasGivenUp && !o.IsLongPoll && !o.IsViaGateway { // a gateway watches its own endpoints
		v.Logged = failover.Abandoned
	}
	kind := v.Logged
	if o.WasPaused {
		kind = failover.Canceled
	}

	hasTimedOut := wasSent && kind == failover.TimedOut && !o.MayBeSilent
	switch {
	case hasTimedOut || hasGivenUp:
		if !o.IsLongPoll {
			v.Region = failover.ResultUnanswered
		}
	case kind != failover.Canceled && o.Client != PastDeadline:
		v.Region = failover.ResultRefused
	}

	// A gateway is not to blame for its region, and no endpoint is to blame for the deadline that a client chooses.
	if o.Ending == RegionStalled || (o.Client == PastDeadline && kind != failover.Abandoned) {
		kind = failover.Canceled
	}
	v.Endpoint.Kind = kind
}

// judgeBody says what the end of a response adds to the verdicts on its head.
func (v *Verdicts) judgeBody(o *Observation) {
	e := &v.Endpoint
	*e = o.Head
	e.ServerError = e.Later && o.isInternalError()
	e.Throttled = e.Later && o.isThrottled()
	switch {
	// A gateway ends a response early if its own endpoint has failed, or if the response is read too slowly.
	case o.Ending == BodyCut && !o.IsViaGateway && o.Client != PastDeadline:
		e.Kind = o.Cause
	case o.Ending != BodyComplete:
		e.Kind = failover.Canceled
	case o.GRPCStatus == GRPCUnavailable && o.Head.Kind == failover.OK && !o.IsViaGateway:
		e.Kind = failover.Unavailable
	default:
		e.Kind = failover.OK // the status was reported with the head
	}
	if o.Ending == BodyComplete && o.isGRPCServerError() && o.Waited < lateErrorWithin {
		v.Region = failover.ResultLateError
	}
}

// loadOf returns what an attempt says about the load of its region, given what it says about the region's health.
func loadOf(o *Observation, usual Usual, region failover.Result) spill.Signal {
	// A client that has only half-closed counts too, even if its response has arrived. Otherwise, a queue could be two
	// seconds longer than its clients wait, and all requests would seem to be served.
	hasWaitedLong := o.Held > usual.P90 && !o.IsLongPoll && !o.IsUploading
	hasLostPatience := hasWaitedLong && o.Client != Waiting
	wasStuck := o.Ending == Dismissed || o.Cause == failover.Stalled
	switch {
	case region == failover.ResultUnanswered, wasStuck, hasLostPatience:
		return spill.Unanswered
	case o.Ending == QueueFull:
		return spill.Failed
	case region == failover.ResultNone:
		return spill.Unknown
	case o.Ending != Responded && o.Ending != FailedSent:
		return spill.Unknown // circuit breakers deal with failed connections
	case region != failover.ResultServed && region != failover.ResultSlow:
		return spill.Failed
	case o.Status == 429:
		return spill.Unknown // a quick rejection shows no queue, and is usually meant for one client
	}
	return spill.Served
}

func (o *Observation) isInternalError() bool { return o.Status == 500 || o.GRPCStatus == GRPCInternal }

func (o *Observation) isThrottled() bool { return o.Status == 429 || o.GRPCStatus == GRPCThrottled }

// isGRPCServerError reports whether a call has a server error for which the client's own deadline is not the reason.
func (o *Observation) isGRPCServerError() bool {
	return o.GRPCStatus >= GRPCInternal && o.Client != PastDeadline
}
