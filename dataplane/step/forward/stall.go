package forward

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

const (
	stallCheckInterval = 250 * time.Millisecond // how often a waiting request checks its endpoint and its connection
	lateAfter          = 500 * time.Millisecond // wait after which the connection may be one that a firewall forgot
)

var (
	errStalled       = fmt.Errorf("the endpoint has become unhealthy: %w", os.ErrDeadlineExceeded)
	errRegionStalled = fmt.Errorf("no endpoint behind the gateway is healthy: %w", errStalled)
	errForgotten     = fmt.Errorf("the network has forgotten the connection: %w", syscall.EPIPE)
)

// awaitHead reads the next response head, which may take until timeout after begun. It stops waiting if the endpoint
// hangs and the request can be retried elsewhere. The deadline for the response to a streamed body is set when that
// body ends.
func (fw *Forwarder) awaitHead(x *exchange.Exchange, c upstreamExchange, begun time.Time, timeout time.Duration) error {
	if x.Body != nil {
		return c.readHead()
	}
	// Most gRPC calls skip the checks, since thousands of them may be silent for hours.
	checks := !x.MayStaySilent() || mayRetryStall(x)
	for from := begun; ; {
		next := timeout
		last := true
		if checks && (timeout <= 0 || timeout > stallCheckInterval) {
			next = stallCheckInterval
			last = false
		}
		if err := c.setReadTimeout(from, next); err != nil {
			return err
		}
		err := c.readHead()
		if err == nil || !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		waited := fw.Pauses.Running(from)
		hasTimedOut := last && (waited >= timeout || !fw.Pauses.Since(from))
		if hasTimedOut || x.IsPastGRPCDeadline(time.Now()) {
			return err
		}
		if stall := stallOf(x, begun); stall != nil && mayRetryStall(x) && hasAlternative(x) {
			return stall
		}
		now := time.Now()
		if isOverdueAtLostGateway(x, now.Sub(begun)) {
			return err
		}
		if now.Sub(begun) >= lateAfter {
			if err := c.checkConn(); err != nil {
				return err
			}
		}
		if timeout > 0 {
			timeout = max(1, timeout-waited)
		}
		from = now
	}
}

// stallOf returns why the attempt that began at begun is unlikely to get a response, or nil if there is no such reason.
// A gateway retries only within its region, so the sending node has to move the requests of an unhealthy region.
func stallOf(x *exchange.Exchange, begun time.Time) error {
	e := x.Attempt.Endpoint
	switch {
	case e.State.HangsSince(begun):
		return errStalled
	case x.Target.Upstream.RegionPlan.Load().FailsChecksBehind(e):
		return errRegionStalled
	}
	return nil
}

// excludeRegion keeps further attempts away from all gateways in the region of the current gateway.
func excludeRegion(x *exchange.Exchange) {
	plan := x.Target.Upstream.RegionPlan.Load()
	x.Scratch.Tried = plan.AppendGatewaysBeside(x.Scratch.Tried, x.Attempt.Endpoint)
}

// isOverdueAtLostGateway reports whether timeouts.response has passed, and the gateway that should enforce it cannot be
// reached.
func isOverdueAtLostGateway(x *exchange.Exchange, waited time.Duration) bool {
	e := x.Attempt.Endpoint
	timeout := x.Target.Timeouts.Response
	if e.Gateway == "" || x.MayStaySilent() {
		return false
	}
	isOverdue := timeout > 0 && waited >= timeout
	return isOverdue && e.State.IsStalled()
}

// mayRetryStall reports whether the route allows a retry of the request if its endpoint hangs.
func mayRetryStall(x *exchange.Exchange) bool {
	retries := &x.Target.Retries
	hasRetry := x.HasRetryLeft() || hasLostLastGateway(x)
	return hasRetry && retries.On.Has(routetable.RetryStalled) && repeatable(x).After(failover.Stalled, retries.NamesOn)
}

// hasLostLastGateway reports whether the last retry of a request has gone to a gateway that can't be reached any more.
// That attempt does not count, because the gateways of a lost region are not all found at the same moment.
func hasLostLastGateway(x *exchange.Exchange) bool {
	isLastRetry := !x.HasRetryLeft() && x.Target.Retries.Attempts > 1
	return isLastRetry && hasFreeAttemptLeft(x) && x.Attempt.Endpoint.State.IsStalled()
}

// hasAlternative reports whether the request may leave its current endpoint, and a healthy endpoint could take it.
func hasAlternative(x *exchange.Exchange) bool {
	e := x.StickyEndpoint
	isAtStickyEndpoint := e != nil && e.State == x.Scratch.Tried[len(x.Scratch.Tried)-1]
	if isAtStickyEndpoint && !e.State.FailsChecks() {
		return false
	}
	return hasUsable(x, x.Scratch.Tried)
}
