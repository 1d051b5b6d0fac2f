package failover

// This file decides which outcomes are the endpoint's fault, and when a request may be sent again.

// isFault reports whether a failed attempt counts against the endpoint. answered says that the endpoint has
// responded to another request since the attempt began.
func isFault(kind OutcomeKind, answered bool) bool {
	switch kind {
	case TimedOut:
		return !answered
	case Stalled:
		return false // the endpoint was already out of service
	}
	return kind.Failed()
}

// Repeatable says how harmful it is to carry out a request twice.
type Repeatable uint8

// The degrees of Repeatable.
const (
	// Once is for requests that must not be repeated, such as POST.
	Once Repeatable = iota
	// Idempotent is for requests whose repetition changes nothing, such as PUT and DELETE.
	Idempotent
	// Safe is for requests that change nothing at all, such as GET, HEAD and OPTIONS.
	Safe
)

// After reports whether a request that may have reached the endpoint can be retried after an attempt of the given
// kind. named says that the route file lists this outcome in retries.on.
func (r Repeatable) After(kind OutcomeKind, named bool) bool {
	switch {
	case r == Once:
		return false
	case kind == Unavailable, kind == Stalled:
		return named || r == Safe
	case kind == TimedOut:
		return named // the endpoint may still be working on it
	}
	return true // it has failed for good
}
