package failover

import "time"

// AwaitFirstCheck keeps requests away from a new endpoint until it has passed a health check, unless no other
// endpoint can serve them.
func (e *Endpoint) AwaitFirstCheck(now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.setCause(causeNew, now, "has not passed its first health check yet")
}

// SetUnchecked records whether an endpoint that awaits its first health check still has no result of a check. Until it has
// a result, it has not failed, so a Balancer uses no endpoint of a later priority level in its place.
func (e *Endpoint) SetUnchecked(isUnchecked bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.setGate(gateUnchecked, isUnchecked && e.IsNew())
}

// OnlyUnchecked reports whether the endpoint has no result of a health check yet, and nothing else speaks against it.
func (e *Endpoint) OnlyUnchecked() bool {
	return e.gate.Load()&(gateUnusable|gateUnchecked) == gateNew|gateUnchecked
}

// HasNotFailed reports whether the endpoint is Usable or OnlyUnchecked. It is also true at the moment at which a passed
// check turns one into the other.
func (e *Endpoint) HasNotFailed() bool { return e.OnlyUnchecked() || e.Usable() }

// IsNew reports whether the endpoint still waits to pass its first health check.
func (e *Endpoint) IsNew() bool { return e.gate.Load()&gateNew != 0 }

// OnlyNew reports whether the missing first health check is the only reason why the endpoint gets no requests.
func (e *Endpoint) OnlyNew() bool { return e.gate.Load()&gateUnusable == gateNew }

// PassFirstCheck records that the endpoint has passed a health check, at any node.
func (e *Endpoint) PassFirstCheck(now time.Time) {
	if !e.IsNew() {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.gate.Load()&gateSlow != 0 {
		e.beginSlowStart(now) // it has had no requests so far
	}
	e.clearCause(causeNew)
	e.setGate(gateUnchecked, false)
}

// CheckClosesBreaker reports whether the breaker is open for a reason that a passing health check disproves: failed
// connections or error responses. After timeouts and resets, only a request can tell.
func (e *Endpoint) CheckClosesBreaker() bool {
	gate := e.gate.Load()
	return gate&gateBreaker != 0 && (gate&gateReached == 0 || gate&gateAnswers != 0)
}

// CheckPassed records that a health check of this node, which started at begun, has passed.
func (e *Endpoint) CheckPassed(now, begun time.Time) {
	e.PassFirstCheck(now)
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.CheckClosesBreaker() && !begun.Before(e.breaker.OpenedAt) {
		e.setBreaker(now, e.breaker.Close(now), OK)
	}
}
