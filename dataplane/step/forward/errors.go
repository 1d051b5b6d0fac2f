package forward

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/link"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/upstream/dial"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"

	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// This file finds the ending of an attempt from its error or its response.

// connectFailure returns the record of an attempt for which no connection could be opened. The attempt began at begun,
// and had the given timeout, or none if that is zero.
func (fw *Forwarder) connectFailure(
	x *exchange.Exchange, e *endpoint.Endpoint, err error, begun time.Time, timeout time.Duration,
) record {
	end := unreachable
	isOutOfTime := timeout > 0 && time.Since(begun) >= timeout
	switch {
	case x.Disconnect.HasClosed():
		return notSent.because(exchange.ClientClosed())
	case otherAddressOf(err) != nil:
		r := otherAddressReached.record()
		r.otherAddress = otherAddressOf(err)
		return r
	case x.IsPastGRPCDeadline(time.Now()):
		end = connectTimedOut
	case errors.Is(err, syscall.EADDRNOTAVAIL): // all local ports are in use towards this endpoint; for others they are free
		end = noLocalPort
	case dial.IsLocalFailure(err):
		end = noDescriptor
	case isOutOfTime && (x.Forwarded == nil || !hasTimeFor(x, 0)): // else the forwarding node should try another region
		end = dialOutlasted
	}
	fw.Log.Debug().Err(err).Str("endpoint", e.Configured.URL).Msg("connect failed")
	r := end.record()
	if end == unreachable {
		r.Detail += e.NoteError(err)
	}
	if isOutOfTime && 2*timeout <= connectTimeout(x) {
		r.outcome = failover.Canceled // the request had too little time left to say anything about the endpoint
	}
	return r
}

// connectTimeout returns how long the route lets a dial take, if the request has all its time left.
func connectTimeout(x *exchange.Exchange) time.Duration {
	t := &x.Target.Timeouts
	if x.MayStaySilent() {
		return exchange.Shorter(t.Connect, t.Idle)
	}
	return exchange.Shorter(t.Connect, exchange.Shorter(t.Response, t.Request))
}

// otherAddressOf returns another address of the same host name that can be reached, or nil if err is no
// endpoint.OtherReachedError.
func otherAddressOf(err error) *endpoint.Endpoint {
	if r, ok := errors.AsType[*endpoint.OtherReachedError](err); ok {
		return r.Endpoint
	}
	return nil
}

// exchangeFailure returns the record of an attempt that has failed after a connection was open.
func (fw *Forwarder) exchangeFailure(x *exchange.Exchange, err error) record {
	if x.Disconnect.HasClosed() {
		return brokenOff.because(exchange.ClientClosed())
	}
	if reason := x.Attempt.UploadError(); reason != nil {
		return brokenOff.because(*reason)
	}
	note := x.Attempt.Endpoint.NoteError(err)
	r := exchangeEnding(x, err, note != "").record()
	r.Detail += note
	if (r.ending == closedEarly || r.ending == invalidResponse) && isGRPCOverHTTP1(x) {
		r.Detail += grpcNeedsHTTP2
	}
	switch r.ending {
	case unprocessed, crowdedOut:
		if x.Attempt.Upload != nil {
			x.Attempt.Upload.AllowRetry()
		}
		r.outcome = exchange.IncompleteOutcome(err)
	case closedEarly:
		r.outcome = exchange.IncompleteOutcome(err)
	case invalidResponse:
		fw.Log.Warn().
			Err(err).
			Str("endpoint", x.Attempt.Endpoint.Configured.URL).
			Msg("endpoint sent an invalid HTTP response")
	case headersTooLarge:
		fw.Log.Warn().
			Str("endpoint", x.Attempt.Endpoint.Configured.URL).
			Msg("endpoint sent response headers that are too large")
	}
	return r
}

// exchangeEnding returns the ending that err means. mismatch says that the endpoint has responded
// in another protocol.
func exchangeEnding(x *exchange.Exchange, err error, mismatch bool) ending {
	_, network := errors.AsType[net.Error](err)
	switch {
	case isUnprocessed(err) && isCrowdedOut(err):
		return crowdedOut
	case isUnprocessed(err):
		return unprocessed
	case mismatch:
		return otherProtocol
	case errors.Is(err, errRegionStalled):
		return regionStalled
	case errors.Is(err, errStalled):
		return endpointStalled
	// The endpoint, too, resets a gRPC call at its deadline.
	case errors.Is(err, os.ErrDeadlineExceeded), x.IsPastGRPCDeadline(time.Now()):
		return responseTimedOut
	case errors.Is(err, errUnexpectedUpgrade):
		return unexpectedUpgrade
	case errors.Is(err, message.ErrHeadTooLarge):
		return headersTooLarge
	case network, errors.Is(err, syscall.EPIPE), isEOF(err):
		return closedEarly
	case x.Attempt.HTTP2 != nil && !errors.Is(err, message.ErrResponse):
		return closedEarly
	}
	return invalidResponse
}

func isEOF(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// responseRecord returns the record of an attempt that has got a response.
func (fw *Forwarder) responseRecord(x *exchange.Exchange) record {
	r := responseEnding(x).record()
	if x.GRPC {
		x.Result.GRPCStatus = exchange.GRPCStatusIn(x.Attempt.Response.Fields)
	}
	switch r.ending {
	case errorStatus:
		r.retryReason = routetable.RetryOnStatus(x.Attempt.Response.Status)
	case remoteUnreachable, remoteTimedOut:
		r.unreachableRegion = x.Attempt.Endpoint.State.Region()
	}
	return r
}

// responseEnding returns the ending that a response means. What a gateway sends is final, unless it is an error of that
// gateway itself which shows that the request was not processed, or has timed out.
func responseEnding(x *exchange.Exchange) ending {
	if x.Attempt.Endpoint.Gateway == "" {
		if routetable.RetryOnStatus(x.Attempt.Response.Status) != 0 {
			return errorStatus
		}
		return answered
	}
	switch remoteGatewayError(x) {
	case problem.NoError:
		if isRemoteTimeout(x) {
			return remoteTimedOut
		}
		return answered
	case problem.ConnectFailure, problem.CircuitOpen, problem.NoHealthyUpstream:
		return remoteUnreachable
	}
	if _, count := message.Named(x.Attempt.Response.Fields, link.FullName); count > 0 {
		return remoteFull
	}
	return remoteOverloaded
}

// isRemoteTimeout reports whether the endpoints behind a gateway have not responded in time, and another region could
// take the request. The gateway has already retried within its own region.
func isRemoteTimeout(x *exchange.Exchange) bool {
	if x.Attempt.Response.Status != 504 || x.StickyEndpoint != nil {
		return false
	}
	code, _ := message.Named(x.Attempt.Response.Fields, "x-meshgw-error")
	return problem.ParseCode(code) == problem.UpstreamTimeout && hasRegionBesides(x, x.Attempt.Endpoint.State.Region())
}

// remoteGatewayError returns the error code if the remote gateway has sent an error of its own that
// shows that the request was not processed; else NoError. After others, such as UpstreamTimeout, an
// endpoint may have processed it.
func remoteGatewayError(x *exchange.Exchange) problem.Code {
	if x.Attempt.Endpoint.Gateway == "" {
		return problem.NoError
	}
	if status := x.Attempt.Response.Status; status != 502 && status != 503 && !x.GRPC {
		return problem.NoError
	}
	for i := range x.Attempt.Response.Fields {
		if f := &x.Attempt.Response.Fields[i]; message.EqualFold(f.Name, "x-meshgw-error") {
			unprocessedCodes := []problem.Code{
				problem.Overloaded, problem.NoHealthyUpstream, problem.CircuitOpen,
				problem.PendingFull, problem.ConnectFailure,
			}
			for _, code := range unprocessedCodes {
				if string(f.Value) == code.String() {
					return code
				}
			}
		}
	}
	return problem.NoError
}
