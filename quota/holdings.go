package quota

import (
	"math"
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/internal/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// tellSuccessors sends the number of slots that this node uses to the nodes that would become the next homes of the
// key. They hold the slots back if they take over while this node is silent too. Short requests are left out, which
// keeps the traffic low. When the key has moved, any count is sent, because the former home keeps
// the last count that it has seen. en is locked.
func (e *Engine) tellSuccessors(now time.Duration, en *entry, members *membership) {
	s := en.slots
	if s == nil {
		return
	}
	hasMoved := en.homeNode != nil && en.homeNode != members.homeOf(en.key) && s.toldAt <= members.LastChangeAt
	if !hasMoved && !s.hasNewsForSuccessors(now, members) {
		return
	}
	for _, to := range members.successors(en.key, maxSuccessors) {
		if to != e.self {
			e.outbox.queueHandovers([]pendingHandover{en.slotHandover(now, to, s.used)})
		}
	}
	s.toldCount = s.used
	s.toldAt = now
}

// hasNewsForSuccessors reports whether tellSuccessors has something to send. A node that has left repeats its count
// often, because the other nodes take its silence for the end of its process: see peers.Set.HasEnded.
func (s *slotLease) hasNewsForSuccessors(now time.Duration, members *membership) bool {
	switch {
	case s.used == 0:
		return s.toldCount > 0
	case s.used == s.toldCount && s.toldAt > members.LastChangeAt && !members.Retired:
		return now-s.toldAt >= successorRefresh
	default:
		return now-s.toldAt >= slowReportGap
	}
}

// slotHandover returns the message that tells another node how many slots this node holds.
func (e *entry) slotHandover(now time.Duration, to *peers.Peer, slots int64) pendingHandover {
	return pendingHandover{to.ID, wire.Handover{Key: uint64(e.key), Limit: uint64(e.limit.id()), Seq: sequenceAt(now), Missing: float64(slots)}}
}

// holdings returns the messages that tell the new home of a key which other nodes use its slots. Those nodes report to
// the new home too, but only if they can reach it. A new home that has just started does not even know the
// unreachable nodes. A node that has ended is left out, because the new home might never learn of that.
func (hs *homes) holdings(now time.Duration, k Key, pool *keyPool, to *peers.Peer) (all []pendingHandover) {
	mesh := hs.meshState(now, k)
	mesh.standIn = false // the new home is to judge how long slots are kept
	pool.expireLeases(now, &mesh)
	for i := range pool.holders {
		holder := &pool.holders[i]
		p := hs.peers.Get(holder.node)
		if holder.charged == 0 || !holder.leased && !holder.silent || p == hs.self || p == to || p != nil && p.Refuses() {
			continue
		}
		all = append(all, pendingHandover{to.ID, wire.Handover{
			Key: uint64(k), Limit: uint64(pool.limit.id()), Seq: holder.seq, Missing: float64(holder.charged),
			Holder: wire.Header{Node: uint64(holder.node), Incarnation: holder.incarnation}, Age: now - holder.reportedAt,
			HasLeft: p != nil && p.State == peers.Left || p == nil && pool.hasLeft(holder.node),
		}})
	}
	return all
}

// relaySlots tells the home of a key how many slots a node uses that has left. A home that has joined later does not
// know that node, and the node may still report to the former home.
func (e *Engine) relaySlots(from *peers.Peer, m wire.Handover) {
	if from.State != peers.Left {
		return
	}
	l := e.homes.limits[limitID(m.Limit)]
	if home := e.homes.members.homeOf(Key(m.Key)); l != nil && l.Slots > 0 && home != e.self {
		m.Holder = wire.Header{Node: uint64(from.ID), Incarnation: from.Incarnation}
		m.HasLeft = true
		e.outbox.queueHandovers([]pendingHandover{{home.ID, m}})
	}
}

// keepsSlotsOfStranger reports whether a holder that this node only knows from holdings keeps its slots. A holder that
// has left keeps them while its reports are relayed.
func (pool *keyPool) keepsSlotsOfStranger(now time.Duration, holder *leaseholder, mesh *meshState) bool {
	if pool.hasLeft(holder.node) {
		return now <= holder.reportedAt+leaseTTL
	}
	keptFor := mesh.peers.ForgetAfter()
	if mesh.liveFraction >= 0.5 { // gossip has marked the holder as failed within maxSilence
		keptFor = min(keptFor, maxSilence+mesh.peers.ReclaimAfter())
	}
	return pool.recovery().hasStrangers && now <= holder.reportedAt+keptFor
}

func (pool *keyPool) hasLeft(node peers.ID) bool {
	return slices.Contains(pool.recovery().leftHolders, node)
}

// holdingsForNextHome returns the holdings for the node that will replace a suspect home. If that node has just
// started, it knows of no slots, and may already take the home for failed.
func (hs *homes) holdingsForNextHome(now time.Duration, k Key, pool *keyPool) []pendingHandover {
	next := hs.members.highestRanked(k, func(p *peers.Peer) bool { return p.State == peers.Alive })
	if next == nil || next == hs.self {
		return nil
	}
	return hs.holdings(now, k, pool, next)
}

// becomeSuccessor reduces the pool of a key that has moved to what a successor knows, which is the slots that other
// nodes use. The key may return before these nodes have sent their counts to this node again.
func (hs *homes) becomeSuccessor(k Key, pool *keyPool) {
	for i := range pool.holders {
		if holder := &pool.holders[i]; holder.leased {
			holder.leased = false
			p := hs.peers.Get(holder.node)
			holder.silent = holder.charged > 0 && p != nil && p != hs.self
			holder.rate = float64(holder.charged)
		}
	}
	pool.holders = slices.DeleteFunc(pool.holders, func(holder leaseholder) bool { return !holder.silent })
	pool.takenOver = false
	pool.updateSums()
	if len(pool.holders) == 0 {
		delete(hs.byKey, k)
	}
}

// noteSlotsOf holds back the slots that another node has told this node of, as for a silent holder. They are the
// sender's own slots, unless m names a holder.
func (pool *keyPool) noteSlotsOf(now time.Duration, from *peers.Peer, m *wire.Handover) {
	owner := wire.Header{Node: uint64(from.ID), Incarnation: from.Incarnation}
	if m.Holder.Node != 0 {
		owner = m.Holder
	}
	if m.HasLeft && !pool.hasLeft(peers.ID(owner.Node)) {
		rec := pool.startRecovery()
		rec.leftHolders = append(rec.leftHolders, peers.ID(owner.Node))
	}
	holder, _ := pool.findHolder(peers.ID(owner.Node))
	if holder.incarnation > owner.Incarnation || holder.incarnation == owner.Incarnation && (holder.leased || m.Seq <= holder.seq) {
		return
	}
	used := math.Floor(m.Missing)
	*holder = leaseholder{
		node: holder.node, incarnation: owner.Incarnation, silent: used > 0, seq: m.Seq, charged: int64(used), rate: used, reportedAt: now - m.Age,
	}
	if used == 0 { // the node may have an unused lease, so a learning pool must not take this for its report
		holder.reportedAt -= leaseTTL
	}
	pool.updateSums()
}
