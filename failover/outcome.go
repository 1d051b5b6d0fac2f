package failover

import "time"

// OutcomeKind says how an attempt at an endpoint ended.
type OutcomeKind uint8

// The kinds of outcomes.
const (
	OK            OutcomeKind = iota // a response, 4xx and 500 included: these are usually not the endpoint's fault
	ConnectFailed                    // no connection, so nothing was sent
	Reset                            // the connection broke before the response was complete
	TimedOut                         // no response within the timeout
	Unavailable                      // a response with status 502, 503 or 504
	Stalled                          // given up because the endpoint became unhealthy meanwhile: see Endpoint.HangsSince
	Canceled                         // given up for a reason that has nothing to do with the endpoint, such as a client that disconnected
	Abandoned                        // the client disconnected after waiting much longer than usual: see Abandonments
)

// StatusOutcome returns the outcome of an attempt with a response.
func StatusOutcome(status int) OutcomeKind {
	switch status {
	case 502, 503, 504:
		return Unavailable
	}
	return OK
}

// Failed reports whether the endpoint is to blame.
func (k OutcomeKind) Failed() bool { return k != OK && k != Canceled }

// String returns the name that the access log uses.
func (k OutcomeKind) String() string {
	switch k {
	case OK:
		return "ok"
	case ConnectFailed:
		return "connect_failure"
	case Reset:
		return "reset"
	case TimedOut:
		return "timeout"
	case Unavailable:
		return "unavailable"
	case Stalled:
		return "stalled"
	case Canceled:
		return "canceled"
	case Abandoned:
		return "abandoned"
	}
	return "unknown"
}

// Outcome is the result of an attempt at an endpoint.
type Outcome struct {
	Kind OutcomeKind
	// Latency is the time from Begin to the response header or the failure; 0 if it was
	// not measured.
	Latency time.Duration
	// Answered is set if Answer was called for the attempt. End then counts only
	// failures, such as an incomplete body.
	Answered bool
	// Stream is set if the response may go on for long after its header.
	Stream bool
	// ServerError is set if a response of kind OK has status 500, or a gRPC status with the same meaning. Outlier
	// detection compares the rates of such errors. They open the circuit breaker only with CountsServerErrors.
	ServerError bool
	// Busy is set if a response of kind Unavailable is a 503 with Retry-After: see EndPause.
	Busy bool
	// Throttled is set if a response of kind OK has status 429, or a gRPC status with the same meaning. It may concern
	// a single client, so it only keeps the endpoint from being preferred.
	Throttled bool
	// Later is set if the response header does not tell success from failure, as in
	// gRPC, where the status comes in the trailers. End then reports the outcome to the
	// breaker, and Answer only does if any sign of life helps.
	Later bool
	// Client is the hash of the client's address; 0 if it is unknown.
	Client uint64
	// Page is the hash of the request's path if the response has, or may still get, an error status.
	Page uint64
}
