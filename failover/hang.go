package failover

import "time"

const (
	pileUpRequests = 3                      // requests that must be waiting
	pileUpAfter    = 250 * time.Millisecond // time without any response
)

// HangsSince reports whether a request that was sent at begun should stop waiting for its response: the endpoint
// fails its health check, or timeouts have opened its breaker since then. A remote gateway also hangs while it is
// stalled.
func (e *Endpoint) HangsSince(begun time.Time) bool {
	gate := e.gate.Load()
	return gate&(gateChecks|gateStalled) != 0 || (gate&gateTimedOut != 0 && e.Breaker().OpenedAt.After(begun))
}

// SetStalled takes a remote gateway out of service while this node cannot reach it, or puts it back in service.
func (e *Endpoint) SetStalled(now time.Time, isStalled bool) {
	if e.IsStalled() == isStalled {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.applyCause(causeStalled, now, isStalled, "the gateway cannot be reached")
}

// IsStalled reports whether e is a remote gateway that this node cannot reach.
func (e *Endpoint) IsStalled() bool { return e.gate.Load()&gateStalled != 0 }

// HasWaiting reports whether any request waits for a response header.
func (e *Endpoint) HasWaiting() bool { return e.waiting.Load() > 0 }

// PilesUp reports whether several requests wait and the endpoint has answered none lately. That is a reason to run
// its health check early, but no evidence against it.
func (e *Endpoint) PilesUp(now time.Time) bool {
	return e.waiting.Load() >= pileUpRequests && e.silentFor(now) >= pileUpAfter
}

// Unanswered returns how many requests wait for a response header, if the endpoint has sent none for at least d.
// Otherwise it returns zero.
func (e *Endpoint) Unanswered(now time.Time, d time.Duration) int {
	if e.silentFor(now) < d {
		return 0
	}
	return int(e.waiting.Load())
}

// silentFor returns how long requests have been waiting without a response to any of them.
func (e *Endpoint) silentFor(now time.Time) time.Duration {
	if !e.HasWaiting() {
		return 0
	}
	return time.Duration(e.offset(now) - max(e.askedAt.Load(), e.lastResponseAt.Load()))
}

// OnlyTimedOut reports whether a breaker that timeouts have opened is the only reason why the endpoint gets no requests.
func (e *Endpoint) OnlyTimedOut() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.gate.Load()&gateUnusable == gateBreaker && e.causes[causeBreaker].reason == TimedOut.String()
}
