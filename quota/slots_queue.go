package quota

import (
	"math"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// maxLead is how much more than its part of a queue's slots a node may have had, in seconds of one slot, before it makes
// room for others.
const maxLead = 0.25

// queues reports whether requests may wait until others have ended, and not only for the home's answer.
func (l *Limit) queues() bool { return l.Slots > 0 && l.Hold > maxWait }

// isQueue reports whether requests wait for others to end. New ones then go behind them.
func (e *entry) isQueue() bool { return e.hasWaiters() && e.limit.queues() }

// updateLead notes how far the holder of a lease is behind its part of the slots, or ahead of it, after it had some of them
// for a while. The holder that is furthest behind gets the next free slot, so that all requests wait about equally long.
//
// A holder whose requests have only just begun to wait starts level with the holder that is furthest behind. Otherwise it would
// have to pay for slots that the others missed before it came, for example while a new home held slots back.
func (pool *slotPool) updateLead(holder *leaseholder, had float64, passed time.Duration, budget float64, wasIdle bool) {
	switch {
	case pool.demand <= budget:
		holder.tokens = 0
	case wasIdle:
		holder.tokens = 0
		for i := range pool.holders {
			if other := &pool.holders[i]; other.leased && other.demand > 0 {
				holder.tokens = max(holder.tokens, other.tokens)
			}
		}
	default:
		// Slots that no node had are not owed to any node.
		part := min(budget, pool.leasedRate+had) * float64(holder.demand) / pool.demand
		holder.tokens = max(holder.tokens+(part-had)*passed.Seconds(), -maxLead)
	}
}

// tolerance returns by how much a holder may be behind another holder before that one has to give up a slot. A holder whose part
// is less than one slot falls behind slowly, so its tolerance is smaller in proportion.
func (pool *slotPool) tolerance(holder *leaseholder, budget float64) float64 {
	if pool.demand <= budget {
		return maxLead
	}
	return maxLead * min(1, budget*float64(holder.demand)/pool.demand)
}

// partOf returns how many slots a holder should have: what it wants or, if there are too few for all, its part of them,
// rounded up.
func (pool *slotPool) partOf(holder *leaseholder, budget float64) float64 {
	if pool.demand <= budget {
		return float64(holder.demand)
	}
	return math.Ceil(budget*float64(holder.demand)/pool.demand - epsilon)
}

// missing returns how many slots a holder has less than its part.
func (pool *slotPool) missing(holder *leaseholder, budget float64) float64 {
	if !holder.leased {
		return 0
	}
	return pool.partOf(holder, budget) - holder.rate
}

// divideQueue returns how many slots a holder gets that wants some and keeps others. Of these it owes some to other
// nodes: it gives them back as soon as its requests end. crowded is set if others have too few.
func (pool *slotPool) divideQueue(holder *leaseholder, want, kept, budget float64) (slots, owed float64, crowded bool) {
	part := pool.partOf(holder, budget)
	free := math.Floor(budget-pool.leasedRate) - kept
	late := false
	ahead := 0.0
	for i := range pool.holders {
		other := &pool.holders[i]
		missing := pool.missing(other, budget)
		if other == holder || missing < 1 {
			continue
		}
		crowded = true
		if other.tokens > holder.tokens {
			ahead += missing
			late = late || other.tokens > holder.tokens+pool.tolerance(other, budget)
		}
	}
	if crowded {
		want = min(want, part)
	}
	slots = max(kept, min(want, kept+free-ahead))
	switch {
	case free >= ahead:
	case kept > part:
		owed = kept - part
	case late:
		owed = min(kept, 1)
	}
	return slots, owed, crowded
}

// offerInTurn is nextOffer for a queue. It leases one free slot to the node that is furthest behind.
func (pool *slotPool) offerInTurn(k Key, budget float64, heardSince time.Duration) (node peers.ID, g wire.Grant) {
	if budget-pool.leasedRate < 1 {
		return 0, g
	}
	var next *leaseholder
	for i := range pool.holders {
		other := &pool.holders[i]
		isEligible := other.reportedAt >= heardSince && pool.missing(other, budget) >= 1
		if isEligible && (next == nil || other.tokens > next.tokens) {
			next = other
		}
	}
	if next == nil {
		return 0, g
	}
	next.rate++
	pool.leasedRate++
	isScarce := pool.demand > budget
	return next.node, wire.Grant{
		Key:       uint64(k),
		Seq:       next.seq,
		Count:     next.charged,
		Rate:      next.rate,
		Saturated: isScarce && next.rate < float64(next.demand),
		Crowded:   isScarce,
	}
}
