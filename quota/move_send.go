package quota

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
)

// handoverBatch has handovers that are sent again at a time. The new home drops the
// first ones if it does not know yet that this node is a member.
type handoverBatch struct {
	at        time.Duration
	all       []pendingHandover
	farewells []peers.ID
}

// A move checks all keys of a home for a new one after the membership has changed. There may be
// 200,000, so each Poll checks some of them.
type move struct {
	// from lists earlier memberships. This node hands over the keys whose home it was in one of them.
	from []*membership
	// keys are the keys that remain to be checked.
	keys []Key
	// sent counts the handovers that were sent.
	sent int
}

// keysPerPoll is how many keys a call of Poll checks for a new home, in less than a millisecond.
const keysPerPoll = 2000

// beginMove begins a move from the last membership. Keys that an earlier one has left are included.
func (e *Engine) beginMove(last *membership) {
	e.move.from = append(e.move.from, last)
	e.move.keys = slices.AppendSeq(make([]Key, 0, len(e.homes.byKey)), maps.Keys(e.homes.byKey))
	e.move.sent = 0
}

// continueMove queues a handover for the next keys whose home this node was and is no longer.
func (e *Engine) continueMove(now time.Duration) {
	m := &e.move
	n := min(keysPerPoll, len(m.keys))
	all := e.homes.handOver(now, m.keys[:n], m)
	e.sendBatch(now, handoverBatch{all: all})
	m.keys = m.keys[n:]
	if len(m.keys) == 0 {
		*m = move{}
	}
}

// sendBatch queues a batch, and plans its repetitions.
func (e *Engine) sendBatch(now time.Duration, batch handoverBatch) {
	if len(batch.all) == 0 && len(batch.farewells) == 0 {
		return
	}
	if e.handedOver == nil {
		e.handedOver = make(map[Key][]pendingHandover)
	}
	for _, handover := range batch.all {
		k := Key(handover.Key)
		others := slices.DeleteFunc(e.handedOver[k], handover.replaces)
		e.handedOver[k] = append(others, handover)
	}
	e.outbox.queueHandovers(batch.all...)
	e.outbox.queueFarewells(batch.farewells)
	for _, after := range []time.Duration{handoverRetry, handoverLastRetry} {
		batch.at = now + after
		e.handoverRetries = append(e.handoverRetries, batch)
	}
	slices.SortStableFunc(e.handoverRetries, func(a, b handoverBatch) int { return int(a.at - b.at) })
}

// handOver returns the handovers of those keys whose home is another node now. A key that is not handed
// over starts with a full burst.
func (hs *homes) handOver(now time.Duration, keys []Key, m *move) (all []pendingHandover) {
	for _, k := range keys {
		to := hs.members.homeOf(k)
		pool := hs.poolAt(now, k)
		switch tokens, hasTokens := pool.(*tokenPool); {
		case pool == nil:
		case to == hs.self:
			if hs.members.WasAlone && !pool.base().isMoving(now) { // the mesh may know more of the key
				pool.base().deactivate()
			}
		case hasTokens:
			more := hs.handOverTokens(now, k, tokens, to, m)
			m.sent += len(more)
			all = append(all, more...)
		default: // the new home asks the nodes which slots they use
			hs.forgetPool(k)
		}
	}
	return all
}

// handOverTokens is handOver for one key of a rate limit or a long quota, whose home is the node to.
func (hs *homes) handOverTokens(
	now time.Duration,
	k Key,
	pool *tokenPool,
	to *peers.Peer,
	m *move,
) (all []pendingHandover) {
	maySkip := now-pool.lastReport > forgetIdleKey || m.sent >= maxHandovers/8
	switch {
	case m.stayedAt(to, k):
	case !m.wasHome(hs.self, k) && !pool.isMoving(now):
	case pool.limit.durable() && !hs.self.HasRetired() && maySkip && hs.refunded(now, k, pool) == 0:
		// There are many such keys, so only some that are in use are sent. The new home asks for the others.
		pool.hasOwnUse = false
	case m.sent < maxHandovers:
		all = hs.inheritedRecords(now, k, to)
		handover := hs.giveUp(now, k, pool)
		if math.Round(handover.missing) >= 1 || handover.isPartial || len(hs.records[k]) > 0 {
			all = append(all, handover.to(to.ID))
		}
	}
	return all
}

// isMoving reports whether the count of a rate limit has just been handed over. It then follows the key to any further
// home, even if this node has never been the home.
func (pool *basePool) isMoving(now time.Duration) bool {
	return now < pool.deadlines.get().handoversUntil
}

func (pool *basePool) noteMove(now time.Duration) {
	pool.deadlines.edit().handoversUntil = now + moveTime
}

// inheritedRecords returns the recent records of the earlier homes of a long quota. This node's handover includes their
// usage, so the new home must have them first. It would otherwise charge them again when they arrive by gossip.
func (hs *homes) inheritedRecords(now time.Duration, k Key, to *peers.Peer) (all []pendingHandover) {
	for _, r := range hs.records[k] {
		if r.Home != NodeID(hs.self.ID) && hs.wallClock.at(now).Sub(r.At) < settleTime {
			m := formerRecord{key: k, limit: limitID(r.Limit), home: r.process(), charged: r.Charged, taken: r.Taken}
			all = append(all, m.to(to.ID))
		}
	}
	return all
}

// giveUp returns the handover of a rate limit's pool, and deletes the pool. The pool of a long quota stays:
// see markHandedOver.
func (hs *homes) giveUp(now time.Duration, k Key, pool *tokenPool) usage {
	mesh := hs.meshState(now, k)
	mesh.standIn = false // it was the home until now, and the pool was filled accordingly
	pool.fillPool(now, pool.budget(&mesh))
	handover := usage{key: k, limit: pool.limit, isPartial: pool.phase != serving}
	if pool.limit.durable() {
		if hs.self.HasRetired() { // the new home may exit before it has passed the count on
			pool.noteMove(now)
		}
		hs.chargeLeases(k, pool)
		// A later record would include the new home's use.
		if _, ok := hs.unrecorded[k]; ok && !hs.wallClock.wallTime.IsZero() {
			hs.newRecord(now, hs.wallClock.at(now), k)
		}
		handover.refunded = hs.refunded(now, k, pool)
		pool.markHandedOver()
		handover.seq = pool.charged
		handover.missing = pool.takenToRecord(now)
		return handover
	}
	delete(hs.byKey, k)
	if pool.split.get().othersPart == 0 { // a partition may have begun since the last report
		pool.divideBurst(&mesh)
	}
	includesLostCount := pool.handsOverLostCount(hs.members.homeOf(k))
	// Nodes that have just returned enlarge this side's part of the burst, but add no tokens. They may have used their
	// part before they crashed or left.
	if includesLostCount || (mesh.changesInOrder && mesh.fractionRising) {
		mesh.liveFraction = hs.members.LiveFraction
		pool.divideBurst(&mesh)
	}
	handover.seq = hs.nextHandoverSeq(now)
	leased := pool.leasedTokens(now, mesh.changesInOrder)
	// The holders must report to the new home first.
	if mesh.changesInOrder && leased > max(1, pool.limit.mostGuessed(1)) {
		handover.isPartial = true
	}
	handover.missing = pool.capacity() - pool.bucket.tokens - leased
	if !includesLostCount { // a pool that started empty also lacks tokens that no request has used
		handover.missing = min(handover.missing, float64(pool.charged))
	}
	handover.missing += pool.movingOverdraft(now)
	return handover
}

// chargeLeases counts the leased tokens of a long quota as used, so that the handover and the last record include them.
// It takes back the leases whose use the new home charges.
func (hs *homes) chargeLeases(k Key, pool *tokenPool) {
	for i := range pool.holders {
		holder := &pool.holders[i]
		if holder.tokens < 1-epsilon {
			continue
		}
		if pool.limit.chargesAtHandover(holder.tokens) {
			pool.charged += int64(holder.tokens + epsilon)
			hs.unrecorded[k] = struct{}{}
		} else {
			pool.bucket.tokens += holder.tokens
		}
		holder.tokens = 0
	}
}

// nextHandoverSeq returns a new sequence number. The time is not enough, because a node may hand over several parts of
// one count at once.
func (hs *homes) nextHandoverSeq(now time.Duration) int64 {
	hs.handoverSeq = max(hs.handoverSeq+1, sequenceAt(now))
	return hs.handoverSeq
}

// leasedTokens returns the tokens of the leases that the new home does not adopt. It charges what the nodes have used
// of them, so a handover must not charge these tokens too. In an orderly change these are all leases, so that unused
// tokens are not lost. Otherwise they are the leases without a rate.
func (pool *tokenPool) leasedTokens(now time.Duration, orderly bool) (tokens float64) {
	for i := range pool.holders {
		if holder := &pool.holders[i]; orderly || holder.rate == 0 {
			tokens += max(0, holder.outstanding(now))
		}
	}
	return tokens
}

func (m *move) wasHome(self *peers.Peer, k Key) bool {
	return slices.ContainsFunc(m.from, func(last *membership) bool { return last.homeOf(k) == self })
}

// stayedAt reports whether a node has been the home of k throughout the move.
func (m *move) stayedAt(home *peers.Peer, k Key) bool {
	return !slices.ContainsFunc(m.from, func(last *membership) bool { return last.homeOf(k) != home })
}

// resendHandovers queues again what is due. It returns when to call it next, or next if
// that is earlier.
func (e *Engine) resendHandovers(now, next time.Duration) time.Duration {
	for len(e.handoverRetries) > 0 && e.handoverRetries[0].at <= now {
		e.outbox.queueHandovers(e.handoverRetries[0].all...)
		e.outbox.queueFarewells(e.handoverRetries[0].farewells)
		e.handoverRetries = dropFirst(e.handoverRetries, 1)
	}
	if len(e.handoverRetries) == 0 {
		e.handedOver = nil
		return next
	}
	return min(next, e.handoverRetries[0].at)
}
