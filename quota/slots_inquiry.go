package quota

import (
	"cmp"
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
)

// updateLearning ends the learning of a concurrency limit's pool once all live nodes have reported. A node that has
// just joined may be about to hear of further nodes, so it waits for introductionTime too.
//
// A suspect node is unlikely to answer. The pool waits for it only for transitTime, so that waiting requests do not
// time out. That does not apply to a node that is known to use slots, because its lease may cover more of them.
// A draining node gets the same short time, because it may have exited.
func (pool *slotPool) updateLearning(now time.Duration, mesh *meshState) {
	waitsForSuspects := now < pool.deadlines.get().learningSince+transitTime
	isAwaited := func(p *peers.Peer) bool {
		holder := pool.holderOf(p.ID)
		isSilent := holder != nil && holder.silent
		return (p.State == peers.Alive || waitsForSuspects || isSilent) && pool.awaitsReportOf(p)
	}
	isDraining := func(p *peers.Peer) bool { // a node that has been quiet for longer has probably exited
		return waitsForSuspects &&
			pool.deadlines.get().learningSince < p.HeardAt()+slowReportGap+mesh.period &&
			pool.awaitsReportOf(p)
	}
	if pool.phase != learning || mesh.meetsNodes {
		return
	}
	if !slices.ContainsFunc(mesh.live, isAwaited) && !slices.ContainsFunc(mesh.draining, isDraining) {
		pool.startServing()
	}
}

// awaitsReportOf reports whether a node has not reported since the pool began to learn.
func (pool *slotPool) awaitsReportOf(p *peers.Peer) bool {
	holder := pool.holderOf(p.ID)
	return holder == nil || holder.silent || holder.reportedAt < pool.deadlines.get().learningSince
}

// holderOf returns the leaseholder of a node, or nil.
func (pool *slotPool) holderOf(node peers.ID) *leaseholder {
	i, ok := slices.BinarySearchFunc(pool.holders, node, func(holder leaseholder, n peers.ID) int {
		return cmp.Compare(holder.node, n)
	})
	if !ok {
		return nil
	}
	return &pool.holders[i]
}

// askAboutSlots is askAround for a concurrency limit. A learning pool asks all nodes that have not reported yet.
func (e *Engine) askAboutSlots(now time.Duration, k Key, pool *slotPool) (asked bool) {
	if pool.phase != learning {
		return e.askForSlots(now, k, pool)
	}
	for _, p := range slices.Concat(e.homes.members.Live, e.homes.members.Draining) {
		if pool.awaitsReportOf(p) {
			e.inquire(now, p, k, &pool.basePool)
			asked = true
		}
	}
	return asked
}

// askForSlots gets slots back if holders lack some, or if more slots are promised than there are. It recalls
// spare slots first. Standing shares are only taken if the spare slots can't be enough.
func (e *Engine) askForSlots(now time.Duration, k Key, pool *slotPool) (asked bool) {
	mesh := e.homes.meshState(now, k)
	reserve := pool.standingReserve(&mesh)
	room := pool.budget(&mesh) - reserve + pool.sharesOutsideBudget(&mesh)
	needed, unmet := pool.slotNeeds()
	// While the fraction rises, the budget still leaves out the shares of the nodes that have just returned.
	if mesh.fractionRising && unmet == 0 {
		room = float64(pool.limit.Slots) - pool.outside.get().silentRate - reserve
	}
	if pool.leasedRate+unmet <= room { // the free slots are enough
		return false
	}
	for i := range pool.holders {
		holder := &pool.holders[i]
		if !holder.leased || pool.limit.queues() {
			continue
		}
		hasSpare := holder.rate > holder.need()
		if hasSpare || (!pool.usedUp && pool.isOutdated(holder, &mesh)) {
			e.recall(now, holder.node, k)
			asked = true
		}
	}
	if needed <= room {
		return asked
	}
	for _, p := range mesh.live {
		holder := pool.holderOf(p.ID)
		isSilent := holder != nil && holder.silent
		hasLease := holder != nil && holder.leased
		if isSilent || (reserve > 0 && !hasLease) {
			e.inquire(now, p, k, &pool.basePool)
			asked = true
		}
	}
	return asked
}

// answerWithSlots tells the home of a key how many slots this node uses, even if there are none.
func (e *Engine) answerWithSlots(now time.Duration, q slotInquiry) {
	en := e.table.findOrCreate(now, q.key, q.limit, e.homes.members)
	en.mu.Lock()
	defer en.mu.Unlock()
	if !en.evicted && en.key == q.key && en.slots != nil {
		en.slots.recalled = en.slots.recalled || q.recall
		e.reportExactly(en)
	}
}

// reportExactly queues a report that gives back all slots that requests don't need now. en is locked.
func (e *Engine) reportExactly(en *entry) {
	en.slots.exact = true
	en.releaseDue = false
	en.reportDue = true
	e.outbox.queueReport(en)
	e.table.wake(en) // so that the lease is renewed or released
}
