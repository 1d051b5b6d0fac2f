package exchange

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
)

// ResponseTimeout is how long after Start the response head is due; 0 = never. A gRPC call has its
// own deadline; one without may be an endless stream.
func (x *Exchange) ResponseTimeout() time.Duration {
	if x.MayStaySilent() {
		return timeoutUntil(x.GRPCDeadline, x.Start)
	}
	if x.Target.Timeouts.Request <= 0 {
		return 0
	}
	return x.Target.Timeouts.Request + x.Queued + x.BodyWait
}

// DefaultClientPause is how long a client may pause in an upload or a download, unless timeouts.idle is set.
const DefaultClientPause = 60 * time.Second

// Forever stands in for a timeout that is turned off. Unlike the largest Duration, it can be added to.
const Forever = 100 * 365 * 24 * time.Hour

// IdleTimeout returns the value of timeouts.idle, and whether the route or its upstream sets it. A
// timeout that is turned off is Forever.
func (x *Exchange) IdleTimeout() (idle time.Duration, isSet bool) {
	switch {
	case x.Target != nil:
		idle = x.Target.Timeouts.Idle
		isSet = x.Target.Timeouts.HasIdle
	case x.Route == nil || x.Route.Spec == nil:
	case x.Route.Spec.Timeouts != nil && x.Route.Spec.Timeouts.Idle != nil:
		idle = time.Duration(*x.Route.Spec.Timeouts.Idle)
		isSet = true
	}
	if isSet && idle <= 0 {
		idle = Forever
	}
	return idle, isSet
}

// ClientPause returns how long the client may pause while it sends the request's body or receives the response.
func (x *Exchange) ClientPause() time.Duration {
	idle, isSet := x.IdleTimeout()
	switch {
	case isSet:
		return idle
	case x.Link:
		// The other gateway judges the client. Its buffers turn a slow but steady transfer into bursts.
		return max(idle, DefaultClientPause)
	}
	return DefaultClientPause
}

// MayStaySilent reports whether the request is a gRPC call, of which the response may begin long after it was made.
func (c *GRPCCall) MayStaySilent() bool { return c.GRPC || c.GrpcWeb != grpc.NotWeb }

// Deadline is when the response head is due, whatever the number of attempts; zero = never.
func (x *Exchange) Deadline() time.Time { return DeadlineAfter(x.Start, x.Attempt.Timeout) }

// HeadTimeout is how long the attempt that began at begun may take to the response head; 0 = as
// long as it likes.
func (x *Exchange) HeadTimeout(begun time.Time) time.Duration {
	if x.MayStaySilent() {
		return Shorter(x.Target.Timeouts.Idle, timeoutUntil(x.GRPCDeadline, begun))
	}
	left := x.Attempt.Timeout
	if left > 0 {
		left = max(1, left-begun.Sub(x.Start))
	}
	return Shorter(x.AttemptTimeout(), left)
}

// linkAllowance is the time that a forwarded request may spend between the two gateways.
const linkAllowance = time.Second

// AttemptTimeout returns how long the current attempt may wait for the response head. Zero means no limit.
//
// A gateway of another region enforces timeouts.response itself, so an attempt through it includes that gateway's
// retries. With max_connections, it also includes that gateway's queue, which only timeouts.request bounds.
func (x *Exchange) AttemptTimeout() time.Duration {
	timeouts := &x.Target.Timeouts
	if e := x.Attempt.Endpoint; e == nil || e.Gateway == "" || timeouts.Response <= 0 {
		return timeouts.Response
	}
	timeout := timeouts.Response*time.Duration(x.Target.Retries.Attempts) + linkAllowance
	if x.Target.Upstream.Spec.MaxConnections > 0 {
		return max(timeout, timeouts.Request)
	}
	return timeout
}

// DeadlineAfter returns the time d after from; zero, for no deadline, if d is not positive.
func DeadlineAfter(from time.Time, d time.Duration) time.Time {
	if d <= 0 {
		return time.Time{}
	}
	return from.Add(d)
}

// timeoutUntil returns the time from now to a deadline, at least 1 ns; 0, for no timeout, if there is
// no deadline.
func timeoutUntil(deadline, now time.Time) time.Duration {
	if deadline.IsZero() {
		return 0
	}
	return max(1, deadline.Sub(now))
}

// Earlier returns the earlier of two deadlines; zero = none.
func Earlier(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

// Shorter returns the shorter of two timeouts; 0 = none.
func Shorter(a, b time.Duration) time.Duration {
	if a <= 0 || (b > 0 && b < a) {
		return b
	}
	return a
}

// MaxPromptUpload is the size of a request body above which the client's speed decides when the response begins.
const MaxPromptUpload = 256 << 10

// ExpectsPromptResponse reports whether a long wait for the response is the upstream's fault. That is not so for a long
// upload, or for a gRPC call, which may be a silent stream.
func (x *Exchange) ExpectsPromptResponse() bool {
	return !x.MayStaySilent() && (x.Body == nil || (x.Length >= 0 && x.Length <= MaxPromptUpload))
}
