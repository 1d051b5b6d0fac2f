package exchange

import (
	"errors"

	"github.com/meshgw/meshgw/dataplane/protocol/http2"
	"github.com/meshgw/meshgw/failover"
)

// IncompleteOutcome returns the outcome for an endpoint that aborted a response with err. It is no
// failure if the endpoint refused the stream or closed the connection in an orderly way. If a lost
// connection had several requests, only the first counts.
func IncompleteOutcome(err error) failover.OutcomeKind {
	if reset, ok := errors.AsType[*http2.ResetError](err); ok && reset.Code == http2.RefusedStream {
		return failover.Canceled
	}
	if lost, ok := errors.AsType[*http2.LostError](err); ok && (lost.Another || errors.Is(err, http2.ErrLeaving)) {
		return failover.Canceled
	}
	return failover.Reset
}

// IncompleteError is the error of a response that ended early, after its head was forwarded.
type IncompleteError struct {
	Kind failover.OutcomeKind
	Err  error
}

// Error implements error.
func (e *IncompleteError) Error() string { return "incomplete response: " + e.Err.Error() }

// Unwrap returns the cause.
func (e *IncompleteError) Unwrap() error { return e.Err }

// IsIncomplete reports whether err is an IncompleteError, and returns the outcome for the endpoint.
func IsIncomplete(err error) (failover.OutcomeKind, bool) {
	if err == nil {
		return failover.OK, false
	}
	return incompleteKind(err)
}

// incompleteKind is not inlined, so that IsIncomplete can be, whose error is nearly always nil.
//
//go:noinline
func incompleteKind(err error) (failover.OutcomeKind, bool) {
	if c, ok := errors.AsType[*IncompleteError](err); ok {
		return c.Kind, true
	}
	return failover.OK, false
}
