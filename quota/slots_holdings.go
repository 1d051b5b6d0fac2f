package quota

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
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
			e.outbox.queueHandovers(en.slotCount(now, s.used).to(to.ID))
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

// slotCount returns the message that tells another node how many slots this node holds.
func (e *entry) slotCount(now time.Duration, slots int64) slotCount {
	return slotCount{key: e.key, limit: e.limit, seq: sequenceAt(now), slots: slots}
}

// handOverSlots is handOver for one key of a concurrency limit, whose home is the node to. A successor passes on what
// it was told too, because the former home may be unreachable.
func (hs *homes) handOverSlots(
	now time.Duration,
	k Key,
	pool slotPool,
	to *peers.Peer,
	m *move,
) (all []pendingHandover) {
	if to.State == peers.Suspect && m.sent < maxHandovers {
		all = hs.holdingsForNextHome(now, k, pool)
	}
	if m.stayedAt(to, k) {
		return all
	}
	if m.sent+len(all) < maxHandovers {
		all = append(all, hs.holdings(now, k, pool, to)...)
	}
	hs.becomeSuccessor(k, pool)
	return all
}

// ownSlotCounts returns the messages that tell the new homes which slots this node holds of the keys that it gives up
// as it retires.
func (e *Engine) ownSlotCounts(now time.Duration) (all []pendingHandover) {
	for i := range e.table.shards {
		for _, en := range e.table.shards[i].entries() {
			en.mu.Lock()
			s := en.slots
			holdsSlots := s != nil && (en.isLeased || s.used > 0)
			if holdsSlots && en.homeNode == e.self {
				count := en.slotCount(now, max(s.used, s.leased))
				all = append(all, count.to(e.homes.members.homeOf(en.key).ID))
			}
			en.mu.Unlock()
		}
	}
	return all
}

// holdings returns the messages that tell the new home of a key which other nodes use its slots. Those nodes report to
// the new home too, but only if they can reach it. A new home that has just started does not even know the
// unreachable nodes. A node that has ended is left out, because the new home might never learn of that.
func (hs *homes) holdings(now time.Duration, k Key, pool slotPool, to *peers.Peer) (all []pendingHandover) {
	mesh := hs.meshState(now, k)
	mesh.standIn = false // the new home is to judge how long slots are kept
	pool.expireLeases(now, &mesh)
	for i := range pool.holders {
		holder := &pool.holders[i]
		p := hs.peers.Get(holder.node)
		holdsSlots := holder.charged != 0 && (holder.leased || holder.silent)
		if !holdsSlots || p == hs.self || p == to {
			continue
		}
		if p != nil && p.Refuses() {
			continue
		}
		all = append(all, slotHolding{
			slotCount: slotCount{key: k, limit: pool.limit, seq: holder.seq, slots: holder.charged},
			holder:    holder.process(),
			age:       now - holder.reportedAt,
			hasLeft:   (p != nil && p.State == peers.Left) || (p == nil && pool.hasLeft(holder.node)),
		}.to(to.ID))
	}
	return all
}

// relaySlots tells the home of a key how many slots a node uses that has left. A home that has joined later does not
// know that node, and the node may still report to the former home.
func (e *Engine) relaySlots(from *peers.Peer, m slotCount) {
	if from.State != peers.Left {
		return
	}
	if home := e.homes.members.homeOf(m.key); home != e.self {
		e.outbox.queueHandovers(slotHolding{slotCount: m, holder: from.Process, hasLeft: true}.to(home.ID))
	}
}

// relayReport is relaySlots for the count in a report, if that is about a concurrency limit.
func (e *Engine) relayReport(from *peers.Peer, r *wire.Report) {
	if l := e.homes.limits[limitID(r.Limit)]; l != nil && l.kind() == concurrencyLimit {
		e.relaySlots(from, slotCount{key: Key(r.Key), limit: l, seq: r.Seq, slots: r.Count})
	}
}

// keepsSlotsOfStranger reports whether a holder that this node only knows from holdings keeps its slots. A holder that
// has left keeps them while its reports are relayed.
func (pool slotPool) keepsSlotsOfStranger(now time.Duration, holder *leaseholder, mesh *meshState) bool {
	if pool.hasLeft(holder.node) {
		return now <= holder.reportedAt+leaseTTL
	}
	keptFor := mesh.peers.ForgetAfter()
	if mesh.liveFraction >= 0.5 { // gossip has marked the holder as failed within maxSilence
		keptFor = min(keptFor, maxSilence+mesh.peers.ReclaimAfter())
	}
	return pool.recovery().hasStrangers && now <= holder.reportedAt+keptFor
}

func (pool slotPool) hasLeft(node peers.ID) bool {
	return slices.Contains(pool.recovery().leftHolders, node)
}

// holdingsForNextHome returns the holdings for the node that will replace a suspect home. If that node has just
// started, it knows of no slots, and may already take the home for failed.
func (hs *homes) holdingsForNextHome(now time.Duration, k Key, pool slotPool) []pendingHandover {
	next := hs.members.highestRanked(k, func(p *peers.Peer) bool { return p.State == peers.Alive })
	if next == nil || next == hs.self {
		return nil
	}
	return hs.holdings(now, k, pool, next)
}

// becomeSuccessor reduces the pool of a key that has moved to what a successor knows, which is the slots that other
// nodes use. The key may return before these nodes have sent their counts to this node again.
func (hs *homes) becomeSuccessor(k Key, pool slotPool) {
	for i := range pool.holders {
		if holder := &pool.holders[i]; holder.leased {
			holder.leased = false
			p := hs.peers.Get(holder.node)
			holder.silent = holder.charged > 0 && p != nil && p != hs.self
			holder.rate = float64(holder.charged)
		}
	}
	pool.holders = slices.DeleteFunc(pool.holders, func(holder leaseholder) bool { return !holder.silent })
	pool.stepBack()
	pool.updateSums()
	if len(pool.holders) == 0 {
		delete(hs.byKey, k)
	}
}

// receiveHolding holds back the slots that another node has told this node of, as for a silent holder.
func (hs *homes) receiveHolding(now time.Duration, m slotHolding) {
	pool, ok := hs.poolForHandover(now, m.key, m.limit).slots()
	if !ok {
		return
	}
	owner := m.holder
	if hs.peers.Get(owner.ID) == nil {
		pool.startRecovery().hasStrangers = true
	}
	if m.hasLeft && !pool.hasLeft(owner.ID) {
		rec := pool.startRecovery()
		rec.leftHolders = append(rec.leftHolders, owner.ID)
	}
	holder, _ := pool.findHolder(owner.ID)
	isOldProcess := holder.incarnation > owner.Incarnation
	isOldCount := holder.incarnation == owner.Incarnation && (holder.leased || m.seq <= holder.seq)
	if isOldProcess || isOldCount {
		return
	}
	*holder = leaseholder{
		node:        owner.ID,
		incarnation: owner.Incarnation,
		silent:      m.slots > 0,
		seq:         m.seq,
		charged:     m.slots,
		rate:        float64(m.slots),
		reportedAt:  now - m.age,
	}
	if m.slots == 0 { // the node may have an unused lease, so a learning pool must not take this for its report
		holder.reportedAt -= leaseTTL
	}
	pool.updateSums()
}
