package quota

import (
	"math"
	"time"
)

// LocalRecords appends to dst the usage of the long quotas that this node enforces by itself (Limit.Local).
// The caller stores these records for the next start, and does not send them to other nodes. wallTime is the
// wall clock's time at now.
func (e *Engine) LocalRecords(now time.Duration, wallTime time.Time, dst []Record) []Record {
	if !e.hasLocalQuotas() {
		return dst
	}
	members := e.membership.Load()
	for i := range e.table.shards {
		for _, en := range e.table.shards[i].entries() {
			if r, ok := en.localRecord(now-e.epoch, members); ok {
				r.Home = NodeID(e.self.ID)
				r.Incarnation = e.self.Incarnation
				r.At = wallTime.Truncate(time.Second)
				dst = append(dst, r)
			}
		}
	}
	return dst
}

func (e *Engine) hasLocalQuotas() bool {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	for _, l := range e.homes.limits {
		if l.Local && l.durable() {
			return true
		}
	}
	return e.homes.hadLocalMonth
}

// localRecord returns the usage of an entry that is not locked. ok is false if there is no usage to keep.
func (e *entry) localRecord(now time.Duration, members *membership) (r Record, ok bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.limit.Local || !e.limit.durable() {
		return r, false
	}
	e.fill(max(now, e.bucket.filledAt), members)
	taken := int64(math.Round(e.limit.Burst - e.bucket.tokens - float64(e.credit)))
	r = Record{Key: e.key, Limit: e.limit.RecordID(), Charged: e.admitted, Taken: taken, Monthly: e.limit.Monthly}
	return r, taken > 0
}

// RestoreLocalRecord charges what LocalRecords returned before a restart, less what has refilled since. It
// returns false if the record's limit is not configured as a local quota.
func (e *Engine) RestoreLocalRecord(now time.Duration, wallTime time.Time, r Record) bool {
	e.loopMu.Lock()
	l := e.homes.limits[limitID(r.Limit)]
	isVoid := e.homes.predatesReset(&r) || r.HasExpired(wallTime)
	e.loopMu.Unlock()
	if l == nil || !l.Local || !l.durable() {
		return false
	}
	if taken := r.taken(wallTime, l); taken > 0 && !isVoid {
		var room [1]lockedAsk
		asks := []Cost{{Key: r.Key, Limit: l}}
		en := e.table.lockEntries(now-e.epoch, asks, e.membership.Load(), room[:0])[0].entry
		defer en.mu.Unlock()
		if en.key == r.Key { // otherwise the table is full, and this entry is shared with other clients
			en.bucket.tokens = max(0, en.bucket.tokens-taken)
		}
	}
	return true
}
