package failover

import "time"

// ProbeReason says why an endpoint should be probed in the background. A probe of an endpoint opens a connection and
// sends no request. A probe of a remote gateway is a request that the gateway answers itself.
type ProbeReason uint8

// The reasons, by urgency.
const (
	ProbeRoutine ProbeReason = iota // none in particular: only endpoints whose breaker is not closed are probed
	// ProbeSilent acts like ProbeRoutine. The caller finds out whether a gateway is silent, and calls SetStalled.
	ProbeSilent
	ProbeRecovering // the region is recovering: its endpoints must prove that they accept connections
	ProbeUrgent     // no region can serve the upstream: endpoints with an open breaker are probed often
)

const (
	probeInterval       = time.Second
	urgentProbeInterval = 250 * time.Millisecond
	gatewayProbeTimeout = time.Second

	// requestProbeWait is how long a half-open breaker waits for a request as its probe. Then a connection has to do,
	// since an open breaker at an idle node may keep the other nodes from using the endpoint.
	requestProbeWait = 5 * time.Second
)

// ProbeTimeout returns how long a remote gateway may take to answer a probe, besides what the network needs.
func (e *Endpoint) ProbeTimeout() time.Duration { return gatewayProbeTimeout }

// ProbeDue reports whether the endpoint should be probed in the background at now. If
// so, the caller starts the probe and reports its outcome by ProbeDone.
func (e *Endpoint) ProbeDue(now time.Time, need ProbeReason) bool {
	interval, reason := e.probeInterval(now, need)
	if interval == 0 {
		return false
	}
	due := e.backgroundProbeAt.Load()
	at := e.offset(now)
	spread := time.Duration(float64(interval) * (0.9 + 0.2*e.jitter(now)))
	isEarly := at < due && due-at <= int64(interval)*11/10 // due later still: set when there was less need
	if isEarly || !e.backgroundProbeAt.CompareAndSwap(due, at+int64(spread)) {
		return false
	}
	e.probeReason.Store(uint32(reason))
	e.probeSentAt.Store(at)
	return true
}

// probeInterval returns how often the endpoint has to be probed now, and why. Zero means that it needs no probes.
func (e *Endpoint) probeInterval(now time.Time, need ProbeReason) (time.Duration, ProbeReason) {
	gate := e.gate.Load()
	settings := e.settings.Load()
	switch {
	case gate&gateBreaker == 0 && need == ProbeRecovering:
		return probeInterval, need
	case gate&gateBreaker == 0:
		return 0, need
	case need == ProbeUrgent && gate&gateAnswers == 0: // with gateAnswers it serves as a last resort meanwhile
		return urgentProbeInterval, need
	case gate&gateBreakerDetails == gateReached && e.probeSentAt.Load() < e.offset(e.Breaker().OpenedAt):
		return urgentProbeInterval, ProbeRecovering // after resets, one probe tells whether the process has ended
	case gate&gateReached == 0 && !settings.Checked:
		// It may just be restarting. The interval grows with each opening, as Rest does.
		return max(probeInterval, e.Breaker().Rest/30), ProbeRoutine
	case e.offset(now) >= e.nextProbeAt.Load()+int64(requestProbeWait):
		return probeInterval, ProbeRoutine
	}
	return 0, need
}

// ProbeDone reports the outcome of a background probe. A success closes the breaker, and a failure opens it.
func (e *Endpoint) ProbeDone(now time.Time, kind OutcomeKind) {
	e.mu.Lock()
	defer e.mu.Unlock()
	config := e.settings.Load().Breaker
	switch reason := ProbeReason(e.probeReason.Load()); {
	case kind == Canceled:
	case !kind.Failed():
		e.closeAfterProbe(now, reason)
	case e.breaker.State(now) != BreakerOpen && !config.Off:
		e.setBreaker(now, e.breaker.Open(now, config, e.jitter(now)), kind)
	case kind == ConnectFailed:
		e.noteRefusal()
	}
}

// closeAfterProbe closes the breaker if it is open. A connection does not prove that the endpoint answers requests
// again, so if that was the problem, the next failure opens the breaker at once. The caller holds e.mu.
func (e *Endpoint) closeAfterProbe(now time.Time, reason ProbeReason) {
	gate := e.gate.Load()
	// A probe for ProbeRecovering only looks for refusals.
	if gate&gateBreaker == 0 || (gate&gateReached != 0 && reason == ProbeRecovering) {
		return
	}
	next := e.breaker.Close(now)
	if gate&gateReached != 0 && reason != ProbeUrgent {
		next.Failures = e.settings.Load().Breaker.withDefaults().Failures - 1
	}
	e.setBreaker(now, next, OK)
}

// NeedsRequestProbe reports whether the breaker is not closed although the endpoint accepts connections. Then a
// client's request should test it: see ClaimRequestProbe.
func (e *Endpoint) NeedsRequestProbe() bool {
	return e.gate.Load()&(gateBreaker|gateReached|gateBlocked) == gateBreaker|gateReached
}

// SeemsRecovered reports whether the endpoint has answered its latest request well, although its breaker is still open.
// That happens while it is a last resort.
func (e *Endpoint) SeemsRecovered() bool { return e.NeedsRequestProbe() && !e.failedLast.Load() }

// ClaimRequestProbe makes a request the probe of a half-open breaker, if a probe is due. It is for endpoints whose
// region gets no requests, so that no Balancer would pick them.
func (e *Endpoint) ClaimRequestProbe(now time.Time) bool {
	return e.NeedsRequestProbe() && e.claim(now)
}
