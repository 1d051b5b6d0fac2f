package quota

import (
	"math"
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// A Record is what a home has charged for a key of a long quota, such as 1,000 a day.
// Records survive restarts and changes of the home: the caller stores them and sends
// them to all nodes. Of two records with the same Key, Home and Incarnation only the one
// with the higher Charged is needed.
type Record struct {
	Key         Key
	Limit       uint64 // hash of the limit's name
	Home        NodeID
	Incarnation uint32
	Monthly     bool      // the limit is a monthly quota, so the record is a hint or a reset, unless the limit is Local
	Charged     int64     // tokens, by this home in this incarnation, in total
	Taken       int64     // tokens missing from the burst at the time At
	At          time.Time // the home's wall clock, in seconds; used only to compute what refilled since
}

// sameHome reports whether r and o are of the same key, home and incarnation.
func (r *Record) sameHome(o *Record) bool {
	return r.Key == o.Key && r.Home == o.Home && r.Incarnation == o.Incarnation
}

func (r *Record) process() peers.Process {
	return peers.Process{ID: peers.ID(r.Home), Incarnation: r.Incarnation}
}

// RecordID is what records of l have as their Limit.
func (l *Limit) RecordID() uint64 { return uint64(l.id()) }

// Used returns which part of the burst of l is still missing at wallTime, 0..1. A record that is
// at 0 has ended.
func (r *Record) Used(wallTime time.Time, l *Limit) float64 {
	return min(r.taken(wallTime, l)/l.Burst, 1)
}

// taken is how many tokens are still missing from the burst at wallTime.
func (r *Record) taken(wallTime time.Time, l *Limit) float64 {
	return max(0, float64(r.Taken)-l.Rate*max(0, wallTime.Sub(r.At).Seconds()))
}

// wallClock relates the engine's time to the wall clock, as of the last call that told
// both.
type wallClock struct {
	now      time.Duration
	wallTime time.Time
}

func (c wallClock) at(now time.Duration) time.Time { return c.wallTime.Add(now - c.now) }

// records has the records of all homes that still matter, by key.
type records map[Key][]Record

// merge keeps r if it is newer than old, the record of the same home.
func (all records) merge(r Record) (old Record, added bool) {
	rs := all[r.Key]
	for i := range rs {
		if rs[i].sameHome(&r) {
			old = rs[i]
			if r.Charged <= old.Charged {
				return old, false
			}
			rs[i] = r
			return old, true
		}
	}
	all[r.Key] = append(rs, r)
	return old, true
}

// taken is how many tokens are missing from k's burst, by the record with the most.
func (all records) taken(k Key, wallTime time.Time, l *Limit) (most float64) {
	for i := range all[k] {
		most = max(most, all[k][i].taken(wallTime, l))
	}
	return most
}

// NewRecords appends to dst the records of long quotas that this node has charged, as their home, since it last returned
// them. wallTime is the wall clock's time at now. It divides the keys into equal parts, and covers only the part of this
// turn. Calls with consecutive turns, as many as there are parts, cover all keys.
func (e *Engine) NewRecords(now time.Duration, wallTime time.Time, turn, parts uint64, dst []Record) []Record {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	if len(e.homes.unrecorded) == 0 {
		e.homes.unrecorded = make(map[Key]struct{}) // it may have been large
	}
	keys := make(map[Key]struct{})
	steps := 0
	for k := range e.homes.unrecorded {
		e.letOthersIn(&steps)
		if uint64(k)%parts == turn%parts {
			keys[k] = struct{}{}
			delete(e.homes.dueRecords, k)
		}
	}
	return e.appendRecords(now-e.epoch, wallTime, keys, dst)
}

// PendingRecords appends to dst the records that NewRecords would write now, but leaves them for a later call to write.
// It is for a caller that saves all use, although it sends the records in turns.
func (e *Engine) PendingRecords(now time.Duration, wallTime time.Time, dst []Record) []Record {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	steps := 0
	for k := range e.homes.unrecorded {
		e.letOthersIn(&steps)
		if r, ok := e.homes.currentRecord(now-e.epoch, wallTime, k); ok {
			dst = append(dst, r)
		}
	}
	return dst
}

// DueRecords is like NewRecords, but returns only the records of the keys that have used another tenth of their burst.
// Call it soon after Output.RecordsDue, so that a crash or a partition loses little of a count.
func (e *Engine) DueRecords(now time.Duration, wallTime time.Time, dst []Record) []Record {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	keys := e.homes.dueRecords
	e.homes.dueRecords = make(map[Key]struct{})
	return e.appendRecords(now-e.epoch, wallTime, keys, dst)
}

// appendRecords writes the records of keys.
func (e *Engine) appendRecords(now time.Duration, wallTime time.Time, keys map[Key]struct{}, dst []Record) []Record {
	e.homes.wallClock = wallClock{now, wallTime}
	steps := 0
	for k := range keys {
		e.letOthersIn(&steps)
		delete(e.homes.unrecorded, k)
		if r, ok := e.homes.newRecord(now, wallTime, k); ok {
			dst = append(dst, r)
		}
	}
	return dst
}

// noteCharge notes that a pool needs a new record.
func (hs *homes) noteCharge(k Key, pool *tokenPool) {
	pool.hasOwnUse = true
	if pool.limit.Monthly {
		hs.chargedAt[k] = pool.lastReport
		if hs.needsHint(pool.lastReport, k, pool) {
			hs.unrecorded[k] = struct{}{}
			hs.dueRecords[k] = struct{}{}
		}
		return
	}
	hs.unrecorded[k] = struct{}{}
	if float64(pool.charged-hs.ownRecord(k).Charged) >= recordedPart*pool.limit.Burst {
		hs.dueRecords[k] = struct{}{}
	}
}

// ownRecord returns the last record that this process has written for k, or the zero value.
func (hs *homes) ownRecord(k Key) Record {
	for _, r := range hs.records[k] {
		if r.Home == NodeID(hs.self.ID) && r.Incarnation == hs.self.Incarnation {
			return r
		}
	}
	return Record{}
}

// chargedBefore returns where a new pool of k starts to count. A monthly quota continues the count of this process's
// last record, because only a higher count replaces that record.
func (hs *homes) chargedBefore(k Key, l *Limit) int64 {
	if !l.Monthly {
		return 0
	}
	return hs.ownRecord(k).Charged
}

// Records appends to dst all records that still matter, of this node and of others.
func (e *Engine) Records(dst []Record) []Record {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	steps := 0
	for _, rs := range e.homes.records {
		dst = append(dst, rs...)
		e.letOthersIn(&steps)
	}
	return dst
}

// ForgetRecord deletes a record that the caller has no room for.
func (e *Engine) ForgetRecord(r Record) {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	if r.IsReset() {
		delete(e.homes.resets, r.Key)
		return
	}
	rs := slices.DeleteFunc(e.homes.records[r.Key], func(o Record) bool { return o.sameHome(&r) })
	e.homes.records[r.Key] = rs
	if len(rs) == 0 {
		delete(e.homes.records, r.Key)
	}
}

// MergeRecord processes a record that another node sent, or that this node stored before
// it restarted. It reports whether the record was new. What another home charged is
// also charged here, once, except that a monthly quota only goes by the largest record.
// wallTime is the wall clock's time at now; a record from the future
// counts as written now.
func (e *Engine) MergeRecord(now time.Duration, wallTime time.Time, r Record) bool {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	if r.IsReset() {
		return e.mergeReset(now-e.epoch, wallTime, r)
	}
	isNew := e.homes.mergeRecord(now-e.epoch, wallTime, r)
	if isNew {
		e.homes.recordSum(now-e.epoch, r.Key)
		e.heedHint(now-e.epoch, &r)
	}
	return isNew
}

// recordSum has the home write a new record if its pool has counted more than any record shows. After a partition, only
// the pool has the sum of what both sides have used, but the next home would go by the largest record.
func (hs *homes) recordSum(now time.Duration, k Key) {
	pool := hs.tokenPoolAt(now, k)
	if pool == nil || !pool.hasOwnUse || hs.members.homeOf(k) != hs.self {
		return
	}
	recorded := hs.records.taken(k, hs.wallClock.at(now), pool.limit)
	unrecorded := pool.taken(now) - recorded
	if _, ok := hs.unrecorded[k]; !ok && unrecorded >= 1-epsilon {
		pool.charged++ // a record replaces another only if its count is higher
		hs.unrecorded[k] = struct{}{}
	}
}

// newRecord writes the record of k and returns it; false if it is outdated or its pool is gone.
func (hs *homes) newRecord(now time.Duration, wallTime time.Time, k Key) (r Record, ok bool) {
	if r, ok = hs.currentRecord(now, wallTime, k); !ok {
		return r, false
	}
	old, added := hs.records.merge(r)
	if !added {
		return old, old.Charged == r.Charged // giveUp or deletePool has written it
	}
	return r, true
}

// currentRecord returns what the record of k would be now; false if k needs none.
func (hs *homes) currentRecord(now time.Duration, wallTime time.Time, k Key) (r Record, ok bool) {
	pool := hs.tokenPoolAt(now, k)
	if pool == nil || (pool.limit.Monthly && !hs.needsHint(now, k, pool)) {
		return r, false
	}
	mesh := hs.meshState(now, k)
	pool.fillPool(now, pool.budget(&mesh))
	r = Record{
		Key:         k,
		Limit:       uint64(pool.limit.id()),
		Home:        NodeID(hs.self.ID),
		Incarnation: hs.self.Incarnation,
		Charged:     pool.charged,
		Taken:       int64(math.Round(pool.takenToRecord(now))),
		At:          wallTime.Truncate(time.Second),
		Monthly:     pool.limit.Monthly,
	}
	if hs.predatesReset(&r) { // it was written in the second of the reset, or this node's clock is behind
		r.At = hs.resets[k].At.Add(time.Second)
	}
	return r, true
}

// takenToRecord returns the Taken of a pool's next record.
func (pool *tokenPool) takenToRecord(now time.Duration) float64 {
	if pool.limit.Monthly {
		return pool.count(now)
	}
	return pool.taken(now)
}

func (hs *homes) mergeRecord(now time.Duration, wallTime time.Time, r Record) bool {
	hs.wallClock = wallClock{now, wallTime}
	if (r.Home == NodeID(hs.self.ID) && r.Incarnation >= hs.self.Incarnation) || hs.predatesReset(&r) {
		return false
	}
	if r.Monthly {
		return hs.mergeMonthlyRecord(now, wallTime, r)
	}
	l := hs.limits[limitID(r.Limit)]
	if l == nil || !l.durable() {
		return false
	}
	if r.At.After(wallTime) {
		r.At = wallTime
	}
	taken := r.taken(wallTime, l)
	// An empty record counts if it replaces an earlier record, which a refund has then ended.
	if taken == 0 && !slices.ContainsFunc(hs.records[r.Key], func(o Record) bool { return o.sameHome(&r) }) {
		return false
	}
	if sinceJoin := now - hs.members.MetOthersAt; sinceJoin < fetchTime && r.At.Before(wallTime.Add(-sinceJoin)) {
		// The record is from before this node joined, so later records and handovers include it, as restorePool assumes.
		taken = max(0, taken-hs.records.taken(r.Key, wallTime, l))
	}
	old, added := hs.records.merge(r)
	if pool := hs.tokenPoolAt(now, r.Key); added && pool != nil {
		mesh := hs.meshState(now, r.Key)
		pool.fillPool(now, pool.budget(&mesh))
		left := pool.bucket.tokens - min(taken, float64(r.Charged-old.Charged))
		pool.bucket.tokens = max(0, left)
		// After a partition, records arrive before the reserve returns.
		if split := pool.split.value; split != nil && left < 0 {
			split.reserved = max(0, split.reserved+left)
		}
	}
	return added
}

// restorePool sets the new pool of a long quota from the records or the ledger. Such a pool never starts empty because
// of a crash: it would take hours to refill.
func (hs *homes) restorePool(now time.Duration, k Key, pool *tokenPool, mesh *meshState) {
	pool.deadlines.clear()
	pool.bucket = bucket{pool.limit.Burst, now}
	if !hs.wallClock.wallTime.IsZero() {
		pool.bucket.tokens -= hs.knownUse(now, k, pool.limit)
	}
	pool.noteSurplus(now, -pool.bucket.tokens)
	pool.bucket.tokens = max(pool.bucket.tokens, 0)
	pool.updateSums()
	pool.reserveForOthers(mesh)
}

// taken returns how many tokens of a long quota are used, which can be more than the burst.
func (pool *tokenPool) taken(now time.Duration) float64 {
	return pool.capacity() - pool.bucket.tokens + pool.surplus(now) + pool.movingOverdraft(now)
}

// surplus returns how many tokens were used beyond a lowered burst. They count again if the limit is raised.
func (pool *tokenPool) surplus(now time.Duration) float64 {
	excess := pool.excess.get()
	return excess.surplus.at(now)
}

// noteSurplus takes over the surplus of a former home.
func (pool *tokenPool) noteSurplus(now time.Duration, tokens float64) {
	if tokens > pool.surplus(now) {
		pool.excess.edit().surplus = overdraft{tokens: tokens, until: now + pool.limit.refillTime(tokens)}
		pool.excess.edit().hasMovedExcess = true
	}
}

// mostUnused returns how many tokens of a key can be left according to its records and the ledger.
func (hs *homes) mostUnused(now time.Duration, k Key, l *Limit) float64 {
	return l.Burst - hs.knownUse(now, k, l)
}

// pruneRecords checks the records of up to most keys and deletes those that have ended.
// The order of the map varies, so each call checks other keys.
func (hs *homes) pruneRecords(now time.Duration, most int) {
	n := hs.recordSearch.size(most)
	before := len(hs.records)
	defer func() { hs.recordSearch.ended(len(hs.records) < before) }()
	wallTime := hs.wallClock.at(now)
	for k, rs := range hs.records {
		n--
		if n < 0 {
			return
		}
		kept := slices.DeleteFunc(rs, func(r Record) bool {
			if r.Monthly {
				return r.HasExpired(wallTime) || r.isOldHint(wallTime)
			}
			l := hs.limits[limitID(r.Limit)]
			return l == nil || r.taken(wallTime, l) == 0
		})
		if len(kept) == 0 {
			delete(hs.records, k)
		} else {
			hs.records[k] = kept
		}
	}
}

// ErrRecord is returned for bytes that are not a Record.
var ErrRecord = wire.ErrRecord

// Append appends the encoding of r, which UnmarshalBinary reads.
func (r *Record) Append(b []byte) []byte {
	return wire.Record{
		Key:         uint64(r.Key),
		Limit:       r.Limit,
		Home:        uint64(r.Home),
		Incarnation: r.Incarnation,
		Charged:     r.Charged,
		Taken:       r.Taken,
		At:          r.At.Unix(),
		Monthly:     r.Monthly,
	}.Append(b)
}

// UnmarshalBinary decodes what Append wrote. It returns ErrRecord for anything else.
func (r *Record) UnmarshalBinary(data []byte) error {
	got, err := wire.DecodeRecord(data)
	if err != nil {
		return err
	}
	*r = Record{
		Key:         Key(got.Key),
		Limit:       got.Limit,
		Home:        NodeID(got.Home),
		Incarnation: got.Incarnation,
		Charged:     got.Charged,
		Taken:       got.Taken,
		At:          time.Unix(got.At, 0),
		Monthly:     got.Monthly,
	}
	return nil
}
