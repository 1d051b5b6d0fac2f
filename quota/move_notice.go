package quota

import "time"

// needsCount reports whether l admits nothing while its count moves. Other limits may be exceeded slightly. A call
// can cost most of a burst, so calls need the count at more limits than ordinary requests do.
func (l *Limit) needsCount(isCall bool) bool {
	return !l.Open &&
		l.longestWait() > 0 &&
		(l.durable() || (isCall && l.refillsSlowly()))
}

// awaitsCount reports whether this node has to leave a request undecided, because the key's count is moving from or to it.
// A node that has just joined may not even know the limit yet.
func (hs *homes) awaitsCount(now time.Duration, k Key, id limitID, isCall bool) bool {
	if !hs.members.ChangesInOrder(now) {
		return false
	}
	l := hs.limits[id]
	if l == nil {
		return true
	}
	return l.needsCount(isCall) && (hs.members.homeOf(k) != hs.self || hs.isLearning(now, k))
}

// waitsForMove reports whether an ask of w needs its count, and an orderly change may be why it has no answer.
func (e *Engine) waitsForMove(now time.Duration, w *waiter, ask *Cost) bool {
	return ask.Limit.needsCount(ask.isCall()) && (e.membership.Load().ChangesInOrder(now) || w.since < e.movesUntil)
}

// decisionDuringMove is the outcome of an ask that has waited for a move in vain.
func decisionDuringMove(ask *Cost) Decision {
	if ask.Amount < 0 {
		return Decision{Verdict: Allow, Limit: ask.Limit}
	}
	return Decision{Verdict: Deny, Limit: ask.Limit, RetryAfter: time.Second, Reset: time.Second}
}

// keepDelivering goes on with a call whose caller has stopped waiting, if its cost or refund counts anyway. The key may be
// moving, and a report could carry neither a refund nor a cost beyond the burst.
func (e *Engine) keepDelivering(now time.Duration, w waiter) {
	if ask := &w.asks[0]; ask.isFreeIfDenied() || ask.Amount == 0 || !ask.Limit.needsCount(true) {
		return
	}
	w.isAbandoned = true
	w.isCanceled = false
	w.done = false
	w.timedOut = false
	w.until = now + minWait
	w.latest = now + settleTime
	e.waitMu.Lock()
	defer e.waitMu.Unlock()
	e.waitQueue.earliest = min(e.waitQueue.earliest, w.until)
	e.waitQueue.waiting[w.ticket] = &w
}
