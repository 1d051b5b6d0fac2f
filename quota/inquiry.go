package quota

import (
	"cmp"
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/internal/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// departedHome returns the former home of k if it has just left. Its handover usually arrives with its farewell. It may
// be late if the farewell is missing or says so, or if it has gone to a node that has left too.
func (hs *homes) departedHome(now time.Duration, k Key) (first *peers.Peer, mayBeLate bool) {
	if !hs.members.ChangesInOrder(now) {
		return nil, false
	}
	var formerHomes []*peers.Peer
	for _, id := range hs.members.Departed {
		if p := hs.peers.Get(id); p != nil && p.State == peers.Left && rank(id, k) >= rank(hs.self.ID, k) {
			formerHomes = append(formerHomes, p)
		}
	}
	for _, p := range formerHomes {
		if slices.ContainsFunc(formerHomes, func(later *peers.Peer) bool { return handedOverBefore(p, later) }) {
			continue
		}
		mayBeLate = first != nil || p.HandoversMayBeLate()
		if first == nil || rank(p.ID, k) > rank(first.ID, k) {
			first = p
		}
	}
	return first, mayBeLate
}

// handedOverBefore reports whether p had repeated its handovers for the last time when a later node left. It
// may have exited since, so only the later node is worth asking.
func handedOverBefore(p, later *peers.Peer) bool {
	return p.LeftAt()+handoverLastRetry < later.LeftAt()
}

// updateLearning ends the learning of a concurrency limit's pool once all live nodes have reported. A node that has
// just joined may be about to hear of further nodes, so it waits for introductionTime too.
//
// A suspect node is unlikely to answer. The pool waits for it only for transitTime, so that waiting requests do not
// time out. That does not apply to a node that is known to use slots, because its lease may cover more of them.
// A draining node gets the same short time, because it may have exited.
func (pool *keyPool) updateLearning(now time.Duration, mesh *meshState) {
	waitsForSuspects := now < pool.recovery().learningSince+transitTime
	isAwaited := func(p *peers.Peer) bool {
		holder := pool.holderOf(p.ID)
		return (p.State == peers.Alive || waitsForSuspects || holder != nil && holder.silent) && pool.awaitsReportOf(p)
	}
	isDraining := func(p *peers.Peer) bool { // with slots in use, it would have sent its count lately
		return waitsForSuspects && pool.recovery().learningSince < p.HeardAt()+slowReportGap+mesh.period && pool.awaitsReportOf(p)
	}
	if pool.phaseAt(now) == learning && !mesh.meetsNodes && !slices.ContainsFunc(mesh.live, isAwaited) && !slices.ContainsFunc(mesh.draining, isDraining) {
		pool.startServing()
	}
}

// awaitsReportOf reports whether a node has not reported since the pool began to learn.
func (pool *keyPool) awaitsReportOf(p *peers.Peer) bool {
	holder := pool.holderOf(p.ID)
	return holder == nil || holder.silent || holder.reportedAt < pool.recovery().learningSince
}

// holderOf returns the leaseholder of a node, or nil.
func (pool *keyPool) holderOf(node peers.ID) *leaseholder {
	i, ok := slices.BinarySearchFunc(pool.holders, node, func(holder leaseholder, n peers.ID) int { return cmp.Compare(holder.node, n) })
	if !ok {
		return nil
	}
	return &pool.holders[i]
}

// askAround asks other nodes for what the home lacked when it answered a report on k. Lost messages need no timer, because
// a node keeps reporting while its requests wait.
func (e *Engine) askAround(now time.Duration, k Key, isStarving bool) {
	members := e.homes.members
	pool := e.homes.byKey[k]
	if pool == nil || now < pool.recovery().nextInquiry {
		return
	}
	var asked bool
	switch {
	case pool.phaseAt(now) == learning:
		asked = e.askWhatIsInUse(now, k, pool, members)
	case pool.limit.Slots > 0:
		asked = e.askForSlots(now, k, pool)
	case isStarving && !pool.usedUp && pool.unmetTokens() > epsilon:
		asked = e.askForTokens(now, k, pool)
	}
	if asked {
		pool.startRecovery().nextInquiry = now + max(minReportGap, time.Duration(len(members.Live))*time.Millisecond)
	}
}

// askWhatIsInUse asks the nodes that a learning pool waits for.
func (e *Engine) askWhatIsInUse(now time.Duration, k Key, pool *keyPool, members *membership) (asked bool) {
	if p, _ := e.homes.departedHome(now, k); p != nil && pool.limit.Slots == 0 && !members.WasAlone {
		e.inquire(now, p, k, pool)
		return true
	}
	formerHome := members.successors(k, 1)
	for _, p := range slices.Concat(members.Live, members.Draining) {
		if pool.limit.Slots == 0 && slices.Contains(formerHome, p) || pool.limit.Slots > 0 && pool.awaitsReportOf(p) {
			e.inquire(now, p, k, pool)
			asked = true
		}
	}
	return asked
}

// askForTokens recalls the holders that may have unused tokens.
func (e *Engine) askForTokens(now time.Duration, k Key, pool *keyPool) (asked bool) {
	for i := range pool.holders {
		if holder := &pool.holders[i]; holder.outstanding(now) > float64(holder.waiting) {
			e.recall(now, holder.node, k)
			asked = true
		}
	}
	return asked
}

// askForSlots gets slots back if holders lack some, or if more slots are promised than there are. It recalls
// spare slots first. Standing shares are only taken if the spare slots can't be enough.
func (e *Engine) askForSlots(now time.Duration, k Key, pool *keyPool) (asked bool) {
	mesh := e.homes.meshState(now, k)
	reserve := pool.standingReserve(&mesh)
	room := pool.budget(&mesh) - reserve + pool.sharesOutsideBudget(&mesh)
	needed, unmet := pool.slotNeeds()
	if mesh.fractionRising && unmet == 0 { // the budget still leaves out the shares of the nodes that have just returned
		room = float64(pool.limit.Slots) - pool.recovery().silentRate - reserve
	}
	if pool.leasedRate+unmet <= room { // the free slots are enough
		return false
	}
	for i := range pool.holders {
		holder := &pool.holders[i]
		if holder.leased && !pool.limit.queues() && (holder.rate > holder.need() || !pool.usedUp && pool.isOutdated(holder, &mesh)) {
			e.recall(now, holder.node, k)
			asked = true
		}
	}
	if needed <= room {
		return asked
	}
	for _, p := range mesh.live {
		holder := pool.holderOf(p.ID)
		if holder != nil && holder.silent || reserve > 0 && (holder == nil || !holder.leased) {
			e.inquire(now, p, k, pool)
			asked = true
		}
	}
	return asked
}

// inquire sends an inquiry to a node, which may be this node. A pool that is not learning asks because it lacks slots.
func (e *Engine) inquire(now time.Duration, p *peers.Peer, k Key, pool *keyPool) {
	q := wire.Inquiry{Key: uint64(k), Limit: uint64(pool.limit.id()), Recall: pool.phaseAt(now) != learning}
	if p == e.self {
		e.receiveInquiry(now, p, &q)
	} else {
		e.outbox.queueInquiry(p.ID, q)
	}
}

// answerWithSlots tells the home of a key how many slots this node uses, even if there are none.
func (e *Engine) answerWithSlots(now time.Duration, from *peers.Peer, q slotInquiry) {
	en := e.table.findOrCreate(now, q.key, q.limit, e.homes.members)
	en.mu.Lock()
	defer en.mu.Unlock()
	if !en.evicted && en.key == q.key {
		en.slots.recalled = en.slots.recalled || q.recall
		e.reportExactly(en)
	}
	e.repeatHoldings(now, from, q.key)
}

// answerWithCount tells the home of a key how many tokens were missing from the pool while this node was the home.
func (e *Engine) answerWithCount(now time.Duration, from *peers.Peer, q countInquiry) {
	k := q.key
	pool := e.homes.byKey[k]
	hasSentCount := false
	for _, h := range e.repeatHandovers(from, k) {
		hasSentCount = hasSentCount || h.isCompleteUsage()
	}
	if (pool == nil || pool.phaseAt(now) != serving) && (hasSentCount || e.mayCountBeElsewhere(now, k, from)) {
		return
	}
	if pool == nil {
		e.outbox.queueHandovers(usage{key: k, limit: q.limit}.to(from.ID))
		return
	}
	pool.startServing()
	all := append(e.homes.inheritedRecords(now, k, from), e.homes.giveUp(now, k, pool).to(from.ID))
	e.sendBatch(now, handoverBatch{all: all})
}

// mayCountBeElsewhere reports whether a third node may be about to hand over the count of k to its new home.
func (e *Engine) mayCountBeElsewhere(now time.Duration, k Key, home *peers.Peer) bool {
	members := e.homes.members
	if now < members.MetOthersAt+transitTime { // the node before this one may not have handed over yet
		return true
	}
	if p, _ := e.homes.departedHome(now, k); p != nil && p != e.self && now < p.LeftAt()+transitTime {
		return true
	}
	if len(e.handedOver[k]) > 0 { // the node that got it passes it on
		return now < members.LastChangeAt+transitTime
	}
	// A home that has just started may not know the former home yet.
	former := members.highestRanked(k, func(p *peers.Peer) bool { return p != home && p.State == peers.Alive })
	return former != nil && rank(former.ID, k) > rank(e.self.ID, k)
}

// repeatHoldings sends the holdings of a key again that were just handed over, because they may have been lost. While
// keys move, a successor sends what it was told too, because the new home may not reach the former home.
func (e *Engine) repeatHoldings(now time.Duration, to *peers.Peer, k Key) {
	if pool := e.homes.byKey[k]; pool != nil && to != e.self && !e.homes.members.NoRecentChange(now) {
		e.outbox.queueHandovers(e.homes.holdings(now, k, pool, to)...)
	}
	e.repeatHandovers(to, k)
}

// repeatHandovers sends again what was just handed over to a node, because it may have been lost.
func (e *Engine) repeatHandovers(to *peers.Peer, k Key) (repeated []pendingHandover) {
	for _, handover := range e.handedOver[k] {
		if handover.to == to.ID {
			repeated = append(repeated, handover)
		}
	}
	e.outbox.queueHandovers(repeated...)
	return repeated
}

// reportExactly queues a report that gives back all slots that requests don't need now. en is locked.
func (e *Engine) reportExactly(en *entry) {
	en.slots.exact = true
	en.releaseDue = false
	en.reportDue = true
	e.outbox.queueReport(en)
	e.table.wake(en) // so that the lease is renewed or released
}
