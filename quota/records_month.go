package quota

import "time"

// HasExpired reports whether r belongs to a monthly quota whose month is over on all nodes.
func (r *Record) HasExpired(wallTime time.Time) bool {
	return r.Monthly && wallTime.Sub(r.Key.monthNear(r.At).end()) >= monthGrace
}

// mergeMonthlyRecord is mergeRecord for a monthly quota. It keeps the record even if the limit is unknown. It raises the
// pool to the record's use, and never adds that use, because the pool may include it.
func (hs *homes) mergeMonthlyRecord(now time.Duration, wallTime time.Time, r Record) bool {
	isEmpty := r.Charged == 0 && r.Taken == 0 // the handover of a node that has never had the key
	if isEmpty || r.HasExpired(wallTime) || r.isOldHint(wallTime) {
		return false
	}
	_, added := hs.records.merge(r)
	if pool := hs.tokenPoolAt(now, r.Key); added && pool != nil {
		pool.raiseTo(now, float64(r.Taken))
		pool.mayBeOvercharged = true
	}
	return added
}

// count returns how many tokens of a monthly quota are used. Leased tokens are not, because they may be given back.
func (pool *tokenPool) count(now time.Duration) float64 {
	return pool.taken(now) - pool.leasedTokens(now, true)
}

// takeOut removes tokens from the pool, and then from the reserve for other sides. The rest becomes a surplus.
func (pool *tokenPool) takeOut(now time.Duration, tokens float64) {
	fromBucket := min(tokens, max(0, pool.bucket.tokens))
	pool.bucket.tokens -= fromBucket
	tokens -= fromBucket
	if split := pool.split.value; split != nil {
		fromReserve := min(tokens, split.reserved)
		split.reserved -= fromReserve
		tokens -= fromReserve
	}
	pool.noteSurplus(now, pool.surplus(now)+tokens)
}

// hasCount reports whether this node is the home of k, and its pool has all that is known of the key.
func (hs *homes) hasCount(k Key, pool *tokenPool) bool {
	return hs.members.homeOf(k) == hs.self && pool.phase != learning
}

// isSpare reports whether the idle pool of a monthly quota can be deleted. It is never full again, so the home keeps it
// until the ledger can replace it or the month is over. A former home keeps it until its last hint is sent.
func (hs *homes) isSpare(now time.Duration, k Key, pool *tokenPool) bool {
	if !pool.limit.Monthly {
		return false
	}
	_, isUnrecorded := hs.unrecorded[k]
	hasMoved := hs.members.homeOf(k) != hs.self && now-pool.lastReport > forgetIdleKey && hs.members.NoRecentChange(now)
	return (hasMoved && !isUnrecorded) || hs.isOutdated(now, k) || k.hasExpired(hs.wallClock.at(now))
}

// deletePool deletes a pool that may still be in use. If a hint is due for a monthly pool, the next pool of its key
// starts from that hint.
func (hs *homes) deletePool(now time.Duration, k Key) {
	if _, isUnrecorded := hs.unrecorded[k]; isUnrecorded && hs.byKey[k].base().limit.Monthly {
		hs.newRecord(now, hs.wallClock.at(now), k)
	}
	hs.forgetPool(k)
}
