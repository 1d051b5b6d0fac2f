package quota

import (
	"math"
	"sync"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
)

// entry is a key as a node uses it. There may be 200,000 entries, so it is kept small:
// the order of fields avoids padding, and what every request uses comes first.
type entry struct {
	mu    sync.Mutex // guards all fields but key
	key   Key
	limit *Limit
	slots *slotLease  // for concurrency limits, whose bucket stays empty
	extra *extraState // nil for most keys

	evicted      bool  // removed from the table
	reportQueued bool  // in the outbox
	scheduled    bool  // on the timer wheel
	wakePending  bool  // on the list of the next Poll
	maxCost      int32 // the most expensive request since the last release

	tokenLease
	demand      demand
	requests    meter
	lastRequest time.Duration
	reportState

	// homeNode is the node that granted the last lease.
	homeNode *peers.Peer
}

// extraState is the part of an entry that only few keys need.
type extraState struct {
	calls   *callState // nil until the key gets an ask with ChargeCall
	waiters []*waiter

	busyUntil time.Duration // no request goes by the ledger before then: see isBusyElsewhere
}

// extend returns the extra state for writing, and creates it if there is none.
func (e *entry) extend() *extraState {
	if e.extra == nil {
		e.extra = new(extraState)
	}
	return e.extra
}

// calls returns nil until the key gets an ask with ChargeCall.
func (e *entry) calls() *callState {
	if e.extra == nil {
		return nil
	}
	return e.extra.calls
}

// busyUntil returns zero unless the key has been busy at other nodes.
func (e *entry) busyUntil() time.Duration {
	if e.extra == nil {
		return 0
	}
	return e.extra.busyUntil
}

// tokenLease is what a node may admit for a key without asking its home.
type tokenLease struct {
	isLeased  bool
	saturated bool  // more reports would not help: see wire.Grant
	isPrepaid bool  // all unreported tokens came from the lease, so the home has taken them out of its pool
	released  bool  // the lease was given back, and the home has not answered yet
	credit    int32 // tokens that were charged and given back, such as for requests that another limit denied later; spent first

	bucket         bucket        // tokens of the lease or, without a lease, what may be admitted before the home answers
	rate           float32       // tokens/s that flow into the lease
	size           float32       // the most tokens that the lease can hold
	poolLevel      float64       // how full the home's pool was at its last answer, 0..1
	denyUntil      time.Duration // the home has no tokens before then
	fallbackTokens float32       // tokens that stay usable when the lease is given back

	// byLedger counts the requests of a monthly quota that were admitted by the ledger since the last report.
	byLedger int32
	// knownUse is a lower bound on the use of a monthly quota: a count of the ledger, plus this node's later requests.
	knownUse int64
}

// newEntry returns the entry of a key that was not in use.
func newEntry(now time.Duration, k Key, l *Limit, members *membership) *entry {
	e := &entry{key: k, limit: l, lastRequest: now}
	e.bucket.filledAt = now
	e.seq = sequenceAt(now)
	e.ackSeq = sequenceAt(now)
	e.demand.since = now
	switch {
	case l.Slots > 0:
		e.slots = newSlotLease()
		e.poolLevel = 1
	case l.Local:
		e.bucket.tokens = l.Burst
	default:
		e.bucket.tokens = initialTokens(l, members.Known)
		e.poolLevel = 1
	}
	return e
}

// initialTokens is what a node may admit for a key before the home answers: its part of
// the burst, as the pool is probably full, up to mostGuessed if further requests can wait.
// If the burst is too small to split or refills slowly, a wrong guess would cost too much:
// then requests wait for the home or, if they may not wait, one is admitted.
func initialTokens(l *Limit, nodes int) float64 {
	u := initialBurst * l.Burst / float64(nodes)
	if l.Hold != 0 && nodes > 1 {
		u = min(u, l.mostGuessed(nodes))
	}
	slow := l.refillsSlowly()
	switch {
	case l.Hold != 0 && (u < 1 || slow):
		return 0
	case slow:
		return 1
	default:
		return max(u, 1)
	}
}

// fill adds the tokens that arrived until now, and ends an expired lease.
func (e *entry) fill(now time.Duration, members *membership) {
	l := e.limit
	if e.isLeased && now > e.leaseEnd() {
		e.isLeased = false
		e.bucket = bucket{filledAt: now} // the home counts all that it leased as spent
	}
	switch {
	case e.slots != nil:
		e.slots.updateShare(now, l, members)
		if e.homeUnreachable(now) {
			e.slots.regainShare()
		}
	case l.Local || (l.Open && e.homeUnreachable(now)):
		e.bucket.fill(now, l.Rate, l.Burst)
	case e.isLeased:
		e.bucket.fill(now, float64(e.rate), float64(e.size))
	default:
		size := initialTokens(l, members.Known)
		if members.FractionInForce(now) < 1 || e.homeUnreachable(now) {
			// A smaller bucket could never collect a whole token.
			size = max(size, 1)
		}
		e.bucket.fill(now, l.Isolated*l.Rate/float64(members.Known), size)
	}
}

// available reports whether cost can be charged now. Call fill first.
func (e *entry) available(now time.Duration, cost int64, members *membership) bool {
	switch {
	case e.slots != nil:
		return e.slots.available(e, now, cost, members)
	case int64(e.credit) >= cost:
		return true
	case e.isLeased || e.limit.Local:
		return e.bucket.has(float64(cost - int64(e.credit)))
	default:
		return now >= e.denyUntil && e.bucket.has(float64(cost-int64(e.credit)))
	}
}

// spend charges cost, which must be available.
func (e *entry) spend(cost int64) {
	e.knownUse += cost
	switch {
	case e.slots != nil:
		e.slots.take(cost)
	case int64(e.credit) >= cost:
		e.credit -= int32(cost)
	default:
		cost -= int64(e.credit)
		e.credit = 0
		e.bucket.tokens -= float64(cost)
		e.admitted += cost
		// A report gives unused tokens back, so all reports must have been answered.
		e.isPrepaid = e.isPrepaid &&
			e.isLeased &&
			e.bucket.has(0) &&
			e.seq == e.ackSeq
	}
}

// isPerRequest reports whether a lease has single tokens and no rate.
func (e *entry) isPerRequest() bool { return e.slots == nil && e.rate == 0 }

// refund gives cost back. As the home may have charged it already, it becomes credit for
// the next request here.
func (e *entry) refund(cost int64) {
	if e.slots != nil {
		e.slots.giveBack(cost)
		return
	}
	e.knownUse = max(0, e.knownUse-cost)
	e.credit = clamp32(min(int64(e.credit)+e.refundByLedger(cost), int64(e.limit.Burst)))
}

// needsReportForCredit reports whether only a new report would return the credit to the home: see returnCredit.
func (e *entry) needsReportForCredit() bool {
	return e.credit > 0 && e.limit.returnsCredit() && !e.isLeased
}

// runningLow reports whether so little is left that a report is due.
func (e *entry) runningLow(members *membership) bool {
	switch {
	case e.limit.Local:
		return false
	case !e.isLeased:
		return !e.hasInitialTokens(members)
	case e.slots != nil:
		return e.slots.runningLow(e)
	default:
		return e.bucket.tokens < float64(e.size)/4
	}
}

// hasInitialTokens reports whether the initial tokens are nearly all there, so that occasional
// requests need no lease.
func (e *entry) hasInitialTokens(members *membership) bool {
	part := initialTokens(e.limit, members.Known)
	return part >= minInitialTokens && e.bucket.tokens >= part*3/4 && e.poolLevel > 0.5
}

// mayAdmitUnanswered reports whether cost may be charged though the home did not answer in time. Each node
// may use its share of what it last knew to be unused, reduced by Limit.Isolated. That is at most
// mostGuessed, but always enough for one request. Otherwise a busy home would have clients refused
// that are far below their limit. mostUnused is what the node knows from other sources than the home's answers.
// If the limit fails open, the node's share is the whole limit.
func (e *entry) mayAdmitUnanswered(now time.Duration, cost int64, mostUnused float64, members *membership) bool {
	l := e.limit
	if e.isUsedUp(now) {
		return false
	}
	if e.slots != nil {
		return e.slots.mayAdmitUnanswered(e, now, cost, members)
	}
	unused := min(e.poolLevel*l.Burst, mostUnused)
	if l.Open {
		return float64(e.admitted-e.charged+cost) <= unused+l.Rate*(now-sentAt(e.ackSeq)).Seconds()
	}
	if e.homeUnreachable(now) && !l.refillsSlowly() {
		return false // fill now provides the node's share
	}
	share := min(l.Isolated*unused/float64(members.Known), max(l.mostGuessed(members.Known), float64(cost)))
	share = max(share, min(unused, float64(cost)))
	return l.Isolated > 0 && float64(e.admitted-e.charged+cost) <= share
}

// rescale adapts the lease to a changed limit, as the home does with its pool.
func (e *entry) rescale(to *Limit) {
	from := e.limit
	e.limit = to
	if *from == *to && e.fullyReported() { // each route table has its own copy of a limit
		return
	}
	e.reportDue = !to.Local
	if from.hasBucketOf(to) {
		return
	}
	tokens, rate := from.shrinkFactors(to)
	change := to.Burst - from.Burst
	unused := max(0, e.poolLevel*from.Burst+change)
	e.poolLevel = unused / to.Burst
	if to.Local {
		e.bucket.tokens = max(0, e.bucket.tokens+change)
	} else {
		e.bucket.tokens = min(e.bucket.tokens*tokens, unused)
	}
	e.fallbackTokens = min(e.fallbackTokens*float32(tokens), float32(unused))
	e.size *= float32(tokens)
	e.rate *= float32(rate)
	e.denyUntil = 0
}

// evictionCost returns how many tokens of usage would be forgotten with the entry. ok is
// false if the entry must stay, because it is in use or waits for an answer.
func (e *entry) evictionCost(now time.Duration, members *membership) (float64, bool) {
	if e.evicted || now-e.lastRequest < idlePeriods*members.period {
		return 0, false
	}
	hasPendingWork := e.hasWaiters() || e.reportQueued || e.wakePending
	if hasPendingWork || e.slots.isInUse() || (e.isLeased && e.slots.hasCededShare()) {
		return 0, false
	}
	e.fill(now, members)
	if e.limit.Local {
		if e.slots != nil {
			return 0, true
		}
		return 1 - e.bucket.tokens/e.limit.Burst, true
	}
	cost := float64(e.admitted - e.charged)
	isUnsettled := e.byLedger > 0 && now-e.lastRequest < ledgerLag
	if e.isLeased || e.isReleasing(now) || isUnsettled {
		cost++
	}
	return cost, true
}

// clamp32 converts n, limited to what an int32 can hold.
func clamp32(n int64) int32 { return int32(min(n, math.MaxInt32)) }
