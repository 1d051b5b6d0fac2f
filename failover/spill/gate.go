package spill

import (
	"time"

	"github.com/meshgw/meshgw/failover"
)

// homeAllowance lets returning requests wait a little longer, so that the requests of other regions give way first.
const homeAllowance = 200 * time.Millisecond

// A Gate admits the requests for one region, until Moves.Update returns the next gate. The zero value admits all. It
// is safe for concurrent use.
type Gate struct {
	// GetsMoved is set if all requests for the region count as moved. Otherwise, only the requests that another gate
	// has refused need a slot.
	GetsMoved bool

	IsFull     bool // the limit has refused a request in the last few seconds
	BecameFull bool // the region is full, and has not been for a minute

	// Shift is the share of the node's requests that the region gets because other gates refuse them, less the share
	// that this gate refuses.
	Shift float64

	region    *region
	hasLimit  bool
	isHome    bool
	judgement failover.Judgement
}

// Admit takes a slot for a request, or reports that there is none. The caller must release the slot.
func (g *Gate) Admit(now time.Time, rank Rank) (Slot, bool) {
	if !g.hasLimit {
		return Slot{}, true
	}
	ticket, ok := g.region.limit.Admit(now, rank)
	if !ok {
		return Slot{}, false
	}
	return Slot{gate: g, rank: rank, ticket: ticket}, true
}

// CountDiverted counts a request that g has refused, and that goes through another gate instead.
func (g *Gate) CountDiverted(to *Gate) {
	g.region.gained.add(-1)
	to.region.gained.add(1)
}

// CountRejected counts a request that g has refused, and that no other region takes.
func (g *Gate) CountRejected() {
	g.region.gained.add(-1)
	g.region.rejected.add(1)
}

// A Slot is a request's place in a limit. The zero value belongs to a request that needs none.
type Slot struct {
	gate   *Gate
	rank   Rank
	ticket Ticket
}

// IsHeld reports whether the request counts against a limit.
func (s Slot) IsHeld() bool { return s.gate != nil }

// Cancel frees the slot of a request that says nothing about the region.
func (s Slot) Cancel(now time.Time) { s.Release(now, 0, Sample{}) }

// Release frees the slot, and takes the result into account. client is the hash of the client's address. The rank of
// the result is ignored.
func (s Slot) Release(now time.Time, client uint64, r Sample) {
	if !s.IsHeld() {
		return
	}
	r.Rank = s.rank
	if s.gate.isHome {
		r.Usual.P10 += homeAllowance
		r.Usual.P50 += homeAllowance
		r.Usual.P90 += homeAllowance
	}
	region := s.gate.region
	switch r.Outcome {
	case Served:
		region.clients.RecordMoved(client, failover.ResultServed)
	case Failed:
		region.clients.RecordMoved(client, failover.ResultError)
		if s.gate.judgement.IsHopeless(client) {
			r.Outcome = Unknown // one retry loop must not lower the limit for all clients
		}
	case Unknown, Unanswered:
	}
	region.limit.Done(now, s.ticket, r)
}
