package quota

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
)

// keyPool is the pool of a key at its home node: one bucket, and the nodes that hold leases
// from it. A node may have 200,000 pools, so each is kept small.
type keyPool struct {
	limit          *Limit
	bucket         bucket         // unused by concurrency limits
	auditBucket    bucket         // what a single bucket for the whole mesh would have left
	leasedRate     float64        // sum over all leases, tokens/s or slots
	demand         float64        // sum over all leases
	liveHolders    int16          // nodes with a lease
	silentHolders  int16          // nodes whose lease expired without being released
	usedUp         bool           // requests exceed the limit: see updateUsedUp and updateSlotsUsedUp
	afterLearning  phase          // the phase, except while the pool learns: see phaseAt
	followsFailure bool           // the key has moved here just after a failure, which may have lost its count
	hasOwnUse      bool           // a long quota was charged or handed over to this node since it last moved away: see adoptCount
	holders        []leaseholder  // by node
	recovering     *recovery      // nil in normal operation
	firstHolder    [1]leaseholder // initial storage of holders: most keys are used at one node at a time

	lastReport time.Duration
	charged    int64 // tokens, in total; only grows
}

// recovery is the part of a pool that few keys need, mostly for a while after the members have changed. Its groups of
// fields are independent of each other and of the phase.
type recovery struct {
	// The key has just moved here.
	learningSince  time.Duration // see startLearning
	learningUntil  time.Duration
	nextInquiry    time.Duration // no other nodes are asked about the key before then
	oldLeasesUntil time.Duration // until then, leases from the former home may be in use
	handoversUntil time.Duration // see isMoving

	// Some nodes are silent, unreachable or returning.
	silentRate  float64 // sum of rates of leases that expired without being released
	healingRate float64 // leased by the other side of a partition that has just healed
	othersPart  float64 // the part of a rate limit's burst that belongs to the other sides of a partition
	reserved    float64 // tokens of a long quota that those sides may use
	localShare  float64 // part of a long quota that this side may use, 0..1

	// More than the burst was used.
	// overdraft is the excess that rejected calls have caused.
	overdraft overdraft
	// surplus is the excess that was used before the burst was lowered.
	surplus        overdraft
	hasMovedExcess bool // surplus is what a former home had recorded beyond the burst: see adoptOverdraft

	// This is only for a limit with Reserves.
	open openReservations

	// This is only for a slotPool.
	shortSince time.Duration // since when the reported needs exceed the limit; zero if they don't
}

// isOver reports whether nothing in rec matters any more.
func (rec *recovery) isOver(now time.Duration) bool {
	return now >= max(rec.oldLeasesUntil, rec.handoversUntil, rec.learningUntil, rec.nextInquiry) &&
		rec.healingRate == 0 &&
		rec.reserved == 0 &&
		rec.localShare == 1 &&
		rec.othersPart == 0 &&
		rec.shortSince == 0 &&
		!rec.overdraft.matters(now) &&
		!rec.surplus.matters(now) &&
		!rec.open.matters(now)
}

// startRecovery returns the recovery state for writing, and creates it if there is none.
func (pool *keyPool) startRecovery() *recovery {
	if pool.recovering == nil {
		pool.recovering = &recovery{localShare: 1}
	}
	return pool.recovering
}

// recovery returns the recovery state for reading; without one, the values of normal
// operation.
func (pool *keyPool) recovery() recovery {
	if pool.recovering == nil {
		return recovery{localShare: 1}
	}
	return *pool.recovering
}

// leaseholder is a node that uses a key, as the key's home knows it.
type leaseholder struct {
	node          peers.ID
	incarnation   uint32
	steadyReports uint8   // reports since its demand last rose by half
	leased        bool    // it has a lease
	silent        bool    // its lease expired without being released
	recalled      bool    // it was asked in this period to report at once; its lease stays
	entryID       uint16  // the low bits of wire.Report.EntryID
	waiting       uint16  // tokens or slots that its waiting and denied requests need
	demand        float32 // tokens/s, or slots
	// seq is the sequence number of the node's latest report.
	seq        int64
	charged    int64         // the part of the node's admitted tokens that is charged
	tokens     float64       // leased with the latest report; if silent, what it may have used
	rate       float64       // leased, tokens/s or slots; if silent, what it was
	reportedAt time.Duration // when its latest report arrived
}

func (holder *leaseholder) process() peers.Process {
	return peers.Process{ID: holder.node, Incarnation: holder.incarnation}
}

func (holder *leaseholder) setWaiting(amount float64) {
	holder.waiting = uint16(min(max(amount, 0), math.MaxUint16))
}

// newKeyPool returns the token pool of a key whose home this node has just become. If another node
// may have been the home and could not hand over, the pool starts with one node's part of
// the burst, and leases that nodes report are continued.
func newKeyPool(now time.Duration, l *Limit, claim float64, mesh *meshState) *keyPool {
	pool := fullKeyPool(now, l)
	if claim > 0 || !mesh.noRecentFailure {
		pool.startRecovery().oldLeasesUntil = now + leaseTTL
		// Nodes may admit their initial tokens without an answer.
		pool.bucket.tokens = initialBurst * l.Burst / float64(mesh.known)
		// The other home may have given out the whole burst, and may still run.
		if mesh.liveFraction < 1 {
			pool.bucket.tokens = min(pool.bucket.tokens, l.mostGuessed(mesh.known))
		}
	}
	return pool
}

// fullKeyPool returns a full pool without leases.
func fullKeyPool(now time.Duration, l *Limit) *keyPool {
	pool := &keyPool{limit: l, lastReport: now, bucket: bucket{l.Burst, now}, auditBucket: bucket{l.Burst, now}}
	pool.holders = pool.firstHolder[:0]
	return pool
}

// findHolder returns the leaseholder of a node. created is true if it is new.
func (pool *keyPool) findHolder(node peers.ID) (holder *leaseholder, created bool) {
	i, ok := slices.BinarySearchFunc(pool.holders, node, func(holder leaseholder, n peers.ID) int {
		return cmp.Compare(holder.node, n)
	})
	if !ok {
		pool.holders = slices.Insert(pool.holders, i, leaseholder{node: node})
	}
	return &pool.holders[i], !ok
}

// fillPool adds to the pool what was not leased until now. If the budget has just
// fallen, leased rates can exceed it, and the pool shrinks.
func (pool *keyPool) fillPool(now time.Duration, budget float64) {
	pool.bucket.fill(now, budget-pool.leasedRate, pool.capacity())
}

// expireLeases ends leases that were neither renewed nor released in time. Until their nodes report again, all
// that they leased counts as spent. Nodes that have been gone for long are deleted.
func (pool *keyPool) expireLeases(now time.Duration, mesh *meshState) {
	for i := range pool.holders {
		holder := &pool.holders[i]
		holder.recalled = false
		if holder.leased && now > holder.reportedAt+leaseTTL+leaseGrace {
			pool.fillPool(now, pool.budget(mesh))
			pool.leasedRate -= holder.rate
			pool.demand -= float64(holder.demand)
			holder.tokens += holder.rate * (leaseTTL + leaseGrace).Seconds()
			holder.demand = 0
			holder.leased = false
			holder.silent = true
			mesh.peers.MarkSilent(holder.node)
		}
	}
	pool.releaseSilent(now, mesh)
	pool.holders = slices.DeleteFunc(pool.holders, func(holder leaseholder) bool {
		return !holder.leased && !holder.silent && now > holder.reportedAt+forgetHolder
	})
	pool.updateSums()
	if pool.recovering != nil && pool.silentHolders == 0 && pool.recovering.isOver(now) {
		pool.recovering = nil
	}
}

// releaseSilent stops holding back the rates of silent nodes. From then on, this side's share of the limit is smaller instead.
func (pool *keyPool) releaseSilent(now time.Duration, mesh *meshState) {
	if slots, ok := pool.slots(); ok {
		slots.releaseSilentSlots(now, mesh)
		return
	}
	if pool.awaitsSilentHolders(now, mesh) {
		return
	}
	for i := range pool.holders {
		if holder := &pool.holders[i]; holder.silent {
			holder.forgetSilence()
		}
	}
}

// awaitsSilentHolders reports whether any silent holder still counts as live, for maxSilence at most. The pool waits for
// all of them, because gossip reports the nodes beyond a partition as failed one by one.
func (pool *keyPool) awaitsSilentHolders(now time.Duration, mesh *meshState) bool {
	return slices.ContainsFunc(pool.holders, func(holder leaseholder) bool {
		return holder.silent && !mesh.peers.IsGone(holder.node) && now <= holder.reportedAt+maxSilence
	})
}

func (holder *leaseholder) forgetSilence() {
	holder.silent = false
	holder.rate = 0
}

// updateSums computes the sums over all holders from scratch, so that rounding errors do
// not add up.
func (pool *keyPool) updateSums() {
	pool.liveHolders = 0
	pool.silentHolders = 0
	pool.leasedRate = 0
	pool.demand = 0
	var silentRate, silentUse float64
	for i := range pool.holders {
		switch holder := &pool.holders[i]; {
		case holder.leased:
			pool.liveHolders++
			pool.leasedRate += holder.rate
			pool.demand += float64(holder.demand)
		case holder.silent:
			pool.silentHolders++
			silentRate += holder.rate
			silentUse += float64(holder.charged)
		}
	}
	if pool.limit.Slots > 0 && pool.silentHolders == 1 {
		silentRate = silentUse
	}
	if silentRate != pool.recovery().silentRate {
		pool.startRecovery().silentRate = silentRate
	}
}

// maxDebt is how far below zero the bucket can fall.
func (pool *keyPool) maxDebt(budget float64, mesh *meshState) float64 {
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
func (pool *keyPool) rescale(now time.Duration, to *Limit, mesh *meshState) {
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
	rec := pool.recovery()
	change := to.Burst - from.Burst
	unused := pool.bucket.tokens + leased
	after := unused + change*rec.localShare - rec.surplus.at(now)
	kept := max(after, min(unused, 0))
	if surplus := kept - after; surplus > 0 || pool.recovering != nil {
		until := now + timeToFill(surplus, max(from.Rate, to.Rate))
		pool.startRecovery().surplus = overdraft{tokens: surplus, until: until}
	}
	pool.bucket.tokens = kept - leased
	pool.auditBucket.tokens = max(0, pool.auditBucket.tokens+change)
	if pool.recovering != nil {
		pool.recovering.healingRate *= rate
		pool.recovering.reserved = max(0, rec.reserved+change*(1-rec.localShare))
	}
	pool.updateSums()
}
