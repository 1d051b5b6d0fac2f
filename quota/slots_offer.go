package quota

import (
	"math"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// offerSlots leases free slots to the nodes at which requests wait, after a report on k was answered. An offer is a
// second answer to a node's last report. Waiting for its next report would take up to another round trip.
func (e *Engine) offerSlots(now time.Duration, k Key, members *membership) {
	pool := e.homes.slotPoolAt(now, k)
	if pool == nil || pool.phase == learning || now < pool.deadlines.get().oldLeasesUntil {
		return
	}
	mesh := e.homes.meshState(now, k)
	for {
		node, g := pool.nextOffer(k, &mesh, now-idlePeriods*members.period)
		if node == 0 {
			return
		}
		if node != e.self.ID {
			e.outbox.queueGrant(recipient{node, k}, g)
		} else if en := e.table.find(k); en != nil {
			e.applyGrant(now, en, e.self, g, members)
		}
	}
}

// nextOffer leases free slots to one node that lacks some. node is 0 if there is no slot, or no such node. A node that
// has not reported since heardSince may be dead, and gets none.
func (pool *slotPool) nextOffer(k Key, mesh *meshState, heardSince time.Duration) (node peers.ID, g wire.Grant) {
	budget := pool.budget(mesh)
	if pool.limit.queues() {
		return pool.offerInTurn(k, budget, heardSince)
	}
	if pool.usedUp { // slotsFor divides scarce slots fairly
		return 0, g
	}
	free := math.Floor(budget - pool.standingReserve(mesh) - pool.leasedRate)
	for i := range pool.holders {
		holder := &pool.holders[i]
		more := min(free, holder.need()-holder.rate)
		if holder.leased && holder.reportedAt >= heardSince && more >= 1 {
			holder.rate += more
			pool.leasedRate += more
			return holder.node, wire.Grant{
				Key:   uint64(k),
				Seq:   holder.seq,
				Count: holder.charged,
				Rate:  holder.rate,
				Level: pool.slotLevel(budget),
			}
		}
	}
	return 0, g
}

// takeOffer takes the slots of an offer, and reports whether g is one. The answers to a report may come in any order,
// because the home takes back only the slots that a later report does not want.
func (e *entry) takeOffer(homeNode *peers.Peer, g *wire.Grant) bool {
	s := e.slots
	if s == nil || !e.isLeased {
		return false
	}
	if g.Seq != e.ackSeq || homeNode != e.homeNode {
		return false
	}
	offered := min(int64(g.Rate), s.unanswered.least())
	if offered <= s.leased {
		return false
	}
	s.leased = offered
	s.crowded = g.Crowded
	e.rate = float32(offered)
	e.saturated = g.Saturated
	return true
}
