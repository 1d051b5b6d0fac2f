package quota

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/wire"
)

const (
	censusInterval = 500 * time.Millisecond
	censusTTL      = 3 * time.Second
	censusReaders  = 8 // nodes to which one node sends its census
)

// A census is how many members another node counts while it cannot reach all of them. A node that joins during a
// partition hears of few or none of the nodes on the other side. Without a census, it would give its own side too much.
// The message is a handover without a key or a limit, whose Seq is the number.
type census struct {
	known int
	until time.Duration
}

// sendCensus tells some nodes how many members this node counts, if it misses any of them itself.
func (e *Engine) sendCensus(now time.Duration, members *membership) {
	if members.reachable == members.counted || members.retired || now < e.nextCensus {
		return
	}
	e.nextCensus = now + censusInterval
	self := slices.Index(members.live, e.self)
	for i := 1; i < min(len(members.live), censusReaders+1); i++ {
		if p := members.live[(self+i)%len(members.live)]; p.state == Alive {
			e.outbox.queueHandovers([]pendingHandover{{p.id, wire.Handover{Seq: int64(members.counted)}}})
		}
	}
}

func isCensus(m *wire.Handover) bool { return m.Key == 0 && m.Limit == 0 && m.Seq > 0 }

func (e *Engine) receiveCensus(now time.Duration, from *peer, m *wire.Handover) {
	from.census = census{known: int(clamp32(m.Seq)), until: now + censusTTL}
	if from.census.known > e.membership.Load().known {
		e.refreshMembership(now)
	}
}

// largestCensus returns the most members that another node counts. It returns 0 if this node has seen as many nodes,
// because it may then be the first to know that a failed node no longer counts.
func (members *membership) largestCensus(now time.Duration, peers map[NodeID]*peer) (known int) {
	seen := 0
	for _, p := range peers {
		if p.live() || p.failedWithin(now, forgetAfter(members.reclaimAfter)) {
			seen++
		}
		if now < p.census.until {
			known = max(known, p.census.known)
		}
	}
	if known <= seen {
		return 0
	}
	return known
}
