package quota

import (
	"math"
	"time"

	"github.com/meshgw/meshgw/quota/wire"
)

// slotLease is the node's side of a lease for a concurrency limit. Such a limit works with
// the same messages, with slots instead of tokens: the rate of a lease is the number of
// leased slots. A slot in use is never taken back; only new requests need a free slot.
type slotLease struct {
	leased int64 // slots
	used   int64 // requests in flight here
	peak   int64 // highest used since the last report
	denied int64 // slots denied since the last report
	owed   int64 // slots of the lease that other nodes wait for: see divideQueue
	spareSlots

	// A late answer must not bring back slots that the home has leased to another node. For
	// example, a node reports that it wants 10 slots, and then that it wants 2. If the first
	// answer arrives only now, the node may use 2 of the 10 slots in it. So the least that
	// was wanted in unanswered reports is remembered.
	minWanted     int64 // in the reports from minWantedFrom on
	prevMinWanted int64 // in those before
	minWantedFrom int64 // sequence number
}

func newSlotLease() *slotLease {
	return &slotLease{minWanted: math.MaxInt64, prevMinWanted: math.MaxInt64}
}

// available reports whether cost more requests may be in flight. Without an answer of
// the home, a node has its part of what an isolated node may use.
func (s *slotLease) available(e *entry, now time.Duration, cost int64, members *membership) bool {
	l := e.limit
	switch {
	case l.Local || l.Open && !e.isLeased:
		return s.used+cost <= l.Slots
	case e.isLeased:
		return s.used+cost <= s.leased-s.owed
	case l.Hold != 0 && !e.homeUnreachable(now): // wait for the home's answer
		return false
	default:
		return s.used+cost <= int64(l.Isolated*float64(l.Slots)/float64(members.known))
	}
}

func (s *slotLease) take(cost int64) {
	s.used += cost
	s.peak = max(s.peak, s.used)
}

// runningLow reports whether more slots will be needed soon.
func (s *slotLease) runningLow(e *entry) bool {
	return !e.saturated && !s.crowded && s.used*4 > s.leased*3
}

// fillReport fills in what is used and wanted: the peak, a quarter more while requests
// arrive, and what was denied. While others queue, it is only what is needed now.
func (s *slotLease) fillReport(r *wire.Report, e *entry) {
	want := s.peak + e.waitingCost() + s.denied
	if s.crowded {
		want = s.used + e.waitingCost()
	}
	if e.limit.queues() {
		r.Demand = float64(want)
	}
	if e.demand.rate > 0 && !s.crowded {
		want += max(1, s.peak/4)
	}
	want = min(want, e.limit.Slots)
	if e.releaseDue {
		want = 0
	} else if s.owed > 0 {
		kept := max(s.leased-s.owed, s.used)
		s.owed -= s.leased - kept
		want = kept
	}
	r.Count, r.Base, r.Want = s.used, 0, max(want, s.used)
	s.leased, s.minWanted = min(s.leased, r.Want), min(s.minWanted, r.Want)
	e.rate = float32(s.leased)
	s.peak, s.denied = s.used, 0
}

func (s *slotLease) applyGrant(g *wire.Grant, e *entry) {
	s.leased, s.owed, s.crowded = int64(g.Rate), max(0, int64(-g.Tokens)), g.Crowded
	switch {
	case g.Seq == e.seq: // no later report is unanswered
		s.minWanted, s.prevMinWanted, s.minWantedFrom = math.MaxInt64, math.MaxInt64, e.seq+1
	case g.Seq >= s.minWantedFrom:
		s.leased = min(s.leased, s.minWanted)
		s.minWanted, s.prevMinWanted, s.minWantedFrom = math.MaxInt64, s.minWanted, e.seq+1
	default:
		s.leased = min(s.leased, s.minWanted, s.prevMinWanted)
	}
	e.rate = float32(s.leased)
}

// applySlotReport is applyReport for a concurrency limit. charged is what the holder
// uses, demand what it wants; for a queue tokens is how far it is behind: see updateLead.
func (pool *keyPool) applySlotReport(now time.Duration, holder *leaseholder, r *wire.Report, mesh *meshState) (g wire.Grant, recall NodeID, answer bool) {
	if r.Release && r.Count == 0 {
		holder.seq, holder.leased, holder.silent, holder.demand, holder.rate = r.Seq, false, false, 0, 0
		pool.updateSums()
		return wire.Grant{Key: r.Key, Seq: r.Seq, Released: true}, 0, true
	}
	kept := float64(r.Count)
	if holder.leased { // the node may already use what it wants of its lease
		kept = max(kept, min(holder.rate, float64(r.Want)))
	}
	had, passed, wasIdle := holder.rate, now-holder.reportedAt, !holder.leased || holder.demand == 0
	if !holder.leased {
		holder.tokens, passed = 0, 0
	}
	want, wanted := float64(r.Want), float64(r.Want)
	holder.seq, holder.charged, holder.demand, holder.reportedAt = r.Seq, r.Count, float32(want), now
	if pool.limit.queues() {
		wanted = max(r.Demand, float64(r.Count))
		holder.demand = float32(wanted)
	}
	holder.leased, holder.silent, holder.recalled, holder.rate = true, false, false, 0
	pool.updateSums()
	budget := pool.budget(mesh)
	if now < pool.recovery().oldLeasesUntil { // slots of the former home's leases may be in use
		want = min(want, max(r.Claim, math.Floor(budget/float64(mesh.known))))
	}
	owed, crowded := 0.0, false
	switch {
	case pool.limit.queues():
		pool.updateLead(holder, had, passed, budget, wasIdle)
		holder.rate, owed, crowded = pool.divideQueue(holder, want, kept, budget)
	case pool.demand > budget: // not enough for all: each gets its share at most
		want = min(want, math.Ceil(max(budget, 0)*want/pool.demand))
		fallthrough
	default:
		holder.rate = max(min(want, math.Floor(budget-pool.leasedRate)), kept)
	}
	pool.leasedRate += holder.rate
	g = wire.Grant{
		Key: r.Key, Seq: r.Seq, Count: r.Count, Rate: holder.rate, Tokens: -owed,
		Level:     min(max(0, 1-pool.leasedRate/float64(pool.limit.Slots)), 1),
		Saturated: holder.rate < wanted, Crowded: crowded,
	}
	if g.Saturated && r.Starving {
		recall = pool.recallCandidate(now, holder, budget)
	}
	return g, recall, true
}
