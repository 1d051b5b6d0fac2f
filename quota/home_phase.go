package quota

import "time"

// phase says what a pool may do. DESIGN.md has the state diagram, and only this file changes a pool's phase.
type phase uint8

const (
	// inactive is the phase of a pool that has to take over its key before it serves as the home. It is new, or its
	// key has moved away and may return. Its handover is partial.
	inactive phase = iota
	// learning is the phase of a new home that waits to hear what is in use. It leases nothing new, and holds calls.
	learning
	// serving is the phase of a pool that has the count of its key. During an orderly change, only such a pool gives
	// out tokens, and only its handover is complete.
	serving
)

// phaseAt returns the phase of the pool. Learning ends by itself, so it is stored as a deadline.
func (pool *keyPool) phaseAt(now time.Duration) phase {
	if pool.recovering != nil && now < pool.recovering.learningUntil {
		return learning
	}
	return pool.afterLearning
}

// isLearning reports whether this node is the home of k, and still has to learn what is in use.
func (hs *homes) isLearning(now time.Duration, k Key) bool {
	pool := hs.byKey[k]
	return pool != nil && pool.phaseAt(now) == learning && hs.members.homeOf(k) == hs.self
}

// takeOver is called whenever this node uses a pool as the key's home. If the key has just moved here, the pool first
// has to learn what is in use.
func (hs *homes) takeOver(now time.Duration, k Key, pool *keyPool) {
	if pool.afterLearning == serving {
		return
	}
	pool.afterLearning = serving
	members := hs.members
	if !members.hasMovedTo(hs.self, k, now) {
		return
	}
	if !members.NoRecentFailure(now) { // the pool may be older than the failure
		pool.followsFailure = true
	}
	if pool.limit.kind() == concurrencyLimit || (members.WasAlone && members.ChangesInOrder(now)) {
		pool.startLearning(now, now+leaseTTL)
	} else if p, mayBeLate := hs.departedHome(now, k); mayBeLate || (p != nil && pool.isMoving(now)) {
		// The former home may have exited, so the pool waits only for the first repetition of the handover. If the
		// count matters more, a later pool asks for as long, until the last repetition.
		until := members.LastChangeAt + handoverRetry
		if pool.limit.needsCount(true) {
			until = min(now+handoverRetry, members.LastChangeAt+handoverLastRetry)
		}
		pool.startLearning(now, until+introductionTime)
	}
}

// startLearning stops leasing anything new until the other nodes have said what is in use, or until a deadline.
// For tokens, the former home knows that. For slots, every node has to report.
func (pool *keyPool) startLearning(now, until time.Duration) {
	rec := pool.startRecovery()
	rec.learningSince = now
	rec.learningUntil = until
}

// startServing is called when a pool has all that is known of its key.
func (pool *keyPool) startServing() { pool.enter(serving) }

// markHandedOver is called when the count of a long quota is sent to its new home. The pool stays, because its last
// record may not have been published yet.
func (pool *keyPool) markHandedOver() {
	pool.enter(inactive)
	pool.hasOwnUse = false
}

// enter ends any learning, and begins another phase.
func (pool *keyPool) enter(next phase) {
	pool.afterLearning = next
	if pool.recovering != nil {
		pool.recovering.learningUntil = 0
	}
}

// stepBack makes a pool take over its key again before it next serves it, because other nodes may know more of the key.
// Any learning continues until its deadline.
func (pool *keyPool) stepBack() { pool.afterLearning = inactive }

// limitWithoutHandover ends the learning of a rate limit whose former home has not answered in time. During a
// partition, the count is then treated as lost.
func (hs *homes) limitWithoutHandover(now time.Duration, pool *keyPool) {
	hasTimedOut := pool.recovering != nil && pool.recovering.learningUntil != 0 && pool.phaseAt(now) != learning
	if !hasTimedOut || pool.limit.kind() != rateLimit {
		return
	}
	pool.startServing()
	if hs.members.LiveFraction < 1 {
		pool.assumeLostCount()
	}
}
