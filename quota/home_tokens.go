package quota

import (
	"cmp"
	"slices"
	"time"
)

// A tokenPool is the pool of a rate limit or a long quota, which has the key's one bucket. The two kinds share a type,
// because an edit can turn one into the other and keeps the count. The records of a long quota are in homes.records.
type tokenPool struct {
	basePool
	bucket         bucket
	auditBucket    bucket // what a single bucket for the whole mesh would have left
	charged        int64  // tokens, in total; only grows
	followsFailure bool   // the key has moved here just after a failure, which may have lost its count
	hasOwnUse      bool   // a long quota was charged or handed over to this node since it last moved away: see adoptCount

	mayBeOvercharged bool // a fault may have cost a monthly pool tokens: see reconcile

	split  rare[burstSplit]
	excess rare[excessUse]
}

// A burstSplit says how the burst is divided between the sides of a partition.
type burstSplit struct {
	othersPart float64 // the part of a rate limit's burst that belongs to the other sides
	reserved   float64 // tokens of a long quota that the other sides may use
	ownPart    float64 // see localShare; zero means all
}

// localShare returns the part of a long quota that this side may use, which is above 0 and at most 1.
func (s burstSplit) localShare() float64 { return cmp.Or(s.ownPart, 1) }

// excessUse is what a bucket can't show: the use beyond the burst, and the tokens that may come back.
type excessUse struct {
	overdraft      overdraft        // caused by rejected calls
	surplus        overdraft        // used before the burst was lowered
	hasMovedExcess bool             // surplus is what a former home had recorded beyond the burst: see adoptOverdraft
	open           openReservations // only for a limit with Reserves
}

// newTokenPool returns the token pool of a key whose home this node has just become. If another node
// may have been the home and could not hand over, the pool starts with one node's part of
// the burst, and leases that nodes report are continued.
func newTokenPool(now time.Duration, l *Limit, claim float64, mesh *meshState) *tokenPool {
	pool := fullTokenPool(now, l)
	if claim > 0 || mesh.standIn || !mesh.noRecentFailure {
		pool.deadlines.edit().oldLeasesUntil = now + leaseTTL
		// Nodes may admit their initial tokens without an answer.
		pool.bucket.tokens = initialBurst * l.Burst / float64(mesh.known)
		// The other home may have given out the whole burst, and may still run.
		if mesh.standIn || mesh.liveFraction < 1 {
			pool.bucket.tokens = min(pool.bucket.tokens, l.mostGuessed(mesh.known))
		}
	}
	if mesh.standIn && mesh.liveFraction == 1 {
		pool.deadlines.edit().assumedUsed = l.Burst - pool.bucket.tokens
	}
	return pool
}

// dropAssumedUse fills a pool that has just begun as a stand-in, when it turns out that the home has left in good order.
// A report has then only overtaken the home's farewell, and the handover says what was really used.
func (pool *tokenPool) dropAssumedUse(now time.Duration) {
	d := pool.deadlines.value
	if d == nil || d.assumedUsed <= 0 || now >= d.oldLeasesUntil {
		return
	}
	pool.bucket.tokens = min(pool.bucket.tokens+d.assumedUsed, pool.capacity())
	pool.usedUp = false
	d.assumedUsed = 0
	d.oldLeasesUntil = 0
}

// fullTokenPool returns a full pool without leases.
func fullTokenPool(now time.Duration, l *Limit) *tokenPool {
	pool := &tokenPool{bucket: bucket{l.Burst, now}, auditBucket: bucket{l.Burst, now}}
	pool.init(now, l)
	return pool
}

// fillPool adds to the pool what was not leased until now. If the budget has just
// fallen, leased rates can exceed it, and the pool shrinks.
func (pool *tokenPool) fillPool(now time.Duration, budget float64) {
	pool.bucket.fill(now, budget-pool.leasedRate, pool.capacity())
}

// maxDebt is how far below zero the bucket can fall.
func (pool *tokenPool) maxDebt(budget float64, mesh *meshState) float64 {
	l := pool.limit
	most := debtSeconds*max(budget, 0) + l.Burst*(1+initialBurst)
	if l.isLenient(mesh.spansRegions) {
		most += l.aheadTotal()
	}
	return most
}

// rescale adapts the pool to a changed limit. The tokens that were used still count, so the pool grows or
// shrinks by the difference between the bursts. A lowered limit leaves the pool empty at worst, and what was
// used beyond that counts again if the limit is raised. Leases grow with the next reports.
func (pool *tokenPool) rescale(now time.Duration, to *Limit, mesh *meshState) {
	from := pool.limit
	if from.hasBucketOf(to) {
		pool.limit = to
		return
	}
	pool.fillPool(now, pool.budget(mesh))
	pool.limit = to
	_, rate := from.shrinkFactors(to)
	leased := 0.0
	for i := range pool.holders {
		holder := &pool.holders[i]
		leased += holder.outstanding(now)
		if holder.leased {
			holder.tokens += holder.rate * (1 - rate) * (now - holder.reportedAt).Seconds()
		}
		holder.rate *= rate
	}
	split := pool.split.get()
	change := to.Burst - from.Burst
	unused := pool.bucket.tokens + leased
	after := unused + change*split.localShare() - pool.surplus(now)
	kept := max(after, min(unused, 0))
	if surplus := kept - after; surplus > 0 || pool.excess.isSet() {
		until := now + timeToFill(surplus, max(from.Rate, to.Rate))
		pool.excess.edit().surplus = overdraft{tokens: surplus, until: until}
	}
	pool.bucket.tokens = kept - leased
	pool.auditBucket.tokens = max(0, pool.auditBucket.tokens+change)
	if pool.outside.isSet() {
		pool.outside.edit().adoptedRate *= rate
		pool.outside.edit().healingRate *= rate
	}
	if pool.split.isSet() {
		pool.split.edit().reserved = max(0, split.reserved+change*(1-split.localShare()))
	}
	pool.updateSums()
}

// expireLeases ends the overdue leases. Their rates are held back while their nodes count as live. From then on, this
// side's share of the limit is smaller instead.
func (pool *tokenPool) expireLeases(now time.Duration, mesh *meshState) {
	if slices.ContainsFunc(pool.holders, func(holder leaseholder) bool { return holder.isOverdue(now) }) {
		pool.fillPool(now, pool.budget(mesh)) // until now, their rates did not flow into the pool
	}
	pool.silenceOverdue(now, mesh)
	if !pool.awaitsSilentHolders(now, mesh) {
		for i := range pool.holders {
			if holder := &pool.holders[i]; holder.silent {
				holder.forgetSilence()
			}
		}
	}
	pool.forgetPast(now)
	if s := pool.split.get(); s.othersPart == 0 && s.reserved == 0 && s.localShare() == 1 {
		pool.split.clear()
	}
	x := pool.excess.value
	if x != nil && !x.overdraft.matters(now) && !x.surplus.matters(now) && !x.open.matters(now) {
		pool.excess.clear()
	}
}

func (pool *tokenPool) evictionCost(now time.Duration, mesh *meshState) (cost float64, ok bool) {
	pool.expireLeases(now, mesh)
	if pool.hasUsers() {
		return 0, false
	}
	pool.fillPool(now, pool.budget(mesh))
	return 1 - pool.bucket.tokens/max(pool.limit.Burst, 1), true
}

func (pool *tokenPool) isBusy() bool {
	l := pool.limit
	return !l.durable() && (pool.demand > lightUseShare*l.Rate || pool.bucket.tokens < l.Burst/2)
}
