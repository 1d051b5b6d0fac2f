package quota

import (
	"slices"
	"time"
)

// resetLasts is how long after a reset a node still applies it to a limit that is not a long quota. Such a limit has
// refilled by then, so the node would forgive later use.
const resetLasts = time.Minute

// IsReset reports whether r gives a key its whole burst again. A reset is stored and sent like other records, but has
// no Home. All records up to the second At are void. Charged orders the resets of a key, and Taken is minus the
// tokens that the void records have taken.
func (r *Record) IsReset() bool { return r.Home == 0 }

// NewReset returns a reset of a key of the rate limit l. It takes effect at each node that passes it to MergeRecord.
func (e *Engine) NewReset(wallTime time.Time, l *Limit, k Key) Record {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	last := e.homes.resets[k]
	reset := Record{
		Key:     k,
		Limit:   l.RecordID(),
		Charged: max(wallTime.UnixMilli(), last.Charged+1),
		Taken:   last.Taken,
		At:      wallTime.Truncate(time.Second),
	}
	reset.Monthly = l.Monthly
	for _, r := range append([]Record{last}, e.homes.records[k]...) {
		reset.Taken = min(reset.Taken, -r.Taken)
		if r.At.After(reset.At) {
			reset.At = r.At.Truncate(time.Second)
		}
	}
	return reset
}

// predatesReset reports whether a reset has made r void.
func (hs *homes) predatesReset(r *Record) bool {
	reset, ok := hs.resets[r.Key]
	return ok && r.At.Unix() <= reset.At.Unix()
}

// mergeReset applies a reset, and reports whether it was new.
func (e *Engine) mergeReset(now time.Duration, wallTime time.Time, reset Record) bool {
	hs := &e.homes
	if reset.Charged <= hs.resets[reset.Key].Charged {
		return false
	}
	hs.wallClock = wallClock{now, wallTime}
	hs.resets[reset.Key] = reset
	hs.voidRecords(reset.Key)
	if l := hs.limits[limitID(reset.Limit)]; l == nil || (!l.durable() && wallTime.Sub(reset.At) > resetLasts) {
		return true
	}
	hs.refillPool(now, reset.Key)
	if en := e.table.find(reset.Key); en != nil {
		en.refill(now, hs.members)
	}
	return true
}

// voidRecords deletes the records of a key that has just been reset. This node's own record is void even if it is newer
// than the reset, because it includes the earlier use. The other nodes can't know that, so they get a new record.
func (hs *homes) voidRecords(k Key) {
	own := hs.ownRecord(k)
	delete(hs.unrecorded, k)
	delete(hs.dueRecords, k)
	if pool, ok := hs.byKey[k].(*tokenPool); ok && own.Home != 0 && !hs.predatesReset(&own) {
		pool.charged++ // a record replaces another only if its count is higher
		hs.unrecorded[k] = struct{}{}
	}
	hs.records[k] = slices.DeleteFunc(hs.records[k], func(r Record) bool {
		return r.sameHome(&own) || hs.predatesReset(&r)
	})
	if len(hs.records[k]) == 0 {
		delete(hs.records, k)
	}
}

// refillPool leaves out only the leased tokens, and what other homes have recorded since the reset.
func (hs *homes) refillPool(now time.Duration, k Key) {
	pool := hs.tokenPoolAt(now, k)
	if pool == nil {
		return
	}
	pool.forgetDebts()
	unused := min(pool.capacity(), hs.mostUnused(now, k, pool.limit))
	pool.bucket = bucket{max(0, unused) - pool.leasedTokens(now, true), now}
	pool.auditBucket = bucket{pool.limit.Burst, now}
	pool.usedUp = false
}

// forgetDebts clears all that a pool lacks outside its bucket.
func (pool *tokenPool) forgetDebts() {
	if excess := pool.excess.value; excess != nil {
		excess.overdraft = overdraft{}
		excess.surplus = overdraft{}
	}
	if split := pool.split.value; split != nil {
		split.reserved = 0
		split.ownPart = 0 // the next report divides the burst again
	}
}

// refill makes an entry, which is not locked, forget that its key is used up.
func (e *entry) refill(now time.Duration, members *membership) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.slots != nil {
		return
	}
	e.fill(now, members)
	e.denyUntil = 0
	e.saturated = false
	e.poolLevel = 1
	e.knownUse = 0
	e.byLedger = 0
	switch {
	case e.limit.Local:
		e.bucket.tokens = e.limit.Burst
	case e.limit.Hold == 0: // the next request can't wait for a token
		e.bucket.tokens = max(e.bucket.tokens, 1)
		e.fallbackTokens = max(e.fallbackTokens, 1)
	}
	if c := e.calls(); c != nil {
		c.overdraft = overdraft{}
		c.rejectUntil = 0
	}
}
