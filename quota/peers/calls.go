package peers

import (
	"time"

	"github.com/meshgw/meshgw/quota/wire"
)

// MaxRecentCalls is how many of a peer's latest calls a home recognizes when they are repeated.
const MaxRecentCalls = 256

// calls is the state of the calls in both directions between this node and a peer.
type calls struct {
	busyUntil   time.Duration               // the peer gets too many calls, and is sent none until then
	missedCall  bool                        // it has not answered a call, and was not heard since
	recentCalls *[MaxRecentCalls]RecentCall // nil until it sends a call
}

// A RecentCall is a call that this node has received, so that a repetition is not charged again.
type RecentCall struct {
	ID     uint64
	Answer wire.Answer // it has another ID while the call is held
}

// RecentCall returns the place for the peer's call with the given ID. It has an older call unless its ID is the same.
func (p *Peer) RecentCall(id uint64) *RecentCall {
	if p.recentCalls == nil {
		p.recentCalls = new([MaxRecentCalls]RecentCall)
	}
	return &p.recentCalls[id%MaxRecentCalls]
}

// AnswersCalls reports whether the peer can be expected to answer a call within wait.
func (p *Peer) AnswersCalls(now, wait time.Duration) bool {
	return !p.missedCall && now >= p.busyUntil && wait > p.RoundTrip.Mean()*3/2
}

// NoteBusy notes that the peer has declined a call, because it gets too many.
func (p *Peer) NoteBusy(now time.Duration) { p.busyUntil = now + busyPause }

// NoteMissedCall notes that a call has timed out. The peer gets no further calls until it is heard again.
func (p *Peer) NoteMissedCall() {
	p.silent = true
	p.missedCall = true
}
