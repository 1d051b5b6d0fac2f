package failover

import "time"

// notePage follows whether the failures in a row are the error statuses of a single page. It must be called before the
// breaker gets the outcome. The caller holds e.mu.
func (e *Endpoint) notePage(o Outcome) {
	switch {
	case !o.Kind.Failed():
	case o.Kind != Unavailable:
		e.onlyPage = 0
	case e.breaker.Failures == 0 && e.breaker.OpenedAt.IsZero():
		e.onlyPage = o.Page
	case o.Page != e.onlyPage:
		e.onlyPage = 0
	}
}

// ReturnForPage puts the endpoint back in service if it is out only because a single page has failed, and that is not
// the given page. The next failure opens the breaker again. It reports whether the endpoint has returned.
func (e *Endpoint) ReturnForPage(now time.Time, page uint64) bool {
	if e.gate.Load()&(gateUnusable|gateAnswers) != gateBreaker|gateAnswers {
		return false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.breaker.OpenedAt.IsZero() {
		return true // a concurrent request has brought it back
	}
	if e.onlyPage == 0 || e.onlyPage == page {
		return false
	}
	next := e.breaker.Close(now)
	next.Failures = max(1, e.settings.Load().Breaker.withDefaults().Failures-1)
	e.setBreaker(now, next, OK)
	return true
}
