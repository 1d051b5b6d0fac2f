package peers

import "time"

// ID identifies a node, also after restarts and changes of its address.
type ID uint64

// A Process is one run of a node. The incarnation grows with every start.
type Process struct {
	ID          ID
	Incarnation uint32
}

// State is the state of a node in the membership.
type State uint8

// The states have the same values and meanings as those of quota.MemberState.
const (
	Alive State = iota
	Suspect
	Failed
	Left
)

// A Peer is another node, or this node. Only this package changes Process and State.
type Peer struct {
	Process
	State     State
	RoundTrip RoundTrip

	LacksDeposits bool // as in Member

	refused     bool // as in Member
	failedAt    time.Duration
	failedAs    uint32 // the incarnation that has failed
	hasFailed   bool   // it has failed, and not left since
	isReclaimed bool   // it has failed, and its share has returned to the other nodes: see reclaimShares

	leftAt time.Duration // when it left as a live node; zero if it was removed after a failure
	// backBy is the time until which a peer that has left gracefully may be restarting.
	backBy  time.Duration
	retired bool // this incarnation has announced that it leaves
	// mayLackCounts is true if the peer has retired without sending all handovers.
	mayLackCounts bool

	silence
	calls
}

// IsLive reports whether the peer is alive or suspect. Only such a node can be a home.
func (p *Peer) IsLive() bool { return p.State == Alive || p.State == Suspect }

// IsTheProcessThatFailed reports whether the peer has been marked as failed, and is not known to have restarted since.
func (p *Peer) IsTheProcessThatFailed() bool { return p.hasFailed && p.Incarnation == p.failedAs }

// LeftAt returns when the peer left. It is zero if the peer was removed after a failure.
func (p *Peer) LeftAt() time.Duration { return p.leftAt }

// HasRetired reports whether the peer's present process has announced that it leaves.
func (p *Peer) HasRetired() bool { return p.retired }

// HandoversMayBeLate reports whether a peer that has left may have handovers that did not arrive with its farewell.
func (p *Peer) HandoversMayBeLate() bool { return !p.retired || p.mayLackCounts }

// NoteFarewell notes the peer's announcement that it leaves, and reports whether that is news.
func (p *Peer) NoteFarewell(now time.Duration, mayLackCounts bool) bool {
	if p.retired {
		return false
	}
	p.retired = true
	p.mayLackCounts = mayLackCounts
	p.setState(now, Left)
	p.hasFailed = false
	return true
}

// setState changes the state of the peer, and notes when it failed or left.
func (p *Peer) setState(now time.Duration, state State) {
	switch {
	case state == p.State:
	case state == Failed:
		p.failedAt = now
		p.failedAs = p.Incarnation
		p.leftAt = 0
	case state == Left && p.State == Alive:
		p.backBy = now + restartTime
		p.leftAt = now
	case state == Left && p.State == Suspect:
		p.leftAt = now
	}
	p.State = state
	p.isReclaimed = p.isReclaimed && state == Failed
}

// restart forgets what applied only to the peer's earlier process.
func (p *Peer) restart(incarnation uint32) {
	p.Incarnation = incarnation
	p.retired = false
	p.silent = false
	p.heardAt = 0
	p.unanswered = 0
	p.avoidUntil = 0
	p.missedCall = false
	p.recentCalls = nil
}

// failedWithin reports whether the peer has failed, and not longer than d ago.
func (p *Peer) failedWithin(now, d time.Duration) bool {
	return p.State == Failed && now < p.failedAt+d
}

// mayDrainUnheard reports whether a peer that has left may still serve requests, although its reports don't arrive.
// That is the case if only gossip has told of its departure, because gossip can go around a cut between two nodes.
func (p *Peer) mayDrainUnheard(now time.Duration) bool {
	return !p.retired && p.heardAt < p.leftAt && now < p.leftAt+drainTime
}
