package quota

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"
)

// The records of a monthly quota last for weeks, and no refill corrects them. This file keeps their errors from adding
// up, and keeps their number from growing with each restart.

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
	hs.newPools = hs.newPools.forgetOld(now)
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

// mergeMonthlyRecord is mergeRecord for a monthly quota. It keeps the record even if the limit is unknown.
func (hs *homes) mergeMonthlyRecord(now time.Duration, wallTime time.Time, r Record) bool {
	isEmpty := r.Charged == 0 && r.Taken == 0 // the handover of a node that has never had the key
	if isEmpty || r.HasExpired(wallTime) {
		return false
	}
	known := hs.largestOfOthers(r.Key)
	old, added := hs.records.merge(r)
	pool := hs.byKey[r.Key]
	if !added || pool == nil {
		return added
	}
	beyondPool := float64(r.Taken) - pool.count(now)
	unseen := hs.concurrentUse(now, wallTime, pool, old, r)
	if early, isNew := hs.newPools[pool]; isNew {
		// A handover may have brought the use that r adds to the other records.
		unknown := min(float64(r.Taken-known), beyondPool+float64(early.tokens))
		isFirstOfItsHome := old.Home == 0
		isUnpublished := hs.ownRecord(r.Key).Home == 0
		hasJustJoined := now-hs.members.MetOthersAt < catchUpTime
		switch {
		case early.follows(now, wallTime, r), isFirstOfItsHome && isUnpublished: // r can't include the pool's use
			unseen = unknown
		case isFirstOfItsHome && hasJustJoined: // r can include use that this node has heard of
			unseen = min(unseen, unknown)
		}
	}
	pool.takeOut(now, max(0, beyondPool, unseen))
	return true
}

// newPools has the monthly pools that are younger than fetchTime. A new node is a home before it has fetched the
// records, so what it charges meanwhile comes on top of their use. This is not a field of keyPool, because it is needed
// so briefly.
type newPools map[*keyPool]earlyUse

// earlyUse is what a new pool has charged.
type earlyUse struct {
	since  time.Duration // when the pool was created
	tokens int64         // less their refunds
}

func (all newPools) charge(pool *keyPool, tokens int64) {
	if early, isNew := all[pool]; isNew {
		early.tokens += tokens
		all[pool] = early
	}
}

// forgetOld removes the pools that are no longer new.
func (all newPools) forgetOld(now time.Duration) newPools {
	maps.DeleteFunc(all, func(_ *keyPool, early earlyUse) bool { return now-early.since >= fetchTime })
	if len(all) == 0 {
		return newPools{} // a Go map never shrinks
	}
	return all
}

// follows reports whether the pool was created after r was written.
func (u earlyUse) follows(now time.Duration, wallTime time.Time, r Record) bool {
	return wallTime.Sub(r.At) > now-u.since+time.Second // r.At is rounded down to a second
}

// largestOfOthers returns the most use that the records of other processes show for a key.
func (hs *homes) largestOfOthers(k Key) (taken int64) {
	own := hs.ownRecord(k)
	for _, r := range hs.records[k] {
		if !r.sameHome(&own) {
			taken = max(taken, r.Taken)
		}
	}
	return taken
}

// concurrentUse returns what another home has charged between its records old and r, as in a partition. Only the key's
// home adds such use to its count. old is the zero value if r is the first record of that home.
func (hs *homes) concurrentUse(now time.Duration, wallTime time.Time, pool *keyPool, old, r Record) float64 {
	if hs.isFinal(now, wallTime, &r) || hs.members.homeOf(r.Key) != hs.self {
		return 0
	}
	before := float64(old.Taken)
	if pool.limit.Reserves { // Charged includes all reservations, so it is much more than the use
		before = max(before, pool.recovery().sharedCount) // old may be from an earlier time as the home
	}
	return max(0, min(float64(r.Charged-old.Charged), float64(r.Taken)-before))
}

// noteSharedCount notes the use from which another home may start. It follows the pool while the mesh is whole, because
// an idle or paused home does not notice when a partition begins.
func (pool *keyPool) noteSharedCount() {
	if pool.limit.Monthly && pool.limit.Reserves {
		pool.startRecovery().sharedCount = pool.limit.Burst - pool.bucket.tokens
	}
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

// appendCorrections lowers the records of former homes that show more use than own, which the home has just written.
// They include reservations that were refunded later, and would count them for the rest of the month.
func (hs *homes) appendCorrections(now time.Duration, own *Record, dst []Record) []Record {
	pool := hs.byKey[own.Key]
	if !own.Monthly || pool == nil || !hs.hasCount(now, own.Key, pool) {
		return dst
	}
	taken := int64(math.Round(pool.count(now)))
	rs := hs.records[own.Key]
	for i := range rs {
		if rs[i].Taken > taken && !rs[i].sameHome(own) {
			rs[i].Taken = taken
			dst = append(dst, rs[i])
		}
	}
	return dst
}

// mergeCorrection applies what appendCorrections has written at another node, and reports whether r is such a record.
func (hs *homes) mergeCorrection(r Record) bool {
	rs := hs.records[r.Key]
	i := slices.IndexFunc(rs, func(o Record) bool { return o.sameHome(&r) })
	if !r.Monthly || i < 0 {
		return false
	}
	isCorrection := r.Charged == rs[i].Charged && r.Taken < rs[i].Taken
	if !isCorrection || hs.predatesReset(&r) {
		return false
	}
	rs[i].Taken = r.Taken
	return true
}

// hasCount reports whether this node is the home of k, and its pool has all that is known of the key.
func (hs *homes) hasCount(now time.Duration, k Key, pool *keyPool) bool {
	return hs.members.homeOf(k) == hs.self && pool.phaseAt(now) != learning
}

// isSpare reports whether the idle pool of a monthly quota can be deleted. It is never full again, so the home keeps it
// until the month is over. A former home keeps it until its use is recorded.
func (hs *homes) isSpare(now time.Duration, k Key, pool *keyPool) bool {
	if !pool.limit.Monthly {
		return false
	}
	_, isUnrecorded := hs.unrecorded[k]
	hasMoved := hs.members.homeOf(k) != hs.self && now-pool.lastReport > forgetIdleKey && hs.members.NoRecentChange(now)
	return (hasMoved && !isUnrecorded) || k.hasExpired(hs.wallClock.at(now))
}

// deletePool deletes a pool that may still be in use. A monthly quota first records its count, and NewRecords returns
// that record later.
func (hs *homes) deletePool(now time.Duration, k Key) {
	if _, isUnrecorded := hs.unrecorded[k]; isUnrecorded && hs.byKey[k].limit.Monthly {
		hs.newRecord(now, hs.wallClock.at(now), k)
	}
	hs.forgetPool(k)
}
