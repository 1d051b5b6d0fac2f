package quota

import (
	"time"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// callState is what a node keeps for a key that gets calls: asks with ChargeCall.
type callState struct {
	// overdraft belongs to the calls that this node has decided without the home.
	overdraft   overdraft
	rejectUntil time.Duration // until then, plain calls are rejected without asking the home
	nextToken   time.Duration // when the home expects to have a token again
	admitted    int64         // tokens that the home has admitted for this node
	// demand measures the calls that were decided by an answer of the home. Only KeyStatus uses it.
	demand demand

	// open is used only if the limit is Local.
	open openReservations

	// plainCalls counts the plain calls in the second that ends at countedUntil.
	plainCalls   int
	countedUntil time.Duration
	hotUntil     time.Duration // see countPlainCall
}

// countPlainCall counts a plain call. It reports whether there were more than MaxCallRate of them in
// this second or in the previous second.
func (c *callState) countPlainCall(now time.Duration) (isHot bool) {
	if now >= c.countedUntil {
		c.plainCalls = 0
		c.countedUntil = now + time.Second
	}
	c.plainCalls++
	if c.plainCalls > MaxCallRate {
		c.hotUntil = c.countedUntil + time.Second
	}
	return now < c.hotUntil
}

// call is Take for calls. The home of the key decides, so the answer is the same at every node. Leases
// serve the plain calls of a hot key at a large limit, and all calls while the home cannot be asked.
func (e *Engine) call(now time.Duration, ask Cost) Decision {
	members := e.membership.Load()
	en, first := e.lockForCall(now, ask, members)
	d, decided := en.decideCall(now, &ask, members.period)
	mayUseLease := ask.isPlainCall() && ask.Limit.Rate > MaxCallRate && members.Known > 1
	isHot := mayUseLease && en.calls().countPlainCall(now)
	ask.Key = en.key // it is the shared key if the table is full
	en.mu.Unlock()
	if !decided && !isHot {
		d, decided = e.askHome(now, ask)
	}
	if !decided {
		d = e.callByLease(now, ask)
		e.takeDeposit(now, ask, &d)
	}
	d.First = first
	return d
}

// lockForCall returns the locked entry of ask. first reports whether this is its first call.
func (e *Engine) lockForCall(now time.Duration, ask Cost, members *membership) (en *entry, first bool) {
	var room [1]lockedAsk
	en = e.table.lockEntries(now, []Cost{ask}, members, room[:0])[0].entry
	first = en.calls() == nil
	if first {
		en.extend().calls = new(callState)
	}
	return en, first
}

// decideCall decides on the calls that need neither the home nor a lease.
func (e *entry) decideCall(now time.Duration, ask *Cost, period time.Duration) (d Decision, decided bool) {
	e.requests.add(now)
	switch l := e.limit; {
	case l.Local:
		c := e.calls()
		call := ask.asCall()
		answer, taken := answerCall(now, l, &e.bucket, l.Burst, &c.overdraft, &call)
		if l.Reserves {
			c.open.apply(now, &call, &answer, e.bucket.tokens-c.overdraft.at(now))
		}
		e.admitted += int64(max(0, taken))
		e.lastRequest = now
		return ask.decisionBy(l, &answer), true
	case ask.isPlainCall() && now < e.calls().rejectUntil:
		e.calls().demand.add(now, 1, period)
		return decisionOf(l, &wire.Answer{RetryAfter: e.calls().nextToken - now}), true
	}
	return d, false
}

// answerCall decides on a call and charges b, which holds at most capacity tokens.
func answerCall(
	now time.Duration,
	l *Limit,
	b *bucket,
	capacity float64,
	o *overdraft,
	call *wire.Call,
) (a wire.Answer, taken float64) {
	a.Allowed, taken = o.decide(now, l, b.tokens, call.Cost, call.Plain)
	if a.Allowed && call.Deposit > 0 { // what the bucket lacks becomes an overdraft, which a refund repays first
		_, deposited := o.decide(now, l, b.tokens-taken, call.Deposit, false)
		taken += deposited
	}
	b.tokens = min(b.tokens-taken, capacity)
	if a.Allowed {
		a.Remaining = int64(max(0, b.tokens-o.at(now)+epsilon))
	} else {
		a.RetryAfter = o.timeUntil(now, l, b.tokens, call.Cost)
		a.NextToken = o.timeUntil(now, l, b.tokens, 1)
	}
	return a, taken
}

func decisionOf(l *Limit, a *wire.Answer) Decision {
	d := Decision{Limit: l, Remaining: a.Remaining, Reset: l.refillTime(l.Burst - float64(a.Remaining))}
	if !a.Allowed {
		d.Verdict = Deny
		d.RetryAfter = a.RetryAfter
	}
	return d
}

// decisionBy returns the decision of an answer to a.
func (a *Cost) decisionBy(l *Limit, answer *wire.Answer) Decision {
	d := decisionOf(l, answer)
	if answer.Allowed {
		d.Deposit = a.Deposit
	}
	return d
}

// takeDeposit charges the deposit of a reservation that this node has allowed without the home. The home learns of it
// with the next report.
func (e *Engine) takeDeposit(now time.Duration, ask Cost, d *Decision) {
	if d.Verdict != Allow || d.Deposit == ask.Deposit {
		return
	}
	members := e.membership.Load()
	en, _ := e.lockForCall(now, ask, members)
	defer en.mu.Unlock()
	en.spend(ask.Deposit)
	en.requestReport(now, members.period)
	d.Flush = e.notify(en, now, members.period) || d.Flush
	d.Deposit = ask.Deposit
	d.Remaining = max(0, d.Remaining-ask.Deposit)
}

// askHome has the home of the key decide on a call. If the home is another node or holds the call, the verdict is Wait.
// ok is false if the home cannot be asked.
func (e *Engine) askHome(now time.Duration, ask Cost) (d Decision, ok bool) {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	members := e.membership.Load()
	home := members.homeOf(ask.Key)
	call := ask.asCall()
	wait := ask.Limit.longestWait()
	isHeld := home == e.self && wait > 0 && e.mustHold(now, &call)
	switch {
	case e.leaving || (ask.Limit.Open && members.FractionInForce(now) < 0.5):
		return d, false
	case isHeld:
	case home == e.self:
		dueRecords := len(e.homes.dueRecords)
		answer := e.serveCall(now, &call)
		if answer.Declined {
			return d, false
		}
		d = e.applyAnswer(now, ask, home, &answer)
		d.Flush = (e.outbox.queued > 0 || len(e.homes.dueRecords) > dueRecords) && !e.pollsBy(now+coalesceFor)
		return d, true
	case !home.AnswersCalls(now, wait) || !e.outbox.hasRoomForCall(now):
		return d, false
	}
	e.waitMu.Lock()
	defer e.waitMu.Unlock()
	if e.waitQueue.isFull(false) {
		return d, false
	}
	w := e.sendCall(now, ask, home)
	return Decision{
		Verdict: Wait,
		Limit:   ask.Limit,
		Ticket:  w.ticket,
		Until:   w.latest + e.epoch,
		Flush:   !e.pollsBy(now + coalesceFor),
	}, true
}

// sendCall sends a call, and returns the waiter for its answer. A call to this node itself is held for the next Poll.
// waitMu is locked.
func (e *Engine) sendCall(now time.Duration, ask Cost, home *peers.Peer) *waiter {
	wait := ask.Limit.longestWait()
	w := e.waitQueue.add(now, now+min(wait, minCallGap), 0, []Cost{ask})
	w.latest = now + wait
	w.asked = home
	w.askedAt = now
	call := w.callTo(home)
	if home == e.self {
		e.heldCalls = append(e.heldCalls, heldCall{home, call, now})
	} else {
		e.outbox.queueCall(home.ID, call)
	}
	return w
}

// asCall returns the message for a call, without its ID.
func (a *Cost) asCall() wire.Call {
	return wire.Call{
		Key:     uint64(a.Key),
		Limit:   uint64(a.Limit.id()),
		Cost:    a.Amount,
		Plain:   a.isFreeIfDenied(),
		Deposit: a.Deposit,
	}
}

// callTo returns the message for the call that w waits for. The call loses its deposit if the home cannot take it.
func (w *waiter) callTo(home *peers.Peer) wire.Call {
	if home.LacksDeposits {
		w.asks[0].Deposit = 0
	}
	call := w.asks[0].asCall()
	call.ID = uint64(w.ticket)
	return call
}

// askNewHome sends a declined call to the new home of its key. It returns false if the key has not moved, or if that
// home cannot be asked.
func (e *Engine) askNewHome(now time.Duration, w *waiter) bool {
	home := e.membership.Load().homeOf(w.asks[0].Key)
	switch {
	case home == w.asked || e.leaving:
		return false
	case home == e.self:
		e.heldCalls = append(e.heldCalls, heldCall{home, w.callTo(home), w.since}) // the next Poll serves it
	case home.AnswersCalls(now, w.latest-now) && e.outbox.hasRoomForCall(now):
		e.outbox.queueCall(home.ID, w.callTo(home))
	default:
		return false
	}
	w.asked = home
	w.isDeclined = false
	w.askedAt = now
	return true
}

// repeatCall sends a call again whose answer is overdue, as long as the home would recognize it. A declined call
// goes to the new home as soon as this node knows of it. So does an overdue call whose home has left.
func (e *Engine) repeatCall(now time.Duration, w *waiter, lastTicket Ticket) {
	gap := max(minCallGap, w.asked.RoundTrip.Mean()+minWait)
	isOverdue := now >= max(w.askedAt, w.repeatedAt)+gap
	needsNewHome := w.isDeclined || (isOverdue && w.asked.State == peers.Left)
	if needsNewHome && e.askNewHome(now, w) {
		return
	}
	if !isOverdue || w.asked == e.self {
		return
	}
	mayBeForgotten := lastTicket-w.ticket >= peers.MaxRecentCalls
	if mayBeForgotten || !e.outbox.hasRoomForCall(now) {
		return
	}
	e.outbox.queueCall(w.asked.ID, w.callTo(w.asked))
	w.repeatedAt = now
}

// receiveAnswer resolves the call that an answer is for, unless the answer is repeated.
func (e *Engine) receiveAnswer(now time.Duration, from *peers.Peer, answer *wire.Answer) {
	if answer.Busy {
		from.NoteBusy(now)
	}
	if isMoveNotice(answer) {
		e.movesUntil = now + answer.RetryAfter
	}
	e.waitMu.Lock()
	w := e.waitQueue.waiting[Ticket(answer.ID)]
	e.waitMu.Unlock()
	if w == nil {
		e.receiveLateAnswer(now, from, answer)
		return
	}
	if w.asked != from || w.asks[0].Key != Key(answer.Key) {
		return
	}
	mayHaveBeenHeld := w.isAbandoned || w.since < e.movesUntil
	if from != e.self && !mayHaveBeenHeld { // a repeated call makes the sample too long, which is safe
		from.RoundTrip.Sample(now - w.askedAt)
		e.peers.RoundTrips.Sample(now - w.askedAt)
	}
	var d Decision
	switch ask := w.asks[0]; {
	case !answer.Declined && ask.Charge == ChargeBack: // see returnCredit
	case !answer.Declined:
		d = e.applyAnswer(now, ask, from, answer)
	case e.askNewHome(now, w):
		return
	case isMoveNotice(answer) && ask.Limit.needsCount(true):
		w.isDeclined = true
		return
	case ask.Charge == ChargeReservation && float64(ask.Amount) > e.homes.mostUnused(now, ask.Key, ask.Limit):
		// The estimate for a key without recent requests would be a full pool.
		d = decisionOf(ask.Limit, &wire.Answer{RetryAfter: time.Second})
	default:
		d = e.callByEstimate(now, ask)
	}
	e.waitMu.Lock()
	defer e.waitMu.Unlock()
	e.waitQueue.resolve(w, d)
}

// applyAnswer notes what the answer of a home says about the pool, and returns the decision.
func (e *Engine) applyAnswer(now time.Duration, ask Cost, home *peers.Peer, answer *wire.Answer) Decision {
	members := e.membership.Load()
	en, _ := e.lockForCall(now, ask, members)
	defer en.mu.Unlock()
	c := en.calls()
	en.lastRequest = now
	en.poolLevel = float64(answer.Remaining) / en.limit.Burst
	if !en.isLeased {
		en.homeNode = home
		en.rate = 0
	}
	c.demand.add(now, max(0, ask.Amount), members.period)
	c.demand.estimate(now)
	// A rejection is remembered only briefly, because a refund may arrive at another node.
	// If a token is left, the deadline must be zero and not now: a concurrent call may have read the clock earlier.
	c.nextToken = now + answer.NextToken
	c.rejectUntil = 0
	if answer.NextToken > 0 {
		c.rejectUntil = now + min(answer.NextToken, members.period)
	}
	if answer.Allowed {
		c.admitted += max(0, ask.Amount) + ask.Deposit
	}
	if !answer.Allowed || !en.isLeased { // the initial tokens were a guess that the pool is full
		en.bucket.tokens = min(en.bucket.tokens, float64(answer.Remaining)/float64(members.Known))
	}
	d := ask.decisionBy(ask.Limit, answer)
	d.Degraded = members.FractionInForce(now) < 1
	return d
}

// callByLease decides on a call as on any other request, by the lease of this node.
func (e *Engine) callByLease(now time.Duration, ask Cost) Decision {
	en, _ := e.lockForCall(now, ask, e.membership.Load())
	overdrawn := en.calls().overdraft.at(now)
	isCovered := overdrawn == 0 || float64(en.remaining())-overdrawn >= float64(ask.Amount)
	en.mu.Unlock()
	if ask.Amount < 1 || !isCovered {
		return e.callByEstimate(now, ask)
	}
	d := e.take(now, []Cost{ask})
	if d.Verdict == Deny && !ask.isFreeIfDenied() {
		return e.callByEstimate(now, ask)
	}
	return d
}

// callByEstimate decides on a call that neither the home nor a lease has covered. It goes by what
// the pool last had. What it charges reaches the home with the next report.
func (e *Engine) callByEstimate(now time.Duration, ask Cost) Decision {
	d, _ := e.chargeByEstimate(now, ask)
	return d
}

// chargeByEstimate is callByEstimate, and also returns the tokens that it has charged. They are negative for a refund.
func (e *Engine) chargeByEstimate(now time.Duration, ask Cost) (d Decision, charged int64) {
	members := e.membership.Load()
	en, _ := e.lockForCall(now, ask, members)
	defer en.mu.Unlock()
	o := &en.calls().overdraft
	left := float64(en.remaining())
	// In a partition every side would go by the same estimate, so there only leases admit a cost.
	isTrusted := now >= en.denyUntil
	if isTrusted && ask.Amount != 0 {
		isTrusted = !en.homeUnreachable(now) && members.FractionInForce(now) == 1
	}
	isTrusted = isTrusted && !en.exceedsShare(ask.Amount, members)
	allowed, taken := o.decide(now, en.limit, left, ask.Amount, ask.isFreeIfDenied())
	switch {
	case taken > 0:
		en.spend(int64(taken))
	case taken < 0:
		en.refund(int64(-taken))
	}
	isCovered := allowed && isTrusted
	if ask.Amount >= 0 && !en.failsOpen(now, members) && (!isCovered || left < 1) {
		d.Verdict = Deny
	}
	en.lastRequest = now
	en.demand.add(now, 1, members.period) // keeps the reports going, and with them the estimate
	en.requestReport(now, members.period)
	d.Flush = e.notify(en, now, members.period)
	en.describe(&d, now, max(0, ask.Amount), members)
	if d.Verdict == Deny {
		d.RetryAfter = max(d.RetryAfter, o.timeUntil(now, en.limit, left-taken, ask.Amount))
	}
	return d, int64(taken)
}

// settleCall completes the outcome of a call that has waited, for its home or for a lease.
func (e *Engine) settleCall(now time.Duration, w *waiter) {
	ask := w.asks[0]
	missedMove := w.timedOut && !w.isAbandoned && e.waitsForMove(now, w, &ask)
	askedOtherNode := w.asked != nil && w.asked != e.self
	if askedOtherNode && w.timedOut && !missedMove {
		w.asked.NoteMissedCall() // further calls use leases
	}
	var charged int64
	switch {
	case w.asked != nil && (missedMove || w.isCanceled):
		e.keepDelivering(now, *w)
	case w.timedOut && ask.isFreeIfDenied():
		e.decideLate(now, w)
	case w.timedOut, w.asked == nil && w.answer.Verdict == Deny && !ask.isFreeIfDenied():
		w.answer, charged = e.chargeByEstimate(now, ask)
	}
	if w.timedOut && w.asked != nil {
		e.expectLateAnswer(w, charged)
	}
	if missedMove {
		w.answer = decisionDuringMove(&ask)
	}
	if !w.isCanceled {
		e.takeDeposit(now, ask, &w.answer)
	}
}
