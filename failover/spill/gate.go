package spill

import (
	"sync/atomic"
	"time"
)

// A Gate admits the requests for one region, until Moves.Update returns the next gate. The zero value admits all. It
// is safe for concurrent use.
type Gate struct {
	// GetsMoved is set if all of this node's requests for the region count as moved. Otherwise, only the requests that
	// another region has refused do.
	GetsMoved bool

	IsFull     bool // the region has refused a request of this node in the last few seconds
	BecameFull bool // the region is full, and has not been for a minute

	// Shift is the share of the node's requests that the region gets because other regions refuse them, less the share
	// that this region refuses.
	Shift float64

	region   *region
	hasLimit bool
	isHome   bool

	// decides is set if this node's Limit decides. Otherwise the region's gateways do.
	decides bool

	// hasGuests is set if nodes have published that they move requests here from other regions.
	hasGuests bool

	// isWanted is like hasGuests, but less exact. It includes the requests that return here.
	isWanted bool
}

// Claim returns the claim of a request of this node's clients that counts as moved.
func (g *Gate) Claim(rank Rank) Claim { return Claim{Rank: rank, IsReturning: g.isHome} }

// Admit takes a slot for a request, or reports that there is none. The caller must release the slot. A
// gateway can still refuse a request that has a slot.
func (g *Gate) Admit(now time.Time, from Source, c Claim) (Slot, bool) {
	r := g.region
	if !g.hasLimit || (c.Rank == Own && !g.decides) {
		return Slot{}, true
	}
	slot := Slot{region: r, claim: c, hasTicket: g.decides}
	rank := c.Rank
	switch {
	case rank == Own, rank == Probe:
	case !c.IsReturning:
		r.guestAt.set(now)
	case g.hasGuests || r.guestAt.isWithin(now, guestsFor):
		rank = Own // a region that takes the requests of others refuses none of its own
	}
	if g.decides {
		var ok bool
		if slot.ticket, ok = r.limit.Admit(now, from, rank); !ok {
			return Slot{}, false
		}
	}
	if slot.IsMoved() {
		r.moved.Add(1)
	}
	return slot, true
}

// IsHurt returns this node's verdict on its region. isDirect says that other nodes connect to the endpoints themselves.
func (g *Gate) IsHurt(now time.Time, isDirect bool) bool {
	return g.hasLimit && g.region.limit.IsHurt(now, isDirect && g.isWanted)
}

// HasGuests reports whether this gate has lately seen moved requests that were not returning home.
func (g *Gate) HasGuests(now time.Time) bool {
	return g.region != nil && g.region.guestAt.isWithin(now, guestsFor)
}

// NoteRefusal records that the region has refused a request of this node's clients, at this gate or at a gateway.
func (g *Gate) NoteRefusal(now time.Time) {
	if g.region != nil {
		g.region.refusedAt.set(now)
	}
}

// RefusedAt returns when the region last refused a request of this node's clients. It is zero if the region does not
// count as full.
func (g *Gate) RefusedAt(now time.Time) time.Time {
	if g.region == nil || !g.region.refusedAt.isWithin(now, fullFor) {
		return time.Time{}
	}
	return *g.region.refusedAt.at.Load()
}

// CountDiverted counts a request that the region has refused, and that goes through another gate instead.
func (g *Gate) CountDiverted(to *Gate) {
	if g.region != nil {
		g.region.gained.add(-1)
		to.region.gained.add(1)
	}
}

// CountRejected counts a request that the region has refused, and that no other region takes.
func (g *Gate) CountRejected() {
	if g.region != nil {
		g.region.gained.add(-1)
		g.region.rejected.add(1)
	}
}

// A Slot is a request's place in a region. The zero value belongs to a request that needs none.
type Slot struct {
	region    *region
	ticket    Ticket
	claim     Claim
	hasTicket bool
}

// IsHeld reports whether the slot has to be released.
func (s Slot) IsHeld() bool { return s.region != nil }

// IsMoved reports whether the request counts as moved.
func (s Slot) IsMoved() bool { return s.claim.Rank != Own }

// Claim returns the claim that a gateway needs for its decision.
func (s Slot) Claim() Claim { return s.claim }

// Enqueue says that the request has begun to wait in the queue of max_connections. See Limit.Enqueue. Returning
// requests do not give way in that queue, so the limit has to see their wait.
func (s Slot) Enqueue() {
	if s.hasTicket && !s.claim.IsReturning {
		s.region.limit.Enqueue(s.ticket)
	}
}

// Dequeue says that the request has left that queue for an endpoint.
func (s Slot) Dequeue(now time.Time) {
	if s.hasTicket {
		s.region.limit.Dequeue(now, s.ticket)
	}
}

// Cancel frees the slot of a request that was not sent.
func (s Slot) Cancel(now time.Time) { s.Release(now, 0, Unknown) }

// Release frees the slot of a request that has waited for its response head for the given time.
func (s Slot) Release(now time.Time, waited time.Duration, signal Signal) {
	if s.IsMoved() {
		s.region.moved.Add(-1)
	}
	if s.hasTicket {
		s.region.limit.Done(now, s.ticket, waited, signal)
	}
}

// A moment is the time of the latest event, to a precision of a tenth of a second. It is safe for concurrent use.
type moment struct{ at atomic.Pointer[time.Time] }

func (m *moment) set(now time.Time) {
	if !m.isWithin(now, 100*time.Millisecond) {
		m.at.Store(new(now))
	}
}

func (m *moment) isWithin(now time.Time, d time.Duration) bool {
	at := m.at.Load()
	return at != nil && now.Sub(*at) < d
}
