package quota

import (
	"cmp"
	"slices"
	"time"
)

// A monthly quota has lasting records only while Ledger.NeedsRecords is true. They last for weeks, so this file keeps their
// number from growing with each restart.

const (
	// finalAfter is the age from which the record of an ended process has reached the key's home. It allows for clocks
	// that are a minute apart.
	finalAfter = 2 * time.Minute

	compactEvery = 5 * time.Minute
)

// HasExpired reports whether r belongs to a monthly quota whose month is over on all nodes.
func (r *Record) HasExpired(wallTime time.Time) bool {
	return r.Monthly && wallTime.Sub(r.Key.monthNear(r.At).end()) >= monthGrace
}

// Outranks reports whether r shows more use of a monthly quota than another record of its key. All nodes break ties
// in the same way.
func (r *Record) Outranks(other *Record) bool { return compareUse(*r, *other) > 0 }

func compareUse(a, b Record) int {
	return cmp.Or(
		cmp.Compare(a.Taken, b.Taken), a.At.Compare(b.At),
		cmp.Compare(a.Home, b.Home), cmp.Compare(a.Incarnation, b.Incarnation),
	)
}

// IsFinal reports whether r is a record of a monthly quota that its writer can no longer change, and that the key's
// home has had time to count. Such a record can be deleted if another record outranks it. It is not charged again if
// it returns.
func (e *Engine) IsFinal(now time.Duration, wallTime time.Time, r Record) bool {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	return e.homes.isFinal(now-e.epoch, wallTime, &r)
}

func (hs *homes) isFinal(now time.Duration, wallTime time.Time, r *Record) bool {
	if !r.Monthly || r.IsReset() || wallTime.Sub(r.At) < finalAfter {
		return false
	}
	knowsMembers := now >= catchUpTime
	return knowsMembers && hs.peers.IsFormer(r.process())
}

// compactRecords deletes the final records that another record of their key outranks, once in compactEvery.
func (e *Engine) compactRecords(now time.Duration, wallTime time.Time) {
	hs := &e.homes
	if now-hs.compactedAt < compactEvery {
		return
	}
	hs.compactedAt = now
	steps := 0
	for k := range hs.records {
		e.letOthersIn(&steps)
		rs := hs.records[k]
		if len(rs) < 2 || !rs[0].Monthly {
			continue
		}
		largest := slices.MaxFunc(rs, compareUse)
		isSuperseded := func(r Record) bool { return largest.Outranks(&r) && hs.isFinal(now, wallTime, &r) }
		if kept := slices.DeleteFunc(rs, isSuperseded); len(kept) < len(rs) {
			hs.records[k] = slices.Clone(kept) // frees the rest
		}
	}
}

// mergeMonthlyRecord is mergeRecord for a monthly quota. It keeps the record even if the limit is unknown. It raises the
// pool to the record's use, and never adds that use, because the pool may include it.
func (hs *homes) mergeMonthlyRecord(now time.Duration, wallTime time.Time, r Record) bool {
	isEmpty := r.Charged == 0 && r.Taken == 0 // the handover of a node that has never had the key
	if isEmpty || r.HasExpired(wallTime) || hs.isOldHint(wallTime, &r) {
		return false
	}
	_, added := hs.records.merge(r)
	if pool := hs.byKey[r.Key]; added && pool != nil {
		pool.takeOut(now, max(0, float64(r.Taken)-pool.count(now)))
	}
	return added
}

// count returns how many tokens of a monthly quota are used. Leased tokens are not, because they may be given back.
func (pool *keyPool) count(now time.Duration) float64 {
	return pool.taken(now) - pool.leasedTokens(now, true)
}

// takeOut removes tokens from the pool, and then from the reserve for other sides. The rest becomes a surplus.
func (pool *keyPool) takeOut(now time.Duration, tokens float64) {
	fromBucket := min(tokens, max(0, pool.bucket.tokens))
	pool.bucket.tokens -= fromBucket
	tokens -= fromBucket
	if rec := pool.recovering; rec != nil {
		fromReserve := min(tokens, rec.reserved)
		rec.reserved -= fromReserve
		tokens -= fromReserve
	}
	pool.noteSurplus(now, pool.surplus(now)+tokens)
}

// hasCount reports whether this node is the home of k, and its pool has all that is known of the key.
func (hs *homes) hasCount(now time.Duration, k Key, pool *keyPool) bool {
	return hs.members.homeOf(k) == hs.self && pool.phaseAt(now) != learning
}

// isSpare reports whether the idle pool of a monthly quota can be deleted. It is never full again, so the home keeps it
// until the ledger can replace it or the month is over. A former home keeps it until its use is recorded.
func (hs *homes) isSpare(now time.Duration, k Key, pool *keyPool) bool {
	if !pool.limit.Monthly {
		return false
	}
	_, isUnrecorded := hs.unrecorded[k]
	hasMoved := hs.members.homeOf(k) != hs.self && now-pool.lastReport > forgetIdleKey && hs.members.NoRecentChange(now)
	return (hasMoved && !isUnrecorded) || hs.isOutdated(now, k) || k.hasExpired(hs.wallClock.at(now))
}

// deletePool deletes a pool that may still be in use. A monthly quota first records its count, and NewRecords returns
// that record later.
func (hs *homes) deletePool(now time.Duration, k Key) {
	if _, isUnrecorded := hs.unrecorded[k]; isUnrecorded && hs.byKey[k].limit.Monthly {
		hs.newRecord(now, hs.wallClock.at(now), k)
	}
	hs.forgetPool(k)
}
