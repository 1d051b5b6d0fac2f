package quota

import (
	"time"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// answer processes a report. recall names a node that should report at once, or is 0. ok
// is false if the report gets no answer. knownUse is zero, or the result of takeKnownUse.
func (hs *homes) answer(
	now time.Duration,
	from *peers.Peer,
	r *wire.Report,
	knownUse int64,
) (g wire.Grant, recall peers.ID, ok bool) {
	l := hs.limits[limitID(r.Limit)]
	if l == nil || l.Local {
		hs.unknownLimits++
		return wire.Grant{}, 0, false
	}
	mesh := hs.meshState(now, Key(r.Key))
	if l.kind() == concurrencyLimit {
		return hs.answerSlotReport(now, from, l, r, &mesh)
	}
	mesh.knownUse = float64(knownUse)
	return hs.answerTokenReport(now, from, l, r, &mesh)
}

// answerTokenReport is answer for a rate limit or a long quota.
func (hs *homes) answerTokenReport(
	now time.Duration,
	from *peers.Peer,
	l *Limit,
	r *wire.Report,
	mesh *meshState,
) (g wire.Grant, recall peers.ID, ok bool) {
	if mesh.standIn && mesh.changesInOrder {
		return wire.Grant{}, 0, false // a second home would give out the same tokens again
	}
	if mesh.standIn && l.durable() {
		return wire.Grant{}, 0, false // the sender will repeat the report to the home, and both would charge it
	}
	key := Key(r.Key)
	pool := hs.poolOf(now, key, l, inheritedLease(r), mesh)
	if pool == nil {
		return wire.Grant{}, 0, false
	}
	charged := pool.charged
	g, recall, ok = pool.applyReport(now, from.Process, r, mesh)
	hs.watchIfBusy(now, pool)
	if (pool.charged != charged || mesh.knownUse > 0) && l.durable() {
		hs.noteCharge(key, pool)
	}
	keepsInitialTokens := pool.phase == learning &&
		!r.Starving &&
		initialTokens(l, mesh.known) >= minInitialTokens
	grantsNothing := g.Tokens < 1 && g.Rate == 0 && !g.Released
	if (mesh.standIn || keepsInitialTokens) && grantsNothing {
		ok = false // the key may have tokens; without an answer, the node goes by what it last had
	}
	return g, recall, ok
}

// applyReport processes a node's report on a limit with tokens, and returns the answer. ok is false for a late or
// repeated report. If the node gets too little, recall names another node that should
// report at once, because it holds more than its share.
func (pool *tokenPool) applyReport(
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
	if pool.limit.Monthly && repeatsOverdueReport(r) {
		pool.mayBeOvercharged = true
	}
	budget := pool.budget(mesh)
	pool.fillPool(now, budget)
	pool.divideBurst(mesh)
	if inheritedLease(r) > 0 && (!mesh.changesInOrder || pool.limit.durable()) { // see leasedTokens
		pool.adoptLease(now, holder, r)
	}
	if pool.noteHealing(r, mesh) {
		budget = pool.budget(mesh)
	}
	returned := pool.chargeUsage(now, holder, r, mesh, budget)
	pool.raiseTo(now, max(mesh.counted, mesh.knownUse)) // after the charge, because they may have these requests too
	if r.Release {
		holder.leased = false
		holder.demand = 0
		holder.rate = 0
		holder.tokens = 0
		pool.updateSums()
		pool.usedUp = pool.usedUp && pool.demand > budget
		return wire.Grant{Key: r.Key, Seq: r.Seq, Count: r.Count, Released: true}, 0, true
	}
	if pool.isOverdrawn(now) {
		deny := min(pool.excess.edit().overdraft.timeUntil(now, pool.limit, pool.bucket.tokens, 1), 5*mesh.period)
		return wire.Grant{Key: r.Key, Seq: r.Seq, Count: r.Count, Deny: deny}, 0, true
	}
	pool.payOverdraft(now)
	if r.Starving {
		holder.setWaiting(float64(r.Want))
	}
	if pool.phase == learning { // the former home may have used up the pool
		holder.rate = max(0, min(r.Claim, budget-pool.leasedRate))
		pool.leasedRate += holder.rate
		return wire.Grant{Key: r.Key, Seq: r.Seq, Count: r.Count, Rate: holder.rate}, 0, true
	}
	pool.updateUsedUp(now, budget, mesh)
	alloc := pool.allocationFor(now, holder, r, mesh, budget)
	g = pool.grantLease(holder, r, &alloc, mesh.period, returned)
	g.Deny = max(g.Deny, pool.repaymentTime(now, budget, mesh))
	if pool.limit.Monthly {
		g.Level = pool.monthlyLeft(now) / pool.limit.Burst
		g.HasExactLevel = true
	}
	if alloc.underserved {
		recall = pool.recallCandidate(now, holder, budget)
	}
	return g, recall, true
}

// acceptReport does what the reports on tokens and on slots have in common. It returns the sender's leaseholder, or
// nil for a late or repeated report.
func (pool *basePool) acceptReport(
	now time.Duration,
	from peers.Process,
	r *wire.Report,
	mesh *meshState,
) *leaseholder {
	pool.lastReport = now
	if pool.outside.isSet() && !mesh.fractionRising {
		pool.outside.edit().healingRate = 0
	}
	holder, created := pool.findHolder(from.ID)
	entryID := uint16(r.EntryID)
	isOldProcess := from.Incarnation < holder.incarnation
	isOldReport := from.Incarnation == holder.incarnation && r.Seq <= holder.seq
	isNewEntry := r.EntryID != 0 && entryID != holder.entryID
	switch {
	case !created && (isOldProcess || isOldReport):
		return nil
	case created || from.Incarnation > holder.incarnation || isNewEntry:
		// The node or its entry is new: what the previous one had leased counts as
		// spent, and the counter starts at Base.
		*holder = leaseholder{
			node:        from.ID,
			incarnation: from.Incarnation,
			charged:     r.Base,
			entryID:     entryID,
			reportedAt:  now,
		}
		pool.updateSums()
	}
	mayHaveOtherHome := mesh.standIn || mesh.maybePartition
	if mayHaveOtherHome && inheritedLease(r) > 0 && !holder.leased {
		pool.outside.edit().adoptedRate += r.Claim
	} else if !mayHaveOtherHome && pool.outside.isSet() {
		pool.outside.edit().adoptedRate = 0
	}
	return holder
}

// noteHealing adds a lease from the other side of a healed partition to the budget, and reports whether r has such a lease.
func (pool *basePool) noteHealing(r *wire.Report, mesh *meshState) bool {
	if inheritedLease(r) == 0 || !mesh.fractionRising {
		return false
	}
	pool.outside.edit().healingRate += r.Claim
	return true
}

// inheritedLease returns what a former home has leased to the sender of r. A standing share is claimed in the
// same way, but is no sign of a former home.
func inheritedLease(r *wire.Report) float64 {
	if r.Standing {
		return 0
	}
	return r.Claim
}

// adoptLease continues a lease that a former home granted. Usage up to now was charged
// there.
func (pool *tokenPool) adoptLease(now time.Duration, holder *leaseholder, r *wire.Report) {
	if pool.deadlines.isSet() { // an orderly handover would not include this use
		pool.deadlines.edit().assumedUsed -= float64(max(0, r.Count-max(holder.charged, r.Base)))
	}
	holder.charged = max(holder.charged, r.Count)
	holder.tokens = 0
	holder.rate = r.Claim
	holder.reportedAt = now
	holder.leased = true
	holder.silent = false
	pool.updateSums()
}

// chargeUsage charges what the node admitted since its last report and returns unused
// tokens to the pool. It returns how many came back.
func (pool *tokenPool) chargeUsage(
	now time.Duration,
	holder *leaseholder,
	r *wire.Report,
	mesh *meshState,
	budget float64,
) (back float64) {
	out := holder.tokens
	if holder.leased {
		out += holder.rate * (now - holder.reportedAt).Seconds()
	}
	if out > 0 { // what another home has charged meanwhile may have come from this lease
		out = max(0, out-float64(max(0, r.Base-holder.charged)))
	}
	used := max(r.Count-max(holder.charged, r.Base), 0) // up to Base, a former home has charged it
	mesh.audit.record(now, pool, holder, used)
	pool.charged += used
	back = max(out-float64(used), -pool.mostUnleased(mesh))
	pool.bucket.tokens = max(min(pool.bucket.tokens+back, pool.capacity()), -pool.maxDebt(budget, mesh))
	if r.Demand > 1.5*float64(holder.demand) {
		holder.steadyReports = 0
	} else {
		holder.steadyReports = min(holder.steadyReports+1, 100)
	}
	holder.seq = r.Seq
	holder.charged = r.Count
	holder.demand = float32(r.Demand)
	holder.reportedAt = now
	holder.tokens = 0
	holder.rate = 0
	holder.leased = true
	holder.silent = false
	holder.recalled = false
	holder.waiting = 0
	pool.updateSums()
	return max(0, back)
}

// recallCandidate returns the node furthest above its fair share of the rate, or 0. Each
// node is recalled once per period. Its lease stays until it reports.
func (pool *basePool) recallCandidate(now time.Duration, starving *leaseholder, budget float64) peers.ID {
	if pool.demand <= 0 {
		return 0
	}
	var candidate *leaseholder
	maxExcess := 0.25 * float64(starving.demand) / pool.demand * budget * (1 - unleasedShare)
	for i := range pool.holders {
		holder := &pool.holders[i]
		excess := holder.rate - budget*float64(holder.demand)/pool.demand
		mayRecall := holder.leased && holder != starving && !holder.recalled
		if mayRecall && now-holder.reportedAt > 5*time.Millisecond && excess > maxExcess {
			candidate = holder
			maxExcess = excess
		}
	}
	if candidate == nil {
		return 0
	}
	candidate.recalled = true
	return candidate.node
}
