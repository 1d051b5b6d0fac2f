package quota

import (
	"math"
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
)

// waiter is a request that waits for the home of one or more of its keys. Limits that
// allowed it are charged already, and refunded if it is denied. Engine.waitMu guards
// it.
type waiter struct {
	ticket Ticket
	since  time.Duration
	until  time.Duration
	// latest is the time up to which until is extended while the home may still have room.
	latest time.Duration
	// inQueue replaces until if only queues still hold the request back by then. It is zero if the request is in no
	// queue.
	inQueue  time.Duration
	asks     []Cost
	taken    uint32 // bit i: asks[i] is charged
	done     bool
	timedOut bool // no home answered in time
	answer   Decision

	asked       *peers.Peer // the home that was sent a call; nil if the request waits for leases
	askedAt     time.Duration
	repeatedAt  time.Duration // see repeatCall
	isDeclined  bool          // asked has answered that the count is moving
	isCanceled  bool
	isAbandoned bool // the caller has got an outcome already: see keepDelivering
}

// costAt is what the request costs at k.
func (w *waiter) costAt(k Key) (cost int64) {
	for i := range w.asks {
		if w.asks[i].Key == k {
			cost += w.asks[i].cost()
		}
	}
	return cost
}

// take marks the asks of k as charged.
func (w *waiter) take(k Key) {
	for i := range w.asks {
		if w.asks[i].Key == k {
			w.taken |= 1 << i
		}
	}
}

// complete reports whether all asks are charged.
func (w *waiter) complete() bool { return w.taken == 1<<len(w.asks)-1 }

// asksHome reports whether the request waits for the answer of a home, and not only in queues.
func (w *waiter) asksHome() bool {
	for i := range w.asks {
		if w.taken&(1<<i) == 0 && !w.asks[i].Limit.queues() {
			return true
		}
	}
	return false
}

// waitQueue has all waiting requests of a node.
type waitQueue struct {
	last    Ticket
	waiting map[Ticket]*waiter
	// queued counts the waiting requests that may wait long.
	queued int
	// earliest is a lower bound on the deadlines of all waiting requests.
	earliest time.Duration
	resolved []*waiter // answered, to be returned by the next Poll
}

// isFull reports whether no more requests may wait. Those in queues leave room for the others.
func (q *waitQueue) isFull(inQueue bool) bool {
	if inQueue {
		return q.queued >= maxWaiters
	}
	return len(q.waiting)-q.queued >= maxWaiters
}

func (q *waitQueue) add(now, until, inQueue time.Duration, asks []Cost) *waiter {
	q.last++
	w := &waiter{
		ticket:  q.last,
		since:   now,
		until:   until,
		latest:  until,
		inQueue: inQueue,
		asks:    append([]Cost(nil), asks...),
	}
	if len(q.waiting) == 0 || until < q.earliest {
		q.earliest = until
	}
	q.waiting[w.ticket] = w
	if inQueue > 0 {
		q.queued++
	}
	return w
}

// resolve sets the outcome for w, which the next Poll returns.
func (q *waitQueue) resolve(w *waiter, d Decision) {
	if w.done {
		return
	}
	w.done = true
	w.answer = d
	delete(q.waiting, w.ticket)
	if w.inQueue > 0 {
		q.queued--
	}
	q.resolved = append(q.resolved, w)
}

// expire denies requests whose time is over, and appends those to overdue whose wait may be extended. It
// returns when the next request's time ends, or latest, if that is earlier.
func (q *waitQueue) expire(now, latest time.Duration, overdue *[]*waiter) time.Duration {
	if len(q.waiting) == 0 {
		return latest
	}
	if now < q.earliest {
		return min(latest, q.earliest)
	}
	q.earliest = math.MaxInt64
	for _, w := range q.waiting {
		if now >= w.until && now < w.inQueue && !w.asksHome() {
			w.until = w.inQueue
		}
		if now >= w.until && now < w.latest {
			w.until = min(now+minWait, w.latest)
			*overdue = append(*overdue, w)
		}
		if now >= w.until {
			q.timeOut(w)
		} else {
			q.earliest = min(q.earliest, w.until)
		}
	}
	return min(latest, q.earliest)
}

// timeOut ends the wait of a request, which decideLate then decides.
func (q *waitQueue) timeOut(w *waiter) {
	w.timedOut = !w.done
	q.resolve(w, Decision{Verdict: Deny, Limit: w.asks[0].Limit, RetryAfter: time.Second})
}

// ExcusePause gives the requests that wait the time back that they have lost because this process was paused
// between from and now. Call it before Receive and Poll.
//
// After a long pause, the engine also ignores the reports and calls that have piled up meanwhile. Gossip may have
// marked this node as failed, and another home has then charged them already. Otherwise their senders report again.
func (e *Engine) ExcusePause(from, now time.Duration) {
	from -= e.epoch
	now -= e.epoch
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	if now-from >= settleTime {
		e.backlogUntil = now + transitTime
	}
	e.waitMu.Lock()
	defer e.waitMu.Unlock()
	for _, w := range e.waitQueue.waiting {
		lost := max(0, now-max(from, w.since))
		w.latest += lost
		w.until += lost
		if w.inQueue > 0 {
			w.inQueue += lost
		}
	}
}

// redirectWaiters reports at once on the keys that have moved while requests wait, because the former home will not answer.
func (e *Engine) redirectWaiters(last, members *membership) {
	var keys []Key
	e.waitMu.Lock()
	for _, w := range e.waitQueue.waiting {
		for i := range w.asks {
			if w.asked == nil && w.taken&(1<<i) == 0 {
				keys = append(keys, w.asks[i].Key)
			}
		}
	}
	e.waitMu.Unlock()
	slices.Sort(keys)
	for _, k := range slices.Compact(keys) {
		if en := e.table.find(k); en != nil && last.homeOf(k) != members.homeOf(k) {
			en.mu.Lock()
			en.reportDue = true
			e.outbox.queueReport(en)
			en.mu.Unlock()
		}
	}
}

// serveWaiting gives available tokens to the requests that wait at en, in order. en is
// locked.
func (e *Engine) serveWaiting(now time.Duration, en *entry, members *membership) {
	if !en.hasWaiters() {
		return
	}
	e.waitMu.Lock()
	defer e.waitMu.Unlock()
	left := en.waiters()[:0]
	blocked := false
	for _, w := range en.waiters() {
		cost := w.costAt(en.key)
		switch {
		case w.done:
		case !blocked && en.available(now, cost, members):
			en.spend(cost)
			w.take(en.key)
			if w.complete() {
				d := Decision{Verdict: Allow}
				en.describe(&d, now, cost, members)
				e.waitQueue.resolve(w, d)
			}
		case now < en.denyUntil:
			d := Decision{Verdict: Deny}
			en.describe(&d, now, cost, members)
			e.waitQueue.resolve(w, d)
		default:
			blocked = true
			left = append(left, w)
		}
	}
	clear(en.waiters()[len(left):])
	en.setWaiters(left)
	if len(left) == 0 {
		return
	}
	en.reportWaiters(now)
}

// collectResolved adds the outcomes of requests that waited to out, and refunds denied
// ones. It returns when the next waiting request times out, or next if that is earlier.
func (e *Engine) collectResolved(now, next time.Duration, out *Output) time.Duration {
	var overdue []*waiter
	e.waitMu.Lock()
	next = e.waitQueue.expire(now, next, &overdue)
	lastTicket := e.waitQueue.last
	e.waitMu.Unlock()
	e.settleResolved(now, out)
	for _, w := range overdue { // one by one, because each may use up what the node can admit without an answer
		if w.asked != nil {
			e.repeatCall(now, w, lastTicket)
			continue
		}
		if e.waitsLonger(now, w) {
			continue
		}
		e.waitMu.Lock()
		e.waitQueue.timeOut(w)
		e.waitMu.Unlock()
		e.settleResolved(now, out)
	}
	e.waitMu.Lock()
	defer e.waitMu.Unlock()
	if len(e.waitQueue.waiting) > 0 { // keepDelivering may have added a call
		return min(next, e.waitQueue.earliest)
	}
	return next
}

// settleResolved adds the outcomes of the requests whose wait has ended to out.
func (e *Engine) settleResolved(now time.Duration, out *Output) {
	e.waitMu.Lock()
	settled := e.waitQueue.resolved
	e.waitQueue.resolved = nil
	e.waitMu.Unlock()
	for _, w := range settled {
		if w.asks[0].Charge == ChargeBack { // see returnCredit
			continue
		}
		if w.asks[0].isCall() {
			e.settleCall(now, w)
		} else if w.timedOut {
			e.decideLate(now, w)
		}
		if w.answer.Verdict == Deny {
			e.refundAll(w)
		} else if len(w.asks) > 1 {
			e.describeClosest(now, w)
		}
		if !w.isAbandoned {
			e.homes.confirmByLedger(&w.answer, w.asks)
			out.Resolved = append(out.Resolved, Resolved{Ticket: w.ticket, Decision: w.answer})
		}
	}
}

// describeClosest makes the outcome of an allowed request describe the limit with the least left. So far it describes
// the limit whose home has answered last.
func (e *Engine) describeClosest(now time.Duration, w *waiter) {
	members := e.membership.Load()
	for i := range w.asks {
		en := e.table.find(w.asks[i].Key)
		if en == nil {
			continue
		}
		d := Decision{Verdict: Allow}
		en.mu.Lock()
		en.describe(&d, now, w.costAt(en.key), members)
		en.mu.Unlock()
		if d.Remaining < w.answer.Remaining {
			d.First = w.answer.First
			w.answer = d
		}
	}
}

// waitsLonger reports whether a request keeps waiting after the usual time for an answer. It does so if it can
// neither be admitted without an answer yet, nor is one of its keys known to be used up.
//
// A slot may stay in use for hours, so it is only taken without an answer at the end of the wait. The same
// applies to tokens that refill slowly, and to all tokens while keys move to new homes.
func (e *Engine) waitsLonger(now time.Duration, w *waiter) (longer bool) {
	members := e.membership.Load()
	for i := range w.asks {
		en := e.table.find(w.asks[i].Key)
		if w.taken&(1<<i) != 0 || en == nil {
			continue
		}
		en.mu.Lock()
		hopeless := en.isUsedUp(now) || (en.homeUnreachable(now) && !e.waitsForMove(now, w, &w.asks[i]))
		admissible := en.slots == nil &&
			!en.limit.refillsSlowly() &&
			!members.ChangesInOrder(now) &&
			en.mayAdmitUnanswered(now, w.costAt(en.key), e.homes.mostUnused(now, en.key, en.limit), members)
		queues := en.limit.queues()
		en.mu.Unlock()
		if hopeless && !queues {
			return false
		}
		longer = longer || !admissible
	}
	return longer
}

// decideLate decides on a request whose home did not answer in time. It is admitted if
// this node's part of what the pool last had allows it.
func (e *Engine) decideLate(now time.Duration, w *waiter) {
	members := e.membership.Load()
	for i := range w.asks {
		en := e.table.find(w.asks[i].Key)
		if w.taken&(1<<i) != 0 || en == nil {
			continue
		}
		if e.waitsForMove(now, w, &w.asks[i]) {
			w.answer = decisionDuringMove(&w.asks[i])
			return
		}
		en.mu.Lock()
		en.fill(now, members)
		cost := w.costAt(en.key)
		ok := en.mayAdmitUnanswered(now, cost, e.homes.mostUnused(now, en.key, en.limit), members)
		if ok {
			en.spend(cost)
			en.dequeue(w)
			en.requestReport(now, members.period)
			e.wake(en)
			w.take(en.key)
			w.answer = Decision{Verdict: Allow}
		} else {
			w.answer = Decision{Verdict: Deny}
		}
		en.describe(&w.answer, now, cost, members)
		en.mu.Unlock()
		if !ok {
			return
		}
	}
}

// refundAll refunds what was charged for a denied request.
func (e *Engine) refundAll(w *waiter) {
	for i := range w.asks {
		if w.taken&(1<<i) == 0 {
			continue
		}
		if en := e.table.find(w.asks[i].Key); en != nil {
			en.mu.Lock()
			en.refund(w.asks[i].cost())
			if en.needsReportForCredit() {
				en.reportDue = true
				e.outbox.queueReport(en)
			}
			en.mu.Unlock()
		}
	}
}

// enqueue lets the request wait at every limit that has to ask its home. If too many
// requests wait already, it denies the request.
func (e *Engine) enqueue(now time.Duration, asks []Cost, locked []lockedAsk, d *Decision) {
	until := time.Duration(math.MaxInt64)
	inQueue := time.Duration(0)
	latest := until
	for i := range locked {
		a := &locked[i]
		switch {
		case a.verdict != Wait:
		case a.limit.queues():
			inQueue = now + a.limit.Hold
		default:
			until = min(until, now+e.waitTimeout(a.entry))
			latest = min(latest, now+a.limit.longestWait())
		}
	}
	if until == math.MaxInt64 {
		until = inQueue
		latest = inQueue
	}
	e.waitMu.Lock()
	defer e.waitMu.Unlock()
	if e.waitQueue.isFull(inQueue > 0) {
		d.Verdict = Deny
		return
	}
	w := e.waitQueue.add(now, until, inQueue, asks)
	w.latest = latest
	for i := range w.asks {
		a := &w.asks[i]
		if !slices.ContainsFunc(locked, func(l lockedAsk) bool { return l.key == a.Key }) {
			a.Key = overflowKey(a.Limit)
		}
	}
	for i := range locked {
		a := &locked[i]
		if a.verdict == Wait {
			a.entry.enqueue(w)
		} else {
			w.take(a.key)
		}
	}
	d.Ticket = w.ticket
	d.Until = max(w.latest, w.inQueue) + e.epoch
	d.Flush = !e.pollsBy(now + coalesceFor)
}

// waitTimeout returns after which time an answer of the entry's home is late.
func (e *Engine) waitTimeout(en *entry) time.Duration {
	if en.limit.Hold >= 0 {
		return en.limit.longestWait()
	}
	if en.homeNode != nil && en.homeNode.RoundTrip.Mean() > 0 {
		return en.homeNode.RoundTrip.Timeout()
	}
	return e.peers.RoundTrips.Timeout()
}

func (e *entry) waiters() []*waiter {
	if e.extra == nil {
		return nil
	}
	return e.extra.waiters
}

func (e *entry) hasWaiters() bool { return len(e.waiters()) > 0 }

// setWaiters replaces the waiting requests. It frees their memory when none is left.
func (e *entry) setWaiters(waiters []*waiter) {
	switch {
	case len(waiters) > 0:
		e.extend().waiters = waiters
	case e.calls() != nil || e.busyUntil() > 0:
		e.extra.waiters = nil
	default:
		e.extra = nil
	}
}

func (e *entry) enqueue(w *waiter) {
	e.setWaiters(append(e.waiters(), w))
}

// dequeue removes a request that has been admitted, so that the next report does not ask for its tokens again.
func (e *entry) dequeue(w *waiter) {
	e.setWaiters(slices.DeleteFunc(e.waiters(), func(other *waiter) bool { return other == w }))
}

// waitingCost is the sum of tokens that waiting requests need.
func (e *entry) waitingCost() (cost int64) {
	for _, w := range e.waiters() {
		cost += w.costAt(e.key)
	}
	return cost
}

// mayWait reports whether a request without tokens may wait for the home, which probably
// has tokens that this node has not asked for yet.
func (e *entry) mayWait(now time.Duration) bool {
	if e.limit.queues() {
		return len(e.waiters()) < maxLikelyWaiters
	}
	return e.limit.Hold != 0 &&
		!e.limit.Local &&
		!e.isUsedUp(now) &&
		len(e.waiters()) < e.maxWaiting()
}

// isUsedUp reports whether the home has said that asking for more is in vain.
func (e *entry) isUsedUp(now time.Duration) bool {
	return now < e.denyUntil ||
		(e.isLeased && !e.isPerRequest() && e.saturated)
}

// maxWaiting is how many requests may wait: many only if the home probably has enough
// tokens for them.
func (e *entry) maxWaiting() int {
	return int(min(max(maxKeyWaiters, e.remaining()), maxLikelyWaiters))
}

// Cancel denies a waiting request whose client has gone. What was charged for it is
// refunded.
func (e *Engine) Cancel(t Ticket) {
	e.waitMu.Lock()
	defer e.waitMu.Unlock()
	if w := e.waitQueue.waiting[t]; w != nil && !w.isAbandoned {
		w.isCanceled = true
		e.waitQueue.resolve(w, Decision{Verdict: Deny, Limit: w.asks[0].Limit})
	}
}
