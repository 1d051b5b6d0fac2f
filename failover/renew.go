package failover

import "time"

// Renew forgets why the endpoint got no requests, because it was started again at now.
func (e *Endpoint) Renew(now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for cause := range causes {
		e.clearCause(cause)
	}
	e.breaker = Breaker{ClosedAt: now} // failures from before don't count
	e.setGate(gateFailing|gateBreakerDetails, false)
	e.abandoned.Store(nil)
}
