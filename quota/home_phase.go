package quota

import "time"

// phase says what a pool may do. DESIGN.md has the state diagram, and only this file changes a pool's phase.
type phase uint8

const (
	// inactive is the phase of a pool that has to take over its key before it serves as the home. It is new, it stands
	// in for a home that does not answer, or its key has moved away and may return. Its handover is partial.
	inactive phase = iota
	// learning is the phase of a new home that waits to hear what is in use. It leases nothing new, and holds calls.
	learning
	// serving is the phase of a pool that has the count of its key. During an orderly change, only such a pool gives
	// out tokens, and only its handover is complete.
	serving
)

// poolAt returns the pool of k, or nil. Learning also ends at a deadline, so code that reads a phase gets its pool here.
func (hs *homes) poolAt(now time.Duration, k Key) keyPool {
	pool := hs.byKey[k]
	if pool != nil {
		hs.endOverdueLearning(now, pool)
	}
	return pool
}

// tokenPoolAt is like poolAt, but returns nil for a concurrency limit too.
func (hs *homes) tokenPoolAt(now time.Duration, k Key) *tokenPool {
	pool, _ := hs.poolAt(now, k).(*tokenPool)
	return pool
}

// slotPoolAt is like poolAt, but returns nil for a limit with tokens too.
func (hs *homes) slotPoolAt(now time.Duration, k Key) *slotPool {
	pool, _ := hs.poolAt(now, k).(*slotPool)
	return pool
}

// isLearning reports whether this node is the home of k, and still has to learn what is in use.
func (hs *homes) isLearning(now time.Duration, k Key) bool {
	pool := hs.poolAt(now, k)
	return pool != nil && pool.base().phase == learning && hs.members.homeOf(k) == hs.self
}

// activate is called whenever this node uses a pool as the key's home. It reports whether the pool was inactive and its
// key has just moved here.
func (hs *homes) activate(now time.Duration, k Key, pool *basePool) (hasMoved bool) {
	if pool.phase != inactive {
		return false
	}
	pool.startServing()
	return hs.members.hasMovedTo(hs.self, k, now)
}

// takeOverSlots activates a pool. If its key has just moved here, it first asks the nodes which slots they use.
func (hs *homes) takeOverSlots(now time.Duration, k Key, pool *slotPool) {
	if hs.activate(now, k, &pool.basePool) {
		pool.startLearning(now, now+leaseTTL)
	}
}

// takeOverTokens activates a pool. If its key has just moved here, it first waits for a handover that may be on its way.
func (hs *homes) takeOverTokens(now time.Duration, k Key, pool *tokenPool) {
	if !hs.activate(now, k, &pool.basePool) {
		return
	}
	members := hs.members
	if !members.NoRecentFailure(now) { // the pool may be older than the failure
		pool.followsFailure = true
	}
	if members.WasAlone && members.ChangesInOrder(now) {
		pool.startLearning(now, now+leaseTTL)
	} else if p, mayBeLate := hs.departedHome(now, k); mayBeLate || (p != nil && pool.isMoving(now)) {
		// The former home may have exited, so the pool waits only for the first repetition of the handover. If the
		// count matters more, a later pool asks for as long, until the last repetition.
		until := members.LastChangeAt + handoverRetry
		if pool.limit.needsCount(true) {
			until = min(now+handoverRetry, members.LastChangeAt+handoverLastRetry)
		}
		pool.startLearning(now, until+introductionTime)
		hs.endOverdueLearning(now, pool)
	}
}

// startLearning stops leasing anything new until the other nodes have said what is in use, or until a deadline.
// For tokens, the former home knows that. For slots, every node has to report.
func (pool *basePool) startLearning(now, until time.Duration) {
	pool.phase = learning
	d := pool.deadlines.edit()
	d.learningSince = now
	d.learningUntil = until
}

// endOverdueLearning makes a pool serve that has not heard in time what is in use. During a partition, the count of a
// rate limit is then treated as lost.
func (hs *homes) endOverdueLearning(now time.Duration, pool keyPool) {
	base := pool.base()
	if base.phase != learning || now < base.deadlines.get().learningUntil {
		return
	}
	base.startServing()
	if tokens, ok := pool.(*tokenPool); ok && base.limit.kind() == rateLimit && hs.members.LiveFraction < 1 {
		tokens.assumeLostCount()
	}
}

// startServing is called when a pool has all that is known of its key.
func (pool *basePool) startServing() { pool.phase = serving }

// deactivate makes a pool take over its key again before it next serves it, because other nodes may know more of the key.
func (pool *basePool) deactivate() { pool.phase = inactive }

// markHandedOver is called when the count of a long quota is sent to its new home. The pool stays, because its last
// record may not have been published yet.
func (pool *tokenPool) markHandedOver() {
	pool.deactivate()
	pool.hasOwnUse = false
}
