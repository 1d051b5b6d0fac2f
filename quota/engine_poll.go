package quota

import (
	"math"
	"time"

	"github.com/meshgw/meshgw/quota/wire"
)

// Poll does what is due, and fills out with the datagrams to send and the outcomes of
// requests that waited. It returns when to call it again. Call it earlier after a
// Decision with Flush, and after Receive; additional calls do no harm.
func (e *Engine) Poll(now time.Duration, out *Output) (next time.Duration) {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	now -= e.epoch
	e.nextPoll.Store(math.MaxInt64)
	out.reset()
	if e.peers.NeedsRefresh(now) {
		e.refreshMembership(now)
	}
	members := e.membership.Load()
	next = e.resendHandovers(now, now+time.Second)
	e.continueMove(now)
	next = e.serveHeldCalls(now, next)
	e.visitWoken(now, members)
	e.visitDue(now, members)
	e.endLingering(now)
	e.expireEarly(now)
	e.pingQuietNodes(now)
	e.flush(now, out, members)
	e.answerOwnReports(now, members)
	next = e.collectResolved(now, next, out)
	e.evictIdle(now, members)
	out.RecordsDue = len(e.homes.dueRecords) > 0
	if len(e.ownReports) > 0 {
		next = min(next, e.ownReports[0].dueAt)
	}
	if len(e.lingering) > 0 {
		next = min(next, e.lingering[0].until)
	}
	next = e.peers.NextPings(now, next)
	next = max(now, e.outbox.nextFlush(now, e.wheel.Next(next)))
	if len(e.move.keys) > 0 {
		next = now
	}
	e.nextPoll.Store(int64(next))
	return e.epoch + next
}

// pollsBy reports whether Poll is already due by then, so that a request need not cause
// another call.
func (e *Engine) pollsBy(until time.Duration) bool { return e.nextPoll.Load() <= int64(until) }

// visitWoken processes the entries that requests have woken.
func (e *Engine) visitWoken(now time.Duration, members *membership) {
	e.visiting = e.table.drainWoken(e.visiting)
	e.visitEach(func(en *entry) {
		en.wakePending = false
		after := members.period
		if !en.isLeased && en.hasInitialTokens(members) {
			after = rareUseAfter + WheelStep // the wheel can be early by one step
		}
		e.schedule(en, now+after)
		e.passOnSlots(now, en, members)
	})
}

// visitDue processes the entries that are due on the timer wheel.
func (e *Engine) visitDue(now time.Duration, members *membership) {
	e.visiting = e.wheel.Advance(now, e.visiting)
	e.visitEach(func(en *entry) {
		en.scheduled = false
		e.refreshSlotLimit(en)
		if after := en.visit(now, members); after > 0 {
			e.schedule(en, now+after)
		}
		e.serveWaiting(now, en, members)
	})
}

// schedule plans a visit of en, unless one is planned already. en is locked.
func (e *Engine) schedule(en *entry, at time.Duration) {
	if !en.scheduled {
		en.scheduled = true
		e.wheel.Add(en, at)
	}
}

// visitEach calls visit for each entry of visiting, locked, and queues its report if one is due
// then. Evicted entries are left out.
func (e *Engine) visitEach(visit func(*entry)) {
	for _, en := range e.visiting {
		en.mu.Lock()
		if !en.evicted {
			visit(en)
			if en.reportDue {
				e.outbox.queueReport(en)
			}
		}
		en.mu.Unlock()
	}
	e.visiting = reuse(e.visiting)
}

// reportsPerFlush keeps a flush short. Reports to this node itself need no bytes, so that many may have
// waited for the budget.
const reportsPerFlush = 2000

// flush writes the queued messages into datagrams, the most urgent first, as far as the
// byte budget allows.
func (e *Engine) flush(now time.Duration, out *Output, members *membership) {
	o := &e.outbox
	if !o.startFlush(now) {
		return
	}
	h := headerOf(e.self.Process)
	o.writeCalls(out, h)
	left := reportsPerFlush
	if o.reportsLead {
		left -= e.sendReports(now, out, h, reportWaiting, left, members)
	}
	o.writeGrants(out, h)
	for u := range urgencies {
		left -= e.sendReports(now, out, h, u, left, members)
	}
	o.writeRecalls(out, h) // they only speed up reports that come anyway
	o.writeMoves(out, h)
	if o.queued > 0 && o.budget.tokens < 0 {
		o.shortages.note(now)
	}
}

// sendReports sends up to most reports of one urgency, as far as the byte budget allows, and returns their number. It
// sends only those that are queued now, because answers to this node itself may queue more.
func (e *Engine) sendReports(
	now time.Duration,
	out *Output,
	h wire.Header,
	u urgency,
	most int,
	members *membership,
) (n int) {
	o := &e.outbox
	for queued := min(most, len(o.reports[u])); n < queued && o.mayWrite(); n++ {
		e.sendReport(now, out, h, o.reports[u][n], members)
	}
	o.queued -= n
	o.reports[u] = dropFirst(o.reports[u], n)
	return n
}

// sendReport makes the report of en and sends it to the home.
func (e *Engine) sendReport(now time.Duration, out *Output, h wire.Header, en *entry, members *membership) {
	en.mu.Lock()
	en.reportQueued = false
	to := members.reachableHome(en.key, now)
	if !en.mayUseStandIn(now, members) {
		to = members.homeOf(en.key)
	}
	if en.evicted || to == nil {
		en.mu.Unlock()
		return
	}
	if until := en.formerHomeAnswersBy(to, members); now < until && !e.leaving {
		e.schedule(en, until)
		en.mu.Unlock()
		return
	}
	e.refreshSlotLimit(en)
	en.fill(now, members)
	if e.leaving && !en.slots.isInUse() {
		en.releaseDue = true
	}
	en.skipPrepaid(now, to, members)
	r := en.makeReport(now, to)
	hasFewTokens := en.slots == nil &&
		len(members.Live) > 1 &&
		en.limit.Rate/float64(members.Known)*members.period.Seconds() < 0.5
	// A later visit checks whether the report was answered.
	if to != e.self {
		e.schedule(en, now+idlePeriods*members.period)
		en.byLedger = 0 // that home gets these requests from the ledger, and later refunds belong to its pool
	}
	en.mu.Unlock()
	if to != e.self {
		e.awaitAnswer(now, to, Key(r.Key), members)
		e.outbox.write(out, h, to.ID, r.Append)
		return
	}
	if trip := e.peers.RoundTrips.Mean(); hasFewTokens && trip > 0 {
		// Answered after a round trip: otherwise the home would get every scarce token
		// first.
		e.ownReports = append(e.ownReports, ownReport{now + trip, en, r})
		return
	}
	e.answerOwn(now, en, &r, members)
}

// answerOwnReports processes the delayed reports for keys whose home is this node.
func (e *Engine) answerOwnReports(now time.Duration, members *membership) {
	kept := e.ownReports[:0]
	for i := range e.ownReports {
		if e.ownReports[i].dueAt > now {
			kept = append(kept, e.ownReports[i])
			continue
		}
		e.answerOwn(now, e.ownReports[i].entry, &e.ownReports[i].report, members)
	}
	clear(e.ownReports[len(kept):])
	e.ownReports = kept
}

func (e *Engine) answerOwn(now time.Duration, en *entry, r *wire.Report, members *membership) {
	g, recall, ok := e.homes.answer(now, e.self, r, en.takeKnownUse(r.Count))
	e.recall(now, recall, en.key)
	if ok {
		e.applyGrant(now, en, e.self, g, members)
		e.offerSlots(now, en.key, members)
	}
	if ok || e.homes.isLearning(now, en.key) {
		e.askAround(now, en.key, r.Starving)
	}
}

// evictIdle deletes keys that are not worth remembering. Each call checks a part of them;
// all are checked in about ten seconds.
func (e *Engine) evictIdle(now time.Duration, members *membership) {
	step := 10 * time.Second / time.Duration(len(e.table.shards))
	if now-e.evictedAt < step {
		return
	}
	e.evictedAt = now
	e.nextShard %= len(e.table.shards)
	e.homes.pruneRecords(now, 1+2*len(e.homes.records)/len(e.table.shards))
	e.homes.evictIdle(now, 1+2*len(e.homes.byKey)/len(e.table.shards))
	e.table.evictIdle(now, e.homes.wallClock.at(now), e.nextShard, e.homes.ledger, members)
	e.nextShard++
}

// ownReport is a report for a key whose home is this node itself. If the limit's rate is
// very low, the answer is delayed: otherwise this node would get every scarce token first.
type ownReport struct {
	dueAt  time.Duration
	entry  *entry
	report wire.Report
}
