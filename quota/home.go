package quota

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/internal/peers"
	"github.com/meshgw/meshgw/quota/wire"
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
	assumedUsed    float64       // tokens that a stand-in has left out of its new pool: see dropAssumedUse
	needsRecords   bool          // a long quota whose records are not applied yet

	// Some nodes are silent, unreachable or returning.
	silentRate  float64 // sum of rates of leases that expired without being released
	adoptedRate float64 // leased by another home that may still be serving the key
	healingRate float64 // leased by the other side of a partition that has just healed
	othersPart  float64 // the part of a rate limit's burst that belongs to the other sides of a partition
	reserved    float64 // tokens of a long quota that those sides may use
	localShare  float64 // part of a long quota that this side may use, 0..1

	// More than the burst was used.
	overdraft      overdraft // by rejected calls
	surplus        overdraft // before the burst was lowered
	hasMovedExcess bool      // surplus is what a former home had recorded beyond the burst: see adoptOverdraft

	// These are only for a slotPool.
	hasStrangers bool          // a former home has named holders that this node did not know: see holdings
	leftHolders  []peers.ID    // holders that have left the mesh, according to holdings
	shortSince   time.Duration // since when the reported needs exceed the limit; zero if they don't
}

// isOver reports whether nothing in rec matters any more.
func (rec *recovery) isOver(now time.Duration) bool {
	return now >= max(rec.oldLeasesUntil, rec.handoversUntil, rec.learningUntil, rec.nextInquiry) &&
		!rec.needsRecords && rec.adoptedRate == 0 && rec.healingRate == 0 && rec.reserved == 0 && rec.localShare == 1 &&
		rec.othersPart == 0 && rec.shortSince == 0 && !rec.overdraft.matters(now) && !rec.surplus.matters(now)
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
	steadyReports uint8         // reports since its demand last rose by half
	leased        bool          // it has a lease
	silent        bool          // its lease expired without being released
	recalled      bool          // it was asked in this period to report at once; its lease stays
	entryID       uint16        // the low bits of wire.Report.EntryID
	waiting       uint16        // tokens or slots that its waiting and denied requests need
	demand        float32       // tokens/s, or slots
	seq           int64         // of the latest report
	charged       int64         // the part of the node's admitted tokens that is charged
	tokens        float64       // leased with the latest report; if silent, what it may have used
	rate          float64       // leased, tokens/s or slots; if silent, what it was
	reportedAt    time.Duration // when its latest report arrived
}

func (holder *leaseholder) process() peers.Process {
	return peers.Process{ID: holder.node, Incarnation: holder.incarnation}
}

func (holder *leaseholder) setWaiting(amount float64) {
	holder.waiting = uint16(min(max(amount, 0), math.MaxUint16))
}

// meshState is what a home needs to know of the mesh when it processes a report.
type meshState struct {
	liveFraction    float64 // part of the known nodes that can be reached; a higher one applies later
	fractionRising  bool    // a higher liveFraction is known but does not apply yet
	known           int     // nodes that count as members
	noRecentFailure bool
	noRecentChange  bool
	maybePartition  bool // nodes failed recently and more may follow: a crash and a partition begin alike
	standIn         bool // this node is not the home, but answers because some node cannot reach the home
	period          time.Duration
	peers           *peers.Set
	audit           *audit
	live            []*peers.Peer
	draining        []*peers.Peer
	reachable       int  // as in membership
	unanswering     int  // see peers.Set.Unanswering
	changesInOrder  bool // as in membership
	meetsNodes      bool // this node has just joined, and heard of another node a moment ago
}

// inheritedLease returns what a former home has leased to the sender of r. A standing share is claimed in the
// same way, but is no sign of a former home.
func inheritedLease(r *wire.Report) float64 {
	if r.Standing {
		return 0
	}
	return r.Claim
}

// newKeyPool returns the token pool of a key whose home this node has just become. If another node
// may have been the home and could not hand over, the pool starts with one node's part of
// the burst, and leases that nodes report are continued.
func newKeyPool(now time.Duration, l *Limit, claim float64, mesh *meshState) *keyPool {
	pool := fullKeyPool(now, l)
	if claim > 0 || mesh.standIn || !mesh.noRecentFailure {
		pool.startRecovery().oldLeasesUntil = now + leaseTTL
		pool.bucket.tokens = initialBurst * l.Burst / float64(mesh.known) // nodes may admit their initial tokens without an answer
		if mesh.standIn || mesh.liveFraction < 1 {                        // the other home may have given out the whole burst, and may still run
			pool.bucket.tokens = min(pool.bucket.tokens, l.mostGuessed(mesh.known))
		}
	}
	if l.durable() {
		pool.startRecovery().needsRecords, pool.bucket.tokens = true, 0
	} else if mesh.standIn && mesh.liveFraction == 1 {
		pool.startRecovery().assumedUsed = l.Burst - pool.bucket.tokens
	}
	return pool
}

// dropAssumedUse fills a pool that has just begun as a stand-in, when it turns out that the home has left in good order.
// A report has then only overtaken the home's farewell, and the handover says what was really used.
func (pool *keyPool) dropAssumedUse(now time.Duration) {
	rec := pool.recovering
	if rec == nil || rec.assumedUsed <= 0 || now >= rec.oldLeasesUntil {
		return
	}
	pool.bucket.tokens = min(pool.bucket.tokens+rec.assumedUsed, pool.capacity())
	pool.usedUp = false
	rec.assumedUsed = 0
	rec.oldLeasesUntil = 0
}

// assumeLostCount limits a new pool to the excess that is allowed during a failure, because the former home may
// have given out the whole burst.
func (pool *keyPool) assumeLostCount() {
	pool.followsFailure = true
	pool.bucket.tokens = min(pool.bucket.tokens, max(1, pool.limit.mostGuessed(1)))
}

// fullKeyPool returns a full pool without leases.
func fullKeyPool(now time.Duration, l *Limit) *keyPool {
	pool := &keyPool{limit: l, lastReport: now, bucket: bucket{l.Burst, now}, auditBucket: bucket{l.Burst, now}}
	pool.holders = pool.firstHolder[:0]
	return pool
}

// findHolder returns the leaseholder of a node. created is true if it is new.
func (pool *keyPool) findHolder(node peers.ID) (holder *leaseholder, created bool) {
	i, ok := slices.BinarySearchFunc(pool.holders, node, func(holder leaseholder, n peers.ID) int { return cmp.Compare(holder.node, n) })
	if !ok {
		pool.holders = slices.Insert(pool.holders, i, leaseholder{node: node})
	}
	return &pool.holders[i], !ok
}

// budget is the rate that this home may lease in total.
func (pool *keyPool) budget(mesh *meshState) float64 {
	l := pool.limit
	whole, isolated := l.whole(), l.Isolated
	rec := pool.recovery()
	r := whole
	if !l.Open {
		r = min(whole, l.sideBudget(mesh.liveFraction)+rec.healingRate)
	}
	if !l.Open && (mesh.standIn || mesh.maybePartition && rec.adoptedRate > 0) {
		standing := l.standingShare(mesh.known) * int64(len(mesh.live)) // the other home reserves these too
		r = min(r, pool.standInBudget(whole, mesh)+float64(standing))
	}
	switch { // hold back what silent nodes may still use
	case pool.silentHolders > 1 || l.Slots > 0: // probably a partition, or slots that may still be in use
		r = min(r, whole-rec.silentRate)
	case pool.silentHolders == 1: // probably a crash
		r -= isolated * whole / float64(mesh.known)
	}
	if mesh.unanswering > 0 && !l.Open {
		answering := float64(max(1, mesh.reachable-mesh.unanswering)) / float64(mesh.known)
		standing := l.standingShare(mesh.known) * int64(mesh.unanswering) // standingReserve still includes these
		r = min(r, l.sideBudget(answering)+float64(standing))
	}
	return r
}

// standInBudget is the budget while another node may also be serving the key: only what
// nodes reported as leased by it.
func (pool *keyPool) standInBudget(whole float64, mesh *meshState) float64 {
	isolated, here := pool.limit.Isolated, float64(pool.liveHolders)/float64(mesh.known)
	switch {
	case here > 0.5: // most nodes report here; another home, if there is one, serves the others
		return whole * usableShare(here, isolated)
	case pool.liveHolders < 2 && mesh.standIn: // no other node reports here: this one may be cut off
		return isolated * whole / float64(mesh.known)
	default:
		return pool.recovery().adoptedRate
	}
}

// fillPool adds to the pool what was not leased until now. If the budget has just
// fallen, leased rates can exceed it, and the pool shrinks.
func (pool *keyPool) fillPool(now time.Duration, budget float64) {
	pool.bucket.fill(now, budget-pool.leasedRate, pool.capacity())
}

// capacity is the most tokens that the pool can hold: the burst, less what is reserved
// for the other sides of a partition.
func (pool *keyPool) capacity() float64 {
	rec := pool.recovery()
	switch rec.othersPart {
	case 0:
		return pool.limit.Burst - rec.reserved
	case 1:
		return 0
	default: // a side that may use the limit at all must be able to collect a whole token
		return max(1, math.Round(pool.limit.Burst*(1-rec.othersPart)))
	}
}

// divideBurst reduces the pool to this side's part of the burst during a partition. Otherwise each side would grant
// the whole burst.
func (pool *keyPool) divideBurst(mesh *meshState) {
	l := pool.limit
	othersPart := 0.0
	switch {
	case l.durable():
		pool.reserveForOthers(mesh)
	case !l.Open:
		othersPart = 1 - usableShare(mesh.liveFraction, l.Isolated)
	}
	if othersPart != pool.recovery().othersPart {
		pool.startRecovery().othersPart = othersPart
		pool.bucket.tokens = min(pool.bucket.tokens, pool.capacity())
	}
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
			holder.demand, holder.leased, holder.silent = 0, false, true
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
	pool.liveHolders, pool.silentHolders, pool.leasedRate, pool.demand = 0, 0, 0, 0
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
func (pool *keyPool) maxDebt(budget float64) float64 {
	return debtSeconds*max(budget, 0) + pool.limit.Burst*(1+initialBurst)
}

// acceptReport does what the reports on tokens and on slots have in common. It brings the pool up to date, and returns
// the sender's leaseholder and the budget. holder is nil for a late or repeated report.
func (pool *keyPool) acceptReport(now time.Duration, from peers.Process, r *wire.Report, mesh *meshState) (holder *leaseholder, budget float64) {
	if now/mesh.period != pool.lastReport/mesh.period {
		pool.expireLeases(now, mesh)
	}
	pool.lastReport = now
	if pool.recovering != nil && !mesh.fractionRising {
		pool.recovering.healingRate = 0
	}
	holder, created := pool.findHolder(from.ID)
	entryID := uint16(r.EntryID)
	switch {
	case !created && (from.Incarnation < holder.incarnation || (from.Incarnation == holder.incarnation && r.Seq <= holder.seq)):
		return nil, 0
	case created || from.Incarnation > holder.incarnation || (r.EntryID != 0 && entryID != holder.entryID):
		// The node or its entry is new: what the previous one had leased counts as
		// spent, and the counter starts at Base.
		*holder = leaseholder{node: from.ID, incarnation: from.Incarnation, charged: r.Base, entryID: entryID, reportedAt: now}
		pool.updateSums()
	}
	mayHaveOtherHome := mesh.standIn || mesh.maybePartition
	if mayHaveOtherHome && inheritedLease(r) > 0 && !holder.leased {
		pool.startRecovery().adoptedRate += r.Claim
	} else if !mayHaveOtherHome && pool.recovering != nil {
		pool.recovering.adoptedRate = 0
	}
	budget = pool.budget(mesh)
	pool.fillPool(now, budget)
	return holder, budget
}

// noteHealing adds a lease from the other side of a healed partition to the budget, and reports whether r has such a lease.
func (pool *keyPool) noteHealing(r *wire.Report, mesh *meshState) bool {
	if inheritedLease(r) == 0 || !mesh.fractionRising {
		return false
	}
	pool.startRecovery().healingRate += r.Claim
	return true
}

// applyReport processes a node's report on a limit with tokens, and returns the answer. ok is false for a late or
// repeated report. If the node gets too little, recall names another node that should
// report at once, because it holds more than its share.
func (pool *keyPool) applyReport(now time.Duration, from peers.Process, r *wire.Report, mesh *meshState) (g wire.Grant, recall peers.ID, ok bool) {
	holder, budget := pool.acceptReport(now, from, r, mesh)
	if holder == nil {
		return g, 0, false
	}
	pool.divideBurst(mesh)
	if inheritedLease(r) > 0 && (!mesh.changesInOrder || pool.limit.durable()) { // see leasedTokens
		pool.adoptLease(now, holder, r)
	}
	if pool.noteHealing(r, mesh) {
		budget = pool.budget(mesh)
	}
	returned := pool.chargeUsage(now, holder, r, mesh.audit, budget)
	if r.Release {
		holder.leased, holder.demand, holder.rate, holder.tokens = false, 0, 0, 0
		pool.updateSums()
		pool.usedUp = pool.usedUp && pool.demand > budget
		return wire.Grant{Key: r.Key, Seq: r.Seq, Count: r.Count, Released: true}, 0, true
	}
	if pool.isOverdrawn(now) {
		deny := min(pool.recovering.overdraft.timeUntil(now, pool.limit, pool.bucket.tokens, 1), 5*mesh.period)
		return wire.Grant{Key: r.Key, Seq: r.Seq, Count: r.Count, Deny: deny}, 0, true
	}
	pool.payOverdraft(now)
	if r.Starving {
		holder.setWaiting(float64(r.Want))
	}
	if pool.phaseAt(now) == learning { // the former home may have used up the pool
		holder.rate = max(0, min(r.Claim, budget-pool.leasedRate))
		pool.leasedRate += holder.rate
		return wire.Grant{Key: r.Key, Seq: r.Seq, Count: r.Count, Rate: holder.rate}, 0, true
	}
	pool.updateUsedUp(now, budget, mesh)
	alloc := pool.allocationFor(now, holder, r, mesh, budget)
	g = pool.grantLease(holder, r, &alloc, mesh.period, returned)
	if alloc.underserved {
		recall = pool.recallCandidate(now, holder, budget)
	}
	return g, recall, true
}

// adoptLease continues a lease that a former home granted. Usage up to now was charged
// there.
func (pool *keyPool) adoptLease(now time.Duration, holder *leaseholder, r *wire.Report) {
	if pool.recovering != nil { // an orderly handover would not include this use
		pool.recovering.assumedUsed -= float64(max(0, r.Count-max(holder.charged, r.Base)))
	}
	holder.charged = max(holder.charged, r.Count)
	holder.tokens, holder.rate, holder.reportedAt, holder.leased, holder.silent = 0, r.Claim, now, true, false
	pool.updateSums()
}

// chargeUsage charges what the node admitted since its last report and returns unused
// tokens to the pool. It returns how many came back.
func (pool *keyPool) chargeUsage(now time.Duration, holder *leaseholder, r *wire.Report, a *audit, budget float64) (back float64) {
	out := holder.tokens
	if holder.leased {
		out += holder.rate * (now - holder.reportedAt).Seconds()
	}
	if out > 0 { // what another home has charged meanwhile may have come from this lease
		out = max(0, out-float64(max(0, r.Base-holder.charged)))
	}
	used := max(r.Count-max(holder.charged, r.Base), 0) // up to Base, a former home has charged it
	a.record(now, pool, holder, used)
	pool.charged += used
	back = out - float64(used)
	pool.bucket.tokens = max(min(pool.bucket.tokens+back, pool.capacity()), -pool.maxDebt(budget))
	if r.Demand > 1.5*float64(holder.demand) {
		holder.steadyReports = 0
	} else {
		holder.steadyReports = min(holder.steadyReports+1, 100)
	}
	holder.seq, holder.charged, holder.demand, holder.reportedAt = r.Seq, r.Count, float32(r.Demand), now
	holder.tokens, holder.rate, holder.leased, holder.silent, holder.recalled = 0, 0, true, false, false
	holder.waiting = 0
	pool.updateSums()
	return max(0, back)
}

// recallCandidate returns the node furthest above its fair share of the rate, or 0. Each
// node is recalled once per period. Its lease stays until it reports.
func (pool *keyPool) recallCandidate(now time.Duration, starving *leaseholder, budget float64) peers.ID {
	if pool.demand <= 0 {
		return 0
	}
	var candidate *leaseholder
	maxExcess := 0.25 * float64(starving.demand) / pool.demand * budget * (1 - unleasedShare)
	for i := range pool.holders {
		holder := &pool.holders[i]
		excess := holder.rate - budget*float64(holder.demand)/pool.demand
		if holder.leased && holder != starving && !holder.recalled && now-holder.reportedAt > 5*time.Millisecond && excess > maxExcess {
			candidate, maxExcess = holder, excess
		}
	}
	if candidate == nil {
		return 0
	}
	candidate.recalled = true
	return candidate.node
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
		pool.startRecovery().surplus = overdraft{tokens: surplus, until: now + fromSeconds(surplus/max(from.Rate, to.Rate))}
	}
	pool.bucket.tokens = kept - leased
	pool.auditBucket.tokens = max(0, pool.auditBucket.tokens+change)
	if pool.recovering != nil {
		pool.recovering.adoptedRate *= rate
		pool.recovering.healingRate *= rate
		pool.recovering.reserved = max(0, rec.reserved+change*(1-rec.localShare))
	}
	pool.updateSums()
}
