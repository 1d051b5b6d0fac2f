package quota

import (
	"math"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// slotLease is the node's side of a lease for a concurrency limit. Such a limit works with
// the same messages, with slots instead of tokens: the rate of a lease is the number of
// leased slots. A slot in use is never taken back; only new requests need a free slot.
//
// Where slots and tokens differ, a method of entry calls the slotLease method of the same name. That is a branch instead
// of an interface, because indirect calls would slow down every request.
type slotLease struct {
	leased int64 // slots
	used   int64 // requests in flight here
	peak   int64 // highest used since the last report
	denied int64 // slots denied since the last report
	owed   int64 // slots of the lease that the home wants back: see divideQueue and excessSlots
	spareSlots
	standingSlots

	answeredAt time.Duration // when the last lease arrived
	confirmed  int64         // slots in use that the home knows of, and holds back if this node becomes silent
	exact      bool          // the next report asks for no spare slots, because the home has asked for it
	recalled   bool          // the home has asked because it is short of slots

	unanswered unansweredWants
	reportedTo *peers.Peer // the home that got the last report
}

func newSlotLease() *slotLease {
	return &slotLease{standingSlots: standingSlots{retained: math.MaxInt64}}
}

// available reports whether cost more requests may be in flight. While the home is unreachable,
// a node has the slots that the home holds back for it, or its share of the slots that were last free.
func (s *slotLease) available(e *entry, now time.Duration, cost int64, members *membership) bool {
	l := e.limit
	switch {
	case l.Local || (l.Open && e.homeUnreachable(now)):
		return s.used+cost <= l.Slots
	case e.isLeased:
		return s.used+cost <= s.leased-s.owed
	case e.homeUnreachable(now):
		share := min(l.isolatedSlots(members.Known), s.promised()+int64(e.shareOfFreeSlots(members)))
		return s.used+cost <= max(s.confirmed, s.usable(), share)
	case l.Hold == 0:
		return s.used+cost <= l.isolatedSlots(members.Known)
	default: // other requests wait for the home's answer
		return s.used+cost <= s.usable()
	}
}

// awaitsRetry reports whether an idle key keeps its lease. If requests may not wait and the node has no share, only a
// rejected request fetches a lease, which must still be there when the client tries again.
func (e *entry) awaitsRetry(now time.Duration, members *membership) bool {
	l := e.limit
	return l.Slots > 0 &&
		l.Hold == 0 &&
		l.isolatedSlots(members.Known) == 0 &&
		now-e.lastRequest < keepForRetry
}

// shareOfFreeSlots returns this node's share of the slots that were free at the home's last answer, reduced by
// Limit.Isolated. It is at most Limit.mostGuessed, or one slot if that is more.
func (e *entry) shareOfFreeSlots(members *membership) float64 {
	l := e.limit
	share := l.Isolated * math.Round(e.poolLevel*float64(l.Slots)) / float64(members.Known)
	return min(share, max(1, math.Floor(l.mostGuessed(members.Known)+epsilon)))
}

// promised returns the slots that the home has last set aside for this node, as a lease or as a standing share.
func (s *slotLease) promised() int64 { return max(s.leased, s.usable()) }

// isInUse reports whether requests are in flight. s is nil for a limit with tokens.
func (s *slotLease) isInUse() bool { return s != nil && s.used > 0 }

func (s *slotLease) take(cost int64) {
	s.used += cost
	s.peak = max(s.peak, s.used)
}

func (s *slotLease) giveBack(cost int64) { s.used = max(s.used-cost, 0) }

// noteDenied counts a rejected request for the next report. s is nil for a limit with tokens.
func (s *slotLease) noteDenied(cost int64, l *Limit) {
	if s != nil {
		s.denied = min(s.denied+cost, l.Slots)
	}
}

// mayAdmitUnanswered is entry.mayAdmitUnanswered for slots.
func (s *slotLease) mayAdmitUnanswered(e *entry, now time.Duration, cost int64, members *membership) bool {
	l := e.limit
	isLate := now-s.answeredAt >= l.longestWait()/2 && (l.Open || !e.homeUnreachable(now))
	most := s.promised() + int64(math.Ceil(e.shareOfFreeSlots(members)))
	if l.Open {
		most = l.Slots
	}
	return isLate && !l.queues() && s.used+cost <= most
}

// remaining estimates the free slots in the whole mesh.
func (s *slotLease) remaining(e *entry) int64 {
	if e.limit.Local {
		return max(0, e.limit.Slots-s.used)
	}
	free := int64(e.poolLevel * float64(e.limit.Slots))
	if !e.isLeased {
		return max(0, free-s.used)
	}
	return max(0, s.leased-s.used, free)
}

// littleToReport is entry.littleToReport for slots.
func (s *slotLease) littleToReport(e *entry) bool {
	return s.peak == s.used && s.denied == 0 && !e.saturated
}

// completeReport adds the slots to a report that goes to homeNode.
func (s *slotLease) completeReport(r *wire.Report, e *entry, now time.Duration, homeNode *peers.Peer) {
	s.fillReport(r, e)
	r.Claim = max(r.Claim, e.formerLease(now, homeNode))
	s.noteRecipient(r, homeNode)
	s.markStandingClaim(r)
}

// runningLow reports whether more slots will be needed soon.
func (s *slotLease) runningLow(e *entry) bool {
	return !e.saturated && !s.crowded && s.used*4 > s.leased*3
}

// fillReport fills in what is used and wanted: the peak, a quarter more while requests
// arrive, and what was denied. While others lack slots, it is only what is needed now.
func (s *slotLease) fillReport(r *wire.Report, e *entry) {
	want := s.peak + e.waitingCost() + s.denied
	need := s.used + e.waitingCost() + s.denied
	if s.crowded {
		want = s.used + e.waitingCost()
	}
	r.Demand = float64(need)
	if e.limit.queues() {
		r.Demand = float64(want)
	}
	// Without a wait, only a spare slot admits the next request.
	if (e.demand.rate > 0 || e.limit.Hold == 0) && !s.crowded {
		want += max(1, s.peak/4)
	}
	want = max(want, s.share)
	if s.exact {
		want = need
		if !s.recalled { // a new home only wants to know what is in use
			want = max(need, s.usable())
		}
		s.isScarce = s.isScarce || s.recalled
		s.exact = false
		s.recalled = false
	}
	want = min(want, e.limit.Slots)
	if e.releaseDue {
		want = 0
	} else if s.owed > 0 {
		kept := max(s.leased-s.owed, s.used)
		s.owed -= s.leased - kept
		want = kept
	}
	r.Count = s.used
	r.Base = 0
	r.Want = max(want, s.used)
	s.leased = min(s.leased, r.Want)
	if r.Release { // the home reserves the standing share again
		s.unanswered.add(r.Seq, s.usable())
	} else {
		s.unanswered.add(r.Seq, r.Want)
	}
	s.confirmed = min(s.confirmed, s.used)
	s.reportShare(r, e.isLeased)
	e.rate = float32(s.leased)
	s.peak = s.used
	s.denied = 0
}

// noteRecipient records which home gets r. A new home sets aside only the slots that r claims, so an answer of the
// former home that is still on its way must not add any.
func (s *slotLease) noteRecipient(r *wire.Report, homeNode *peers.Peer) {
	if s.reportedTo != nil && s.reportedTo != homeNode {
		s.unanswered.add(r.Seq, min(r.Want, int64(r.Claim)))
	}
	s.reportedTo = homeNode
}

// applyGrant is entry.applyGrant for slots.
func (s *slotLease) applyGrant(e *entry, now time.Duration, homeNode *peers.Peer, g *wire.Grant) bool {
	if !e.awaitsGrant(g) {
		return false
	}
	if e.acceptGrant(now, homeNode, g) {
		s.takeSlots(e, now, g)
	}
	return true
}

// takeSlots replaces the leased slots with those of a new lease.
func (s *slotLease) takeSlots(e *entry, now time.Duration, g *wire.Grant) {
	s.answeredAt = now
	s.unanswered.forgetUpTo(g.Seq)
	s.leased = min(int64(g.Rate), s.unanswered.least())
	s.owed = max(0, int64(-g.Tokens))
	s.crowded = g.Crowded
	s.confirmed = min(g.Count, s.leased)
	s.retained = s.leased
	// If the home has plenty of slots, the lease is only small because the node has asked for little.
	hasPlenty := g.Level > 0.5
	seemsScarce := s.isScarce || g.Saturated || g.Level > 0 // a learning home sends no level
	s.isScarce = s.leased < max(s.share, 1) && !hasPlenty && seemsScarce
	e.rate = float32(s.leased)
}

// Release gives back the slots of an allowed request when it has ended. Rate limits are
// not refunded. It reports whether Poll should be called now.
func (e *Engine) Release(asks []Cost) (flush bool) {
	for i := range asks {
		a := &asks[i]
		if a.Limit.Slots == 0 {
			continue
		}
		en := e.table.find(a.Key)
		if en == nil {
			en = e.table.find(overflowKey(a.Limit))
		}
		if en == nil {
			continue
		}
		en.mu.Lock()
		if en.slots != nil {
			en.slots.giveBack(a.cost())
			if (en.hasWaiters() && !en.limit.queues()) || en.slots.owed > 0 {
				en.reportDue = true
			}
			en.slots.hasEnded = en.slots.crowded
			if en.slots.hasEnded {
				e.table.wake(en)
			} else {
				e.wake(en) // Poll then gives the slots to waiting requests, and reports
			}
			flush = flush || en.reportDue || en.hasWaiters() || en.slots.hasEnded
		}
		en.mu.Unlock()
	}
	return flush
}

// passOnSlots gives the slots that requests have released to waiting requests, or back to the home. en is locked.
func (e *Engine) passOnSlots(now time.Duration, en *entry, members *membership) {
	if en.slots == nil {
		return
	}
	if en.hasWaiters() {
		en.fill(now, members)
		e.serveWaiting(now, en, members)
	}
	if en.slots.hasEnded {
		e.afterRequest(now, en)
	}
}

// refreshSlotLimit gives a changed concurrency limit to an entry, which then reports. Usually the next request does that,
// but a lease or a queue can outlast the last request by long. en is locked.
func (e *Engine) refreshSlotLimit(en *entry) {
	if en.slots == nil {
		return
	}
	if l := e.homes.limits[en.limit.id()]; l != nil && l != en.limit {
		en.rescale(l)
	}
}
