package quota

import (
	"math"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// A slotPool is the pool of a concurrency limit. A holder's rate is its leased slots, charged is what it uses, and
// demand is what it wants. In a queue, its tokens say how far it is behind: see updateLead.
type slotPool struct {
	basePool
	shortSince time.Duration // since when the reported needs exceed the limit; zero if they don't
}

// rescale only replaces the limit. The nodes give excess slots back as their requests end: see excessSlots.
func (pool *slotPool) rescale(_ time.Duration, to *Limit, _ *meshState) { pool.limit = to }

// evictionCost is zero, because a pool without users has nothing to remember.
func (pool *slotPool) evictionCost(now time.Duration, mesh *meshState) (cost float64, ok bool) {
	pool.expireLeases(now, mesh)
	return 0, !pool.hasUsers()
}

func (pool *slotPool) isBusy() bool {
	return pool.demand+pool.outside.get().silentRate > lightUseShare*float64(pool.limit.Slots)
}

// answerSlotReport is answer for a concurrency limit.
func (hs *homes) answerSlotReport(
	now time.Duration,
	from *peers.Peer,
	l *Limit,
	r *wire.Report,
	mesh *meshState,
) (g wire.Grant, recall peers.ID, ok bool) {
	if mesh.standIn {
		return g, 0, false // a second home would give out the same slots again
	}
	k := Key(r.Key)
	if hs.byKey[k] == nil && hs.makeRoom(now) {
		hs.byKey[k] = newSlotPool(now, l, inheritedLease(r), mesh)
	}
	pool := hs.slotPoolAt(now, k)
	if pool == nil {
		return g, 0, false
	}
	hs.takeOverSlots(now, k, pool)
	g, recall, ok = pool.applySlotReport(now, from.Process, r, mesh)
	hs.watchIfBusy(now, pool)
	return g, recall, ok
}

// newSlotPool returns the pool of a key whose home this node has just become. claim is what a former home has leased to
// the first node that reports. If that home could not hand over, its other leases may be in use too.
func newSlotPool(now time.Duration, l *Limit, claim float64, mesh *meshState) *slotPool {
	pool := new(slotPool)
	pool.init(now, l)
	if (claim > 0 && !mesh.changesInOrder) || !mesh.noRecentFailure {
		pool.deadlines.edit().oldLeasesUntil = now + leaseTTL
	}
	return pool
}

// applySlotReport is applyReport for a concurrency limit.
func (pool *slotPool) applySlotReport(
	now time.Duration,
	from peers.Process,
	r *wire.Report,
	mesh *meshState,
) (g wire.Grant, recall peers.ID, ok bool) {
	if pool.isNewPeriod(now, mesh) {
		pool.expireLeases(now, mesh)
	}
	holder := pool.acceptReport(now, from, r, mesh)
	if holder == nil {
		return g, 0, false
	}
	pool.noteHealing(r, mesh)
	if r.Release && r.Count == 0 {
		*holder = leaseholder{
			node:        holder.node,
			incarnation: holder.incarnation,
			entryID:     holder.entryID,
			seq:         r.Seq,
			reportedAt:  now,
		}
		pool.updateSums()
		return wire.Grant{Key: r.Key, Seq: r.Seq, Released: true}, 0, true
	}
	had := r.Claim
	passed := now - holder.reportedAt
	wasIdle := !holder.leased || holder.demand == 0
	if holder.leased {
		had = max(had, holder.rate)
	} else {
		holder.tokens = 0
		passed = 0
		if inheritedLease(r) > 0 && pool.phase != learning {
			pool.startLearning(now, now+leaseTTL) // another node has been the home meanwhile
		}
	}
	kept := max(float64(r.Count), min(had, float64(r.Want))) // the node may already use what it wants of its lease
	holder.noteSlotReport(now, r, pool.limit.queues())
	pool.updateSums()
	budget := pool.budget(mesh)
	pool.updateLearning(now, mesh)
	want := float64(r.Want)
	switch {
	case pool.phase == learning:
		want = 0
	case now < pool.deadlines.get().oldLeasesUntil: // slots of the former home's leases may be in use
		want = min(want, max(r.Claim, math.Floor(budget/float64(mesh.known))))
	}
	g = wire.Grant{Key: r.Key, Seq: r.Seq, Count: r.Count}
	if pool.limit.queues() {
		var owed float64
		pool.updateLead(holder, had, passed, budget, wasIdle)
		holder.rate, owed, g.Crowded = pool.divideQueue(holder, want, kept, budget)
		g.Tokens = -owed
		lacksSlots := holder.rate < float64(holder.demand)
		g.Saturated = lacksSlots && pool.demand > budget
		if lacksSlots && r.Starving {
			recall = pool.recallCandidate(now, holder, budget)
		}
	} else {
		pool.updateSlotsUsedUp(now, holder, budget, mesh)
		holder.rate = max(kept, pool.slotsFor(holder, want, budget, pool.standingReserve(mesh)))
		g.Saturated = pool.usedUp && holder.rate < holder.need()
	}
	pool.leasedRate += holder.rate
	g.Rate = holder.rate
	g.Tokens = min(g.Tokens, -pool.excessSlots(holder, budget))
	if pool.phase != learning && !pool.usedUp {
		g.Level = pool.slotLevel(budget)
	}
	return g, recall, true
}

// excessSlots returns a holder's part of the slots by which the leases exceed the budget, for example after the limit
// was lowered. The holder gives them back as its requests end. While the requests fit into the budget, the result is
// zero, because askForSlots then gets enough spare slots back.
func (pool *slotPool) excessSlots(holder *leaseholder, budget float64) float64 {
	excess := pool.leasedRate - math.Ceil(max(0, budget))
	isScarce := pool.usedUp || (pool.limit.queues() && pool.demand > budget)
	if excess <= 0 || !isScarce || pool.phase == learning {
		return 0
	}
	return math.Ceil(excess * holder.rate / pool.leasedRate)
}

// slotLevel returns the part of the limit that no request uses or is about to use.
func (pool *slotPool) slotLevel(budget float64) float64 {
	needed, unmet := pool.slotNeeds()
	return min(max(0, (budget-needed+unmet)/float64(pool.limit.Slots)), 1)
}

// noteSlotReport replaces what the home knows of a holder, and takes its lease back.
func (holder *leaseholder) noteSlotReport(now time.Duration, r *wire.Report, queues bool) {
	holder.seq = r.Seq
	holder.reportedAt = now
	holder.charged = r.Count
	holder.demand = float32(r.Want)
	if queues {
		holder.demand = float32(max(r.Demand, float64(r.Count)))
	}
	holder.setWaiting(r.Demand - float64(r.Count))
	holder.leased = true
	holder.silent = false
	holder.recalled = false
	holder.rate = 0
}

// need returns how many slots the requests at a holder need, without spare slots.
func (holder *leaseholder) need() float64 { return float64(holder.charged) + float64(holder.waiting) }

// slotNeeds returns how many slots all holders need, and how many of these are not leased.
func (pool *slotPool) slotNeeds() (needed, unmet float64) {
	for i := range pool.holders {
		if holder := &pool.holders[i]; holder.leased {
			needed += holder.need()
			unmet += max(0, holder.need()-holder.rate)
		}
	}
	return needed, unmet
}

// updateSlotsUsedUp decides whether the requests for a key need more slots than there are. Old reports can't show
// that, because the client may have moved its requests from one node to another. So only the reports count that
// were sent after the shortage began, and askForSlots has the other holders report again. The slots of a silent node
// don't count while the pool learns, because that node may be about to report how many of them it needs.
func (pool *slotPool) updateSlotsUsedUp(now time.Duration, reporter *leaseholder, budget float64, mesh *meshState) {
	if needed, _ := pool.slotNeeds(); needed <= budget {
		pool.usedUp = false
		pool.shortSince = 0
		return
	}
	if pool.shortSince == 0 {
		pool.shortSince = now
	}
	confirmed := 0.0
	for i := range pool.holders {
		switch holder := &pool.holders[i]; {
		case holder == reporter, holder.leased && !pool.isOutdated(holder, mesh):
			confirmed += holder.need()
		case holder.silent && pool.phase == learning:
			confirmed -= holder.rate
		}
	}
	pool.usedUp = pool.usedUp || (confirmed > budget && now >= pool.shortSince+pool.timeToConfirm(mesh))
}

// timeToConfirm returns how long a shortage must last before the key counts as used up. Several holders never report
// at the same moment, so a client with short requests can appear in more than one of the latest reports.
func (pool *slotPool) timeToConfirm(mesh *meshState) (longest time.Duration) {
	if pool.liveHolders < 2 {
		return 0
	}
	for i := range pool.holders {
		holder := &pool.holders[i]
		if p := mesh.peers.Get(holder.node); p != nil && p != mesh.peers.Self && holder.leased {
			longest = max(longest, p.RoundTrip.Timeout())
		}
	}
	return min(longest, transitTime)
}

// isOutdated reports whether a holder's last report may have been sent before the present shortage began.
func (pool *slotPool) isOutdated(holder *leaseholder, mesh *meshState) bool {
	since := pool.shortSince
	p := mesh.peers.Get(holder.node)
	return since != 0 && p != nil && holder.reportedAt < since+p.RoundTrip.Mean()
}

// slotsFor returns how many slots a holder gets that wants some, if its lease has been taken back. The needs of all
// holders come before spare slots.
func (pool *slotPool) slotsFor(holder *leaseholder, want, budget, reserve float64) float64 {
	needed, unmet := pool.slotNeeds()
	need := holder.need()
	free := math.Floor(budget - reserve - pool.leasedRate)
	switch {
	case pool.usedUp && needed > 0: // each holder gets its share at most
		want = min(want, need, math.Ceil(max(budget, 0)*need/needed))
	case pool.demand > budget-reserve:
		want = min(want, need+math.Floor(max(0, budget-reserve-needed)/float64(pool.liveHolders+1)))
	}
	return min(want, free, max(need, free-(unmet-need)))
}

// keepsSlots reports whether a silent holder whose process may still run keeps the slots that it last reported in
// use. It does so for as long as it counts as a member.
func (mesh *meshState) keepsSlots(now time.Duration, holder *leaseholder) bool {
	p := mesh.peers.Get(holder.node)
	switch {
	case holder.charged == 0:
		return false
	case p.State == peers.Failed:
		return mesh.peers.KeepsShare(now, p)
	default:
		return now <= holder.reportedAt+mesh.peers.ForgetAfter()
	}
}

// expireLeases ends the overdue leases. Slots that were in use are held back for longer than a rate is.
func (pool *slotPool) expireLeases(now time.Duration, mesh *meshState) {
	pool.silenceOverdue(now, mesh)
	undecided := pool.awaitsSilentHolders(now, mesh)
	for i := range pool.holders {
		switch holder := &pool.holders[i]; {
		case !holder.silent:
		case mesh.peers.HasEnded(now, holder.process(), holder.reportedAt):
			holder.forgetSilence()
		case undecided:
		case mesh.keepsSlots(now, holder):
			holder.rate = float64(holder.charged)
		default:
			holder.forgetSilence()
		}
	}
	pool.forgetPast(now)
}
