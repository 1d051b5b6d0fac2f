package quota

import (
	"math"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// reportState is what a node has reported on a key, and what is to be reported.
type reportState struct {
	// ackSeq is the sequence number of the latest answered report. The lease counts from it,
	// and older answers are ignored. Before the first answer it is the time of the entry's
	// first report, as sequenceAt encodes it, and identifies the entry to the home.
	ackSeq int64

	admitted        int64 // tokens since the entry was created
	charged         int64 // the part of admitted that a home has charged
	reportedWaiting int32 // cost of waiting requests in the last report
	answered        bool  // a home has answered a report
	starving        bool  // requests were denied since the last report
	reportDue       bool  // a report is to be sent now
	releaseDue      bool  // the next report also gives the lease back
	// seq is the sequence number of the latest report.
	seq int64
}

// reportedAt is when the last report was sent.
func (s *reportState) reportedAt() time.Duration { return sentAt(s.seq) }

// leaseEnd is when the lease ends. It counts from sending the report that the lease
// answered, so that it ends here before it ends at the home.
func (s *reportState) leaseEnd() time.Duration { return sentAt(s.ackSeq) + leaseTTL }

// isReleasing reports whether a release is repeated: until it is answered, for at most leaseTTL.
func (e *entry) isReleasing(now time.Duration) bool { return e.released && now < e.leaseEnd() }

func (s *reportState) neverReported() bool { return !s.answered && s.seq == s.ackSeq }

// rarelyUsed reports whether a key without a lease had only a single request for a while.
// Then a RELEASE message reports it, because no lease is needed.
func (e *entry) rarelyUsed(now time.Duration, members *membership) bool {
	unreported := e.admitted - e.charged
	hadOneRequest := unreported > 0 && unreported <= int64(e.maxCost)
	isIdle := now-e.lastRequest >= rareUseAfter
	if !hadOneRequest || !isIdle {
		return false
	}
	isReportDue := e.neverReported() || now-e.reportedAt() >= (idlePeriods-1)*members.period
	return isReportDue && e.hasInitialTokens(members)
}

// negligible reports whether cost need not be reported: this node's part of the rate has
// refilled many times as much since the last request. A new key has been idle for forgetIdleKey at least.
func (e *entry) negligible(now time.Duration, cost int64, members *membership) bool {
	pause := now - e.lastRequest
	if cost == 1 && e.admitted == 0 && e.neverReported() && e.calls() == nil {
		pause = forgetIdleKey
	}
	refilled := negligibleShare * e.limit.Rate / float64(members.Known) * pause.Seconds()
	return float64(cost) <= refilled &&
		!e.limit.durable() &&
		e.fullyReported() &&
		e.hasInitialTokens(members)
}

// includeFirstRequest has a key's negligible first request reported after all, if the second request follows before
// its token has refilled. A client that begins with a burst would otherwise get one request too many.
func (e *entry) includeFirstRequest(now, pause time.Duration, members *membership) {
	wasNegligible := e.charged == 1 && e.admitted == 1 && e.neverReported() && !e.limit.durable()
	if wasNegligible && e.limit.Rate*pause.Seconds() < 1 {
		e.charged = 0
		e.demand.add(now, 1, members.period)
	}
}

// fullyReported reports whether the key has no lease, and the home has confirmed all
// usage.
func (e *entry) fullyReported() bool {
	return !e.isLeased &&
		e.slots == nil &&
		e.demand.arrived == 0 &&
		e.admitted == e.charged &&
		e.seq == e.ackSeq
}

// homeUnreachable reports whether the home has not answered for the time of a lease. This
// node may be cut off.
func (e *entry) homeUnreachable(now time.Duration) bool {
	return !e.isLeased && e.seq > e.ackSeq && now > e.leaseEnd()
}

// requestReport requests an urgent report, unless the last one was too recent.
func (e *entry) requestReport(now, period time.Duration) {
	gap := minReportGap
	if e.saturated && e.isLeased && !e.demand.jumped(now) {
		gap = period
	}
	if (now-e.reportedAt() >= gap || e.neverReported()) && now >= e.denyUntil {
		e.reportDue = true
	}
}

// reportWaiters requests another report if more requests wait than the last one covered.
func (e *entry) reportWaiters(now time.Duration) {
	if !e.saturated && now >= e.denyUntil && e.waitingCost() > int64(e.reportedWaiting) {
		e.reportDue = true
	}
}

// mayUseStandIn reports whether another node can act for a home that does not answer. It would not know which slots are
// in use. Its pool also starts with too few tokens for an expensive first request, which mayAdmitUnanswered admits.
// For a long quota it would have no tokens, and its record would repeat what the home charges when it answers again.
func (e *entry) mayUseStandIn(now time.Duration, members *membership) bool {
	isFirst := !e.answered && e.admitted == 0 && !e.homeUnreachable(now)
	isCheap := float64(e.maxCost) <= max(1, e.limit.mostGuessed(members.Known))
	return e.limit.kind() == rateLimit && (isCheap || !isFirst)
}

// formerHomeAnswersBy returns until when the first report to a new home waits for the former home's last answer. The
// report would otherwise repeat the tokens that this answer confirms, and both homes would charge them. The result is
// zero if there are too few tokens to matter.
func (e *entry) formerHomeAnswersBy(home *peers.Peer, members *membership) time.Duration {
	hasMoved := e.reportedAt() <= members.LastChangeAt+sequenceTick
	if !hasMoved || e.seq == e.ackSeq {
		return 0
	}
	former := e.homeNode
	if former == nil || former == home || former.State != peers.Alive {
		return 0
	}
	if float64(e.admitted-e.charged) <= max(1, guessedPart*e.limit.Burst) {
		return 0
	}
	return e.reportedAt() + min(former.RoundTrip.Mean()+minWait, transitTime)
}

// skipPrepaid keeps a new home from charging the tokens of a long quota that came from the former home's lease. The
// former home has charged them when it handed the key over: see chargeLeases.
func (e *entry) skipPrepaid(now time.Duration, home *peers.Peer, members *membership) {
	hasPrepaidQuota := e.isPrepaid && e.limit.durable()
	if hasPrepaidQuota && e.homeNode != home && members.ChangesInOrder(now) {
		e.confirmWithoutLevel(e.admitted)
	}
}

// makeReport returns the next report to homeNode. If a release is due, it ends the lease.
func (e *entry) makeReport(now time.Duration, homeNode *peers.Peer) wire.Report {
	e.demand.estimate(now)
	e.releaseDue = e.releaseDue && !e.isQueue() // the home has asked for a report while only waiting requests are left
	e.releaseDue = e.releaseDue && !e.slots.isInUse()
	next := max(e.seq+1, sequenceAt(now))
	if !e.isLeased && e.seq == e.ackSeq {
		e.ackSeq = next - 1 // no report is unanswered: homeUnreachable counts from this one
	}
	e.seq = next
	waiting := e.waitingCost()
	r := wire.Report{
		Key:      uint64(e.key),
		Limit:    uint64(e.limit.id()),
		Seq:      e.seq,
		Count:    e.admitted,
		Base:     e.charged,
		Demand:   float64(e.demand.rate),
		Want:     max(waiting, int64(e.maxCost), 1),
		Starving: e.starving || waiting > 0,
		Release:  e.releaseDue,
	}
	if !e.answered {
		r.EntryID = e.ackSeq
	}
	if e.slots != nil {
		e.slots.completeReport(&r, e, now, homeNode)
	} else {
		r.Claim = e.formerLease(now, homeNode)
	}
	if e.releaseDue {
		if e.isLeased {
			e.released = true
			e.ackSeq = e.seq - 1 // a late answer to an earlier report must not renew the lease
			e.bucket = bucket{float64(e.fallbackTokens), now}
		}
		e.isLeased = false
		e.rate = 0
		e.maxCost = 0
		e.demand.rate = 0
		r.Demand = 0
	} else {
		e.released = false // a repeated release would give back the lease that this report asks for
	}
	e.reportedWaiting = clamp32(waiting)
	e.starving = false
	e.reportDue = false
	e.releaseDue = false
	return r
}

// formerLease returns the rate or the slots that another node than homeNode has leased to this node. A lease that has
// just ended counts too, because the former home still holds it back.
func (e *entry) formerLease(now time.Duration, homeNode *peers.Peer) float64 {
	if e.homeNode == nil || e.homeNode == homeNode || now >= e.leaseEnd()+partitionDoubt {
		return 0
	}
	return float64(e.rate)
}

// applyGrant processes the home's answer to a report. It returns false for a late,
// repeated or invalid one, which grants nothing.
func (e *entry) applyGrant(now time.Duration, homeNode *peers.Peer, g wire.Grant, members *membership) bool {
	if e.slots != nil {
		return e.slots.applyGrant(e, now, homeNode, &g)
	}
	isValid := e.charged <= g.Count && g.Count <= e.admitted
	isLateAfterRelease := e.released && g.Seq <= e.ackSeq
	if isLateAfterRelease && isValid && e.charged < g.Count {
		e.confirmWithoutLevel(g.Count) // the release may go to a new home, which must not charge these tokens again
	}
	if !e.awaitsGrant(&g) || !isValid {
		return false
	}
	if g.Released {
		e.confirmWithoutLevel(g.Count)
	}
	e.charged = g.Count
	if e.acceptGrant(now, homeNode, &g) {
		e.takeTokens(now, &g, members)
	}
	return true
}

// awaitsGrant reports whether g answers a report of this entry, and is neither late nor repeated.
func (e *entry) awaitsGrant(g *wire.Grant) bool { return e.ackSeq < g.Seq && g.Seq <= e.seq }

// acceptGrant notes that a report is answered, and reports whether g begins a lease.
func (e *entry) acceptGrant(now time.Duration, homeNode *peers.Peer, g *wire.Grant) bool {
	e.ackSeq = g.Seq
	if e.released && g.Released {
		e.ackSeq = e.seq // the later reports only repeat the release
	}
	if e.ackSeq == e.seq {
		e.reportedWaiting = 0 // requests that still wait need another report
	}
	e.answered = true
	e.released = false
	if g.Released || now > e.leaseEnd() {
		return false
	}
	e.isLeased = true
	e.homeNode = homeNode
	e.saturated = g.Saturated
	e.poolLevel = g.Level
	e.rate = float32(g.Rate)
	e.denyUntil = 0
	return true
}

// takeTokens replaces the tokens of the entry with those of a new lease.
func (e *entry) takeTokens(now time.Duration, g *wire.Grant, members *membership) {
	since := max(0, now-sentAt(g.Seq)).Seconds()
	usedSinceReport := float64(e.admitted - g.Count)
	e.bucket = bucket{tokens: g.Tokens + g.Rate*since - usedSinceReport, filledAt: now}
	e.isPrepaid = e.bucket.has(0) && e.limit.chargesAtHandover(g.Tokens)
	e.size = float32(max(g.Tokens, float64(e.maxCost)) + g.Rate*2*members.period.Seconds())
	e.fallbackTokens = float32(math.Floor(initialTokens(e.limit, members.Known)*g.Level + epsilon))
	hasTokenPerNode := g.Level*e.limit.Burst >= float64(members.Known)
	if e.limit.Hold == 0 && hasTokenPerNode { // without Hold, the next request cannot wait for a token
		e.fallbackTokens = max(e.fallbackTokens, 1)
	}
	if g.Deny > 0 {
		e.denyUntil = now + g.Deny
	}
}

// confirmWithoutLevel notes that a home has charged count tokens in all, and subtracts the new ones from the last level.
func (e *entry) confirmWithoutLevel(count int64) {
	e.poolLevel = max(0, e.poolLevel-float64(count-e.charged)/e.limit.Burst)
	e.charged = count
}

// visit runs once in a period for a key in use. It decides whether a report is due, and
// returns when to visit the key again; 0 means after the next request.
func (e *entry) visit(now time.Duration, members *membership) time.Duration {
	e.fill(now, members)
	if e.limit.Local { // only its queue is looked after
		if !e.hasWaiters() {
			return 0
		}
		return members.period
	}
	idle := now-e.lastRequest >= idlePeriods*members.period && !e.slots.isInUse()
	hasUsedLease := e.isLeased && e.admitted > e.charged
	if hasUsedLease && members.ChangesInOrder(now) && e.homeNode != members.homeOf(e.key) {
		e.reportDue = true // the new home would give these tokens out again: see leasedTokens
		return members.period
	}
	if e.isLeased && e.reportedAt() <= members.LastChangeAt && e.homeNode != members.homeOf(e.key) {
		e.reportDue = now >= e.denyUntil // the new home must learn of the lease
		return members.period
	}
	if e.isLeased {
		return e.visitLeased(now, idle && !e.awaitsRetry(now, members), members.period)
	}
	return e.visitUnleased(now, idle, members)
}

func (e *entry) visitUnleased(now time.Duration, idle bool, members *membership) time.Duration {
	noRequests := e.demand.arrived == 0
	switch {
	case noRequests && e.isReleasing(now) && !e.slots.hasCededShare():
		e.reportDue = true
		e.releaseDue = true
	case e.rarelyUsed(now, members):
		e.reportDue = true
		e.releaseDue = true
		return 0
	case !noRequests ||
		e.admitted > e.charged ||
		e.slots.isInUse() ||
		(e.seq > e.ackSeq && !e.released):
		e.reportDue = now >= e.denyUntil
		if idle && now-e.lastRequest > leaseTTL { // neither answers nor requests
			if now-e.lastRequest > forgetUnreported {
				return 0
			}
			return 10 * members.period
		}
	default:
		e.demand.rate = 0
		if !e.hasWaiters() {
			return 0
		}
		e.reportDue = now >= e.denyUntil // requests wait, and their report may be lost
	}
	return members.period
}

func (e *entry) visitLeased(now time.Duration, idle bool, period time.Duration) time.Duration {
	age := now - sentAt(e.ackSeq)
	expiresSoon := age > renewAfter
	switch {
	case idle && !e.hasWaiters() && !e.slots.hasCededShare():
		e.reportDue = true
		e.releaseDue = true
	case e.demand.arrived == 0 &&
		!expiresSoon &&
		e.littleToReport(period) &&
		!e.hasWaiters():
		// No report now: the release after idlePeriods reports this usage.
	case expiresSoon:
		e.reportDue = true
	case e.demand.rate*2 < e.rate && e.bucket.tokens > float64(e.size)/2 && age < slowReportGap:
		// There are more tokens than needed; if that changes, a request will cause a
		// report.
	default:
		e.reportDue = now >= e.denyUntil
		if age > 3*period && e.seq > e.ackSeq { // an answer is overdue: the report may be lost
			return period / 2
		}
	}
	return period
}

// littleToReport reports whether the home would learn next to nothing from another report.
func (e *entry) littleToReport(period time.Duration) bool {
	if e.slots != nil {
		return e.slots.littleToReport(e)
	}
	seconds := float32(period.Seconds())
	poolHalfFull := e.poolLevel > 0.5
	hasTinyLease := e.rate*seconds < 1 && e.bucket.tokens < 2
	return hasTinyLease || (poolHalfFull && e.demand.rate*seconds <= 1)
}

// sequenceTick is the unit of sequence numbers.
const sequenceTick = 100 * time.Microsecond

// sequenceAt is the sequence number of a report sent at now. It encodes the time, so
// that the answer shows how old the report is. Other nodes can use only the difference of two
// numbers. It is never 0.
func sequenceAt(now time.Duration) int64 { return int64(now/sequenceTick) + 1 }

// sentAt is the time that sequenceAt encoded.
func sentAt(seq int64) time.Duration { return time.Duration(seq) * sequenceTick }
