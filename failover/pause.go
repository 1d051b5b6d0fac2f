package failover

import "time"

// A 503 with Retry-After says that the endpoint is busy, not broken. When such responses open the breaker, the
// endpoint only pauses: for 1, 2, 4 and 8 s. If it has served no request by then, the breaker opens as usual.
const (
	firstPause = time.Second
	maxPauses  = 4
)

// pauses counts the pauses of an endpoint since it last served a request.
type pauses struct {
	count     int
	responses uint64 // ResponseCount at the latest pause
}

// pause opens the breaker briefly. It returns false if the endpoint has used up its pauses. The caller holds e.mu.
func (e *Endpoint) pause(now time.Time) bool {
	if responses := e.ResponseCount(); responses != e.pauses.responses {
		e.pauses = pauses{responses: responses}
	}
	if e.pauses.count == maxPauses {
		return false
	}
	rest := min(firstPause<<e.pauses.count, e.settings.Load().Breaker.withDefaults().OpenFor)
	e.pauses.count++
	e.setBreaker(now, Breaker{Rest: rest, OpenedAt: now}, Unavailable)
	e.setGate(gatePaused, true)
	return true
}

// EndPause closes a breaker that busy responses (Outcome.Busy) have opened, if its time is over. The endpoint gets its
// full share at once, without a probe or slow start. EndPause should be called every 100 ms.
func (e *Endpoint) EndPause(now time.Time) {
	if e.gate.Load()&gatePaused == 0 {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.gate.Load()&gatePaused != 0 && e.breaker.State(now) != BreakerOpen {
		e.setBreaker(now, e.breaker.Close(now), OK)
	}
}
