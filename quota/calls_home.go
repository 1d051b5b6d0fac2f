package quota

import (
	"time"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// receiveCall answers the call of another node.
func (e *Engine) receiveCall(now time.Duration, from *peers.Peer, call *wire.Call) {
	seen := from.RecentCall(call.ID)
	if seen.ID == call.ID {
		if seen.Answer.ID == call.ID && e.outbox.hasRoomForCall(now) {
			e.outbox.queueAnswer(from.ID, seen.Answer)
		}
		return
	}
	seen.ID = call.ID
	seen.Answer = wire.Answer{}
	if !e.outbox.hasRoomForCall(now) { // many nodes together can send more calls than one node can answer
		e.sendAnswer(from, wire.Answer{Key: call.Key, ID: call.ID, Declined: true, Busy: true})
		return
	}
	if e.mustHold(now, call) {
		e.heldCalls = append(e.heldCalls, heldCall{from, *call, now})
		e.outbox.queueAnswer(from.ID, moveNotice(call.Key, 0))
		e.pingEvery(now, from, minCallGap)
		return
	}
	answer := e.serveCall(now, call)
	if isMoveNotice(&answer) { // this node may be the home when the call is repeated
		seen.ID = 0
	}
	e.sendAnswer(from, answer)
}

// sendAnswer queues an answer, and keeps it in case the call is repeated.
func (e *Engine) sendAnswer(to *peers.Peer, answer wire.Answer) {
	to.RecentCall(answer.ID).Answer = answer
	e.outbox.queueAnswer(to.ID, answer)
}

// serveCall decides on a call as the home of its key. It declines the call if this node is not the
// home, does not know the limit yet, or has no room for the key. It also declines a call that has to wait for a move.
func (e *Engine) serveCall(now time.Duration, call *wire.Call) wire.Answer {
	hs := &e.homes
	key := Key(call.Key)
	pool, mesh := hs.poolOfCall(now, call)
	if hs.awaitsCount(now, key, limitID(call.Limit), true) {
		return moveNotice(call.Key, call.ID)
	}
	if pool == nil {
		return wire.Answer{Key: call.Key, ID: call.ID, Declined: true}
	}
	charged := pool.charged
	wasOverdrawn := pool.overdrawn(now) > 0
	answer := pool.applyCall(now, call, &mesh)
	hs.watchIfBusy(now, pool)
	if pool.charged != charged && pool.limit.durable() {
		hs.noteCharge(key, pool)
	}
	if !wasOverdrawn && pool.overdrawn(now) > 0 {
		for i := range pool.holders {
			if pool.holders[i].leased {
				e.recall(now, pool.holders[i].node, key) // the answer to its report ends its lease
			}
		}
	}
	answer.Key = call.Key
	answer.ID = call.ID
	return answer
}

// poolOfCall returns the pool that decides on a call, or nil if this node has to decline the call.
func (hs *homes) poolOfCall(now time.Duration, call *wire.Call) (*tokenPool, meshState) {
	key := Key(call.Key)
	l := hs.limits[limitID(call.Limit)]
	mesh := hs.meshState(now, key)
	if l == nil || mesh.standIn {
		return nil, mesh
	}
	if l.Local || l.kind() == concurrencyLimit {
		return nil, mesh
	}
	pool := hs.poolOf(now, key, l, 0, &mesh)
	return pool, mesh
}

// applyCall decides on a call and charges the pool.
func (pool *tokenPool) applyCall(now time.Duration, call *wire.Call, mesh *meshState) wire.Answer {
	if pool.isNewPeriod(now, mesh) {
		pool.expireLeases(now, mesh)
	}
	pool.lastReport = now
	pool.fillPool(now, pool.budget(mesh))
	pool.divideBurst(mesh)
	pool.raiseTo(now, mesh.counted)
	pool.adoptOverdraft(now)
	o := pool.excess.get().overdraft
	overdrawn := o.at(now)
	answer, taken := answerCall(now, pool.limit, &pool.bucket, pool.capacity(), &o, call)
	if pool.excess.isSet() || o.matters(now) {
		pool.excess.edit().overdraft = o
	}
	if pool.limit.Reserves {
		pool.excess.edit().open.apply(now, call, &answer, pool.bucket.tokens-o.at(now))
	}
	pool.charged += int64(max(0, taken))
	hasUncountedChange := taken < 0 || (taken == 0 && o.at(now) != overdrawn)
	if hasUncountedChange && pool.limit.durable() {
		pool.charged++ // the change needs a new record, and a record replaces another only if its count is higher
	}
	return answer
}

// overdrawn returns what rejected calls have cost beyond the tokens of the pool.
func (pool *tokenPool) overdrawn(now time.Duration) float64 {
	if !pool.excess.isSet() {
		return 0
	}
	return pool.excess.value.overdraft.at(now)
}

// movingOverdraft returns the part of the overdraft that a new home takes over. That is at most one burst, because
// a pool does not refill more before the overdraft is forgiven.
func (pool *tokenPool) movingOverdraft(now time.Duration) float64 {
	return min(pool.overdrawn(now), pool.limit.Burst)
}

// adoptOverdraft turns what a former home had recorded beyond the burst into an overdraft. A record does not tell an
// overdraft from the use beyond a lowered burst, but only a key that gets calls can have an overdraft.
func (pool *tokenPool) adoptOverdraft(now time.Duration) {
	excess := pool.excess.value
	l := pool.limit
	if excess == nil || !excess.hasMovedExcess {
		return
	}
	excess.hasMovedExcess = false
	moved := min(excess.surplus.at(now), l.Burst)
	excess.surplus.tokens -= moved
	if moved > excess.overdraft.at(now) {
		excess.overdraft.tokens = moved
		excess.overdraft.until = now + l.refillTime(l.Burst)
	}
}

// isOverdrawn reports whether rejected calls have used up the pool, so that nothing may be leased.
func (pool *tokenPool) isOverdrawn(now time.Duration) bool {
	overdrawn := pool.overdrawn(now)
	return overdrawn > 0 && pool.bucket.tokens-overdrawn < 1
}

// payOverdraft takes the overdraft out of a pool that has refilled enough to cover it.
func (pool *tokenPool) payOverdraft(now time.Duration) {
	if pool.overdrawn(now) > 0 {
		paid := pool.excess.value.overdraft.pay(now)
		pool.bucket.tokens -= paid
		pool.charged += int64(paid)
	}
}
