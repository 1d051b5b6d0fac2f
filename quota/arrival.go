package quota

import (
	"math"
	"time"

	"github.com/meshgw/meshgw/quota/internal/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// handoverID identifies a handover and its repetitions.
type handoverID struct {
	key       Key
	from      peers.ID
	seq       int64
	missing   float32 // the handovers of a long quota can have the same seq
	isPartial bool
}

func idOfHandover(from *peers.Peer, m *wire.Handover) handoverID {
	return handoverID{Key(m.Key), from.ID, m.Seq, float32(m.Missing), m.IsPartial}
}

// recentHandovers remembers the handovers of rate limits for as long as they may be repeated. A pool can't do that,
// because it may be created or handed over between two repetitions.
type recentHandovers struct {
	seen  map[handoverID]bool
	until time.Duration
}

// add reports whether a handover has arrived before. If there is no room to remember it, it counts as repeated, so
// that it can't be charged three times.
func (r *recentHandovers) add(now time.Duration, from *peers.Peer, m *wire.Handover) (isRepeated bool) {
	r.expire(now)
	id := idOfHandover(from, m)
	if r.seen[id] || len(r.seen) >= maxHandoverIDs {
		return true
	}
	if r.seen == nil {
		r.seen = make(map[handoverID]bool)
	}
	r.seen[id] = true
	r.until = now + moveTime
	return false
}

func (r *recentHandovers) expire(now time.Duration) {
	if now >= r.until {
		r.seen = nil
	}
}

// isMisdirected reports whether the handover of a rate limit has to be passed on to the key's home. That happens when
// several nodes join or leave together, and the sender does not know of all these changes. If the sender itself seems
// to be the home, its farewell is about to arrive, so only a node that leaves sends the handover back.
func (hs *homes) isMisdirected(from *peers.Peer, m *wire.Handover) bool {
	l := hs.limits[limitID(m.Limit)]
	if l == nil || l.Slots > 0 || m.Missing == 0 && !m.IsPartial {
		return false
	}
	home := hs.members.homeOf(Key(m.Key))
	return home != hs.self && (home != from || hs.members.Retired) && home.State == peers.Alive
}

// passOn sends misdirected handovers to the homes of their keys, as handovers of this node. It leaves out those that
// it has passed on or charged before. It runs at the end of a datagram, whose farewell may have changed the homes.
func (e *Engine) passOn(now time.Duration, from *peers.Peer, misdirected []wire.Handover) {
	hs := &e.homes
	var batch handoverBatch
	for _, m := range misdirected {
		k := Key(m.Key)
		home := hs.members.homeOf(k)
		switch {
		case !hs.isMisdirected(from, &m):
			hs.receiveHandover(now, from, &m)
		case hs.received.add(now, from, &m):
		case hs.limits[limitID(m.Limit)].durable():
			hs.mergeHandover(now, wire.Header{Node: uint64(from.ID), Incarnation: from.Incarnation}, &m)
			m.Seq = 0
			if pool := hs.byKey[k]; pool != nil {
				m.Seq = pool.charged
			}
			batch.all = append(batch.all, hs.inheritedRecords(now, k, home)...)
			batch.all = append(batch.all, pendingHandover{home.ID, m})
		default:
			m.Seq = hs.nextHandoverSeq(now)
			batch.all = append(batch.all, pendingHandover{home.ID, m})
		}
	}
	e.sendBatch(now, batch)
}

// isPremature reports whether a handover adds nothing to a rate limit's count, while the count itself is on its way
// back from a node that has left. Such a handover must not end the learning.
func (e *Engine) isPremature(now time.Duration, from *peers.Peer, m *wire.Handover) bool {
	k := Key(m.Key)
	l := e.homes.limits[limitID(m.Limit)]
	sent := e.handedOver[k]
	if l == nil || l.Slots > 0 || len(sent) == 0 {
		return false
	}
	to := e.peers.Get(sent[0].to)
	isReturning := to != nil && to.State == peers.Left && now < to.LeftAt()+transitTime
	return isReturning && (m.Missing == 0 || e.homes.received.seen[idOfHandover(from, m)])
}

// receiveHandover processes what a former home knows of a key.
func (hs *homes) receiveHandover(now time.Duration, from *peers.Peer, m *wire.Handover) {
	l := hs.limits[limitID(m.Limit)]
	key := Key(m.Key)
	if l == nil || l.Local {
		return
	}
	if m.Holder.Node != 0 && l.Slots == 0 {
		hs.mergeHandover(now, m.Holder, m) // see inheritedRecords
		return
	}
	if l.durable() {
		hs.receiveRecord(now, from, m)
		return
	}
	pool := hs.byKey[key]
	if pool == nil {
		if !hs.makeRoom(now) {
			return
		}
		pool = fullKeyPool(now, l)
		hs.byKey[key] = pool
	}
	if l.Slots > 0 {
		if holder := peers.ID(m.Holder.Node); holder != 0 && hs.peers.Get(holder) == nil {
			pool.startRecovery().hasStrangers = true
		}
		pool.noteSlotsOf(now, from, m)
		return
	}
	hs.chargeHandover(now, pool, from, m)
	hs.limitAfterOwnCrash(now, pool)
}

// receiveRecord merges the handover of a long quota as a record of its sender. The same usage is then not
// charged again when the record itself arrives by gossip.
func (hs *homes) receiveRecord(now time.Duration, from *peers.Peer, m *wire.Handover) {
	isRepeated := hs.received.add(now, from, m)
	hs.mergeHandover(now, wire.Header{Node: uint64(from.ID), Incarnation: from.Incarnation}, m)
	taken := math.Round(m.Missing)
	k := Key(m.Key)
	pool := hs.byKey[k]
	if home := hs.members.homeOf(k); home == hs.self || home == from { // the sender's farewell follows
		mesh := hs.meshState(now, k)
		mesh.standIn = false
		pool = hs.poolOf(now, k, hs.limits[limitID(m.Limit)], 0, &mesh)
	}
	if pool == nil {
		return
	}
	if !isRepeated || pool.isLearning(now) { // a repetition would undo the refunds since the first handover
		hs.adoptCount(now, pool, m)
		pool.hasOwnUse = true
		pool.bucket.tokens = min(pool.bucket.tokens, max(0, pool.capacity()-taken))
		pool.noteSurplus(now, taken-pool.limit.Burst)
		pool.noteMove(now)
	}
	if !m.IsPartial {
		pool.endLearning()
	}
	hs.recordSum(now, k)
}

func (hs *homes) mergeHandover(now time.Duration, home wire.Header, m *wire.Handover) {
	wallTime := hs.wallClock.at(now)
	hs.mergeRecord(now, wallTime, Record{
		Key: Key(m.Key), Limit: m.Limit, Home: NodeID(home.Node), Incarnation: home.Incarnation,
		Charged: m.Seq, Taken: int64(math.Round(m.Missing)), At: wallTime,
	})
}

// chargeHandover charges what a former home reports as missing. The pool can go below
// zero, as this node may have granted tokens already.
func (hs *homes) chargeHandover(now time.Duration, pool *keyPool, from *peers.Peer, m *wire.Handover) {
	l, key := pool.limit, Key(m.Key)
	if !m.IsPartial {
		pool.endLearning()
	}
	if hs.received.add(now, from, m) {
		return
	}
	pool.noteMove(now)
	mesh := hs.meshState(now, key)
	if !mesh.noRecentFailure || mesh.liveFraction < 1 { // the key may move again as further nodes return
		pool.followsFailure = true
	}
	budget := pool.budget(&mesh)
	pool.fillPool(now, budget)
	pool.divideBurst(&mesh) // in a partition, the tokens are missing from this side's part
	missing := min(m.Missing, l.Burst+pool.maxDebt(budget))
	pool.bucket.tokens = max(pool.bucket.tokens-missing, -pool.maxDebt(budget))
	pool.charged += int64(math.Ceil(missing))
}
