package quota

import "time"

// admitsAhead reports whether a node may admit one request of l before the home answers. Such a limit refills too slowly
// for initial tokens, but it is so large that one request at each node is within guessedPart of its burst.
func (l *Limit) admitsAhead(nodes int) bool {
	return l.Slots == 0 &&
		l.Hold != 0 &&
		!l.Local &&
		l.refillsSlowly() &&
		nodes > 1 &&
		guessedPart*l.Burst >= float64(nodes)-epsilon
}

// mayAdmitAhead reports whether a request without a token need not wait for the home. The home must have charged all
// earlier requests, so a node is never more than one request ahead.
func (e *entry) mayAdmitAhead(now time.Duration, cost int64, members *membership) bool {
	l := e.limit
	if !l.admitsAhead(members.Known) || cost != 1 || e.calls() != nil {
		return false
	}
	if e.admitted > e.charged || e.hasWaiters() || e.isUsedUp(now) {
		return false
	}
	if e.homeUnreachable(now) || members.FractionInForce(now) < 0.5 {
		return false
	}
	return e.estimatePool(now) >= plentyLeft*l.Burst
}

// spendAhead charges a request that mayAdmitAhead has allowed. Without a lease, the home's last answer can be half a
// minute old, so the level gets the refill since then. The response would otherwise show too few tokens.
func (e *entry) spendAhead(now time.Duration, cost int64) {
	if !e.isLeased && e.seq == e.ackSeq {
		e.poolLevel = float32(e.estimatePool(now) / e.limit.Burst)
	}
	e.spend(cost)
}
