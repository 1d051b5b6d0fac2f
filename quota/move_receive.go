package quota

import (
	"math"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
)

// A tokenHandover is a rateCount or a quotaCount.
type tokenHandover interface {
	common() usage
	// receive applies the handover at the key's home.
	receive(now time.Duration, hs *homes, from *peers.Peer)
	// forward returns the messages that pass it on to that home, as a handover of this node.
	forward(now time.Duration, hs *homes, from, home *peers.Peer) []pendingHandover
}

func (m usage) common() usage { return m }

// handoverID identifies a handover and its repetitions.
type handoverID struct {
	key       Key
	from      peers.ID
	seq       int64
	missing   float32 // the handovers of a long quota can have the same seq
	isPartial bool
}

func idOfHandover(from *peers.Peer, m usage) handoverID {
	return handoverID{m.key, from.ID, m.seq, float32(m.missing), m.isPartial}
}

// recentHandovers remembers the handovers of rate limits for as long as they may be repeated. A pool can't do that,
// because it may be created or handed over between two repetitions.
type recentHandovers struct {
	seen  map[handoverID]bool
	until time.Duration
}

// add reports whether a handover has arrived before. If there is no room to remember it, it counts as repeated, so
// that it can't be charged three times.
func (r *recentHandovers) add(now time.Duration, from *peers.Peer, m usage) (isRepeated bool) {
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

// isMisdirected reports whether a handover has to be passed on to the key's home. That happens when
// several nodes join or leave together, and the sender does not know of all these changes. If the sender itself seems
// to be the home, its farewell is about to arrive, so only a node that leaves sends the handover back.
func (hs *homes) isMisdirected(from *peers.Peer, m usage) bool {
	if m.missing == 0 && !m.isPartial {
		return false
	}
	home := hs.members.homeOf(m.key)
	if home == from && !hs.members.Retired {
		return false
	}
	return home != hs.self && home.State == peers.Alive
}

// passOn sends misdirected handovers to the homes of their keys. It leaves out those that it has passed on or charged
// before. It runs at the end of a datagram, whose farewell may have changed the homes.
func (e *Engine) passOn(now time.Duration, from *peers.Peer, misdirected []tokenHandover) {
	hs := &e.homes
	var batch handoverBatch
	for _, m := range misdirected {
		u := m.common()
		if !hs.isMisdirected(from, u) {
			m.receive(now, hs, from)
		} else if isRepeated := hs.received.add(now, from, u); !isRepeated {
			batch.all = append(batch.all, m.forward(now, hs, from, hs.members.homeOf(u.key))...)
		}
	}
	e.sendBatch(now, batch)
}

// isPremature reports whether a handover adds nothing to a rate limit's count, while the count itself is on its way
// back from a node that has left. Such a handover must not end the learning.
func (e *Engine) isPremature(now time.Duration, from *peers.Peer, m usage) bool {
	sent := e.handedOver[m.key]
	if len(sent) == 0 {
		return false
	}
	to := e.peers.Get(sent[0].to)
	isReturning := to != nil && to.State == peers.Left && now < to.LeftAt()+transitTime
	return isReturning && (m.missing == 0 || e.homes.received.seen[idOfHandover(from, m)])
}

func (m rateCount) receive(now time.Duration, hs *homes, from *peers.Peer) {
	if pool := hs.poolForHandover(now, m.key, m.limit); pool != nil {
		hs.chargeHandover(now, pool, from, m)
	}
}

func (m rateCount) forward(now time.Duration, hs *homes, _, home *peers.Peer) []pendingHandover {
	m.seq = hs.nextHandoverSeq(now)
	return []pendingHandover{m.to(home.ID)}
}

// poolForHandover returns the pool of a key, which starts full if it is new. It returns nil if there is no room, or if
// the limit has no home.
func (hs *homes) poolForHandover(now time.Duration, k Key, l *Limit) *tokenPool {
	if l.Local {
		return nil
	}
	if hs.byKey[k] == nil && hs.makeRoom(now) {
		hs.byKey[k] = fullTokenPool(now, l)
	}
	return hs.tokenPoolAt(now, k)
}

// chargeHandover charges what a former home reports as missing. The pool can go below
// zero, as this node may have granted tokens already.
func (hs *homes) chargeHandover(now time.Duration, pool *tokenPool, from *peers.Peer, m rateCount) {
	if !m.isPartial {
		pool.startServing()
	}
	if hs.received.add(now, from, m.usage) {
		return
	}
	pool.noteMove(now)
	mesh := hs.meshState(now, m.key)
	if !mesh.noRecentFailure || mesh.liveFraction < 1 { // the key may move again as further nodes return
		pool.followsFailure = true
	}
	budget := pool.budget(&mesh)
	pool.fillPool(now, budget)
	pool.divideBurst(&mesh) // in a partition, the tokens are missing from this side's part
	missing := min(m.missing, pool.limit.Burst+pool.maxDebt(budget, &mesh))
	pool.bucket.tokens = max(pool.bucket.tokens-missing, -pool.maxDebt(budget, &mesh))
	pool.charged += int64(math.Ceil(missing))
}

// receive merges the handover as a record of its sender. The same usage is then not charged again when the record
// itself arrives by gossip.
func (m quotaCount) receive(now time.Duration, hs *homes, from *peers.Peer) {
	if m.limit.Local {
		return
	}
	isRepeated := hs.received.add(now, from, m.usage)
	hs.mergeFormerRecord(now, m.asRecordOf(from))
	taken := math.Round(m.missing)
	pool := hs.tokenPoolAt(now, m.key)
	if home := hs.members.homeOf(m.key); home == hs.self || home == from { // the sender's farewell follows
		mesh := hs.meshState(now, m.key)
		mesh.standIn = false
		pool = hs.poolOf(now, m.key, m.limit, 0, &mesh)
	}
	if pool == nil {
		return
	}
	if !isRepeated || pool.phase == learning { // a repetition would undo the refunds since the first handover
		hs.adoptCount(now, pool, m)
		pool.hasOwnUse = true
		pool.mayBeOvercharged = m.limit.Monthly
		pool.bucket.tokens = min(pool.bucket.tokens, max(0, pool.capacity()-taken))
		pool.noteSurplus(now, taken-pool.limit.Burst)
		pool.noteMove(now)
	}
	if !m.isPartial {
		pool.startServing()
	}
	hs.recordSum(now, m.key)
}

func (m quotaCount) forward(now time.Duration, hs *homes, from, home *peers.Peer) []pendingHandover {
	hs.mergeFormerRecord(now, m.asRecordOf(from))
	m.seq = 0
	if pool := hs.tokenPoolAt(now, m.key); pool != nil {
		m.seq = pool.charged
	}
	return append(hs.inheritedRecords(now, m.key, home), m.to(home.ID))
}

func (m quotaCount) asRecordOf(sender *peers.Peer) formerRecord {
	return formerRecord{
		key:     m.key,
		limit:   m.limit.id(),
		home:    sender.Process,
		charged: m.seq,
		taken:   int64(math.Round(m.missing)),
	}
}

// mergeFormerRecord merges a record that has arrived in a datagram, and so counts as written now.
func (hs *homes) mergeFormerRecord(now time.Duration, m formerRecord) {
	wallTime := hs.wallClock.at(now)
	if l := hs.limits[m.limit]; l != nil && l.Monthly {
		return // the handover itself raises the pool
	}
	hs.mergeRecord(now, wallTime, Record{
		Key:         m.key,
		Limit:       uint64(m.limit),
		Home:        NodeID(m.home.ID),
		Incarnation: m.home.Incarnation,
		Charged:     m.charged,
		Taken:       m.taken,
		At:          wallTime,
	})
}
