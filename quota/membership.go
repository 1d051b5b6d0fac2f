package quota

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/internal/peers"
)

// membership is what requests need to know of the mesh. It is immutable, except for the peers.
type membership struct {
	period time.Duration // Config.SyncEvery
	peers.View
	salts  []uint64 // of Live, for rendezvous hashing
	shares shareDelays
}

// next returns the membership that follows members when the peers have a new view.
func (members *membership) next(now time.Duration, view peers.View) *membership {
	next := &membership{period: members.period, View: view, shares: members.shares.next(now, members.Known, view.Known)}
	for _, p := range view.Live {
		next.salts = append(next.salts, mix(uint64(p.ID)))
	}
	return next
}

// sequenceTick is the unit of sequence numbers.
const sequenceTick = 100 * time.Microsecond

// sequenceAt is the sequence number of a report sent at now. It encodes the time, so
// that the answer shows how old the report is. Only its sender reads it as a time. It is
// never 0.
func sequenceAt(now time.Duration) int64 { return int64(now/sequenceTick) + 1 }

// sentAt is the time that sequenceAt encoded.
func sentAt(seq int64) time.Duration { return time.Duration(seq) * sequenceTick }

// reachableHome returns the node to report k to: its home or, if that does not answer,
// the next node in the order. It may be nil.
func (members *membership) reachableHome(k Key, now time.Duration) *peers.Peer {
	return members.highestRanked(k, func(p *peers.Peer) bool { return !p.IsAvoided(now) })
}

// homeOf returns the home of k, even if it does not answer.
func (members *membership) homeOf(k Key) *peers.Peer {
	return members.highestRanked(k, func(*peers.Peer) bool { return true })
}

// successors returns up to n nodes in the order in which they would follow the home of k.
func (members *membership) successors(k Key, n int) []*peers.Peer {
	order := make([]*peers.Peer, 0, n+1)
	for range min(n+1, len(members.Live)) {
		order = append(order, members.highestRanked(k, func(p *peers.Peer) bool { return !slices.Contains(order, p) }))
	}
	return order[1:]
}

// hasMovedTo reports whether another node may have been the home of k until a moment ago.
func (members *membership) hasMovedTo(self *peers.Peer, k Key, now time.Duration) bool {
	outranks := func(id peers.ID) bool { return rank(id, k) > rank(self.ID, k) }
	return now-members.LastChangeAt < settleTime && (members.WasAlone || slices.ContainsFunc(members.Departed, outranks))
}

// highestRanked returns the eligible node with the highest random weight for k
// (rendezvous hashing, Thaler and Ravishankar, 1998).
func (members *membership) highestRanked(k Key, eligible func(*peers.Peer) bool) (best *peers.Peer) {
	var top uint64
	for i, p := range members.Live {
		if w := mix(uint64(k) ^ members.salts[i]); (best == nil || w > top) && eligible(p) {
			best, top = p, w
		}
	}
	return best
}

// rank returns the weight that highestRanked would give a node, which need not be live.
func rank(id peers.ID, k Key) uint64 { return mix(uint64(k) ^ mix(uint64(id))) }

// mix is the finalizer of SplitMix64: every bit of x affects every bit of the result.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// sideBudget returns the rate or the slots that a side may use if it has the given share of the nodes. A side with at
// least half of the nodes keeps one slot, because a part of a slot admits no request.
func (l *Limit) sideBudget(share float64) float64 {
	part := usableShare(share, l.Isolated)
	if l.Slots > 0 {
		return keepOne(float64(l.Slots), part)
	}
	return l.Rate * part
}

// keepOne returns a part of some tokens or slots. If the part is half or more, the result includes one of them whole.
func keepOne(amount, part float64) float64 {
	if part < 0.5 {
		return amount * part
	}
	return max(amount*part, min(amount, 1))
}

// usableShare is the part of a limit that one side of a partition may use, if it has the
// given share of the nodes. Over all sides the parts add up to at most 1.
func usableShare(share, isolated float64) float64 {
	switch {
	case share >= 1:
		return 1
	case share > 0.5:
		return 1 - isolated*(1-share)
	case share == 0.5: // exact, as share is a quotient of two integers
		return 0.5
	default:
		return isolated * share
	}
}
