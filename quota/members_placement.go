package quota

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
)

// reachableHome returns the node to report k to: its home or, if that does not answer,
// the next node in the order. It may be nil.
func (members *membership) reachableHome(k Key, now time.Duration) *peers.Peer {
	return members.highestRanked(k, func(p *peers.Peer) bool { return !p.IsAvoided(now) })
}

// homeOf returns the home of k, even if it does not answer.
func (members *membership) homeOf(k Key) *peers.Peer {
	return members.highestRanked(k, func(*peers.Peer) bool { return true })
}

// nextHomeOf returns the node that would be the home of k without its present home. It may be nil.
func (members *membership) nextHomeOf(k Key) *peers.Peer {
	home := members.homeOf(k)
	return members.highestRanked(k, func(p *peers.Peer) bool { return p != home })
}

// hasMovedTo reports whether another node may have been the home of k until a moment ago.
func (members *membership) hasMovedTo(self *peers.Peer, k Key, now time.Duration) bool {
	outranks := func(id peers.ID) bool { return rank(id, k) > rank(self.ID, k) }
	return now-members.LastChangeAt < settleTime &&
		(members.WasAlone || slices.ContainsFunc(members.Departed, outranks))
}

// highestRanked returns the eligible node with the highest random weight for k
// (rendezvous hashing, Thaler and Ravishankar, 1998).
func (members *membership) highestRanked(k Key, eligible func(*peers.Peer) bool) (best *peers.Peer) {
	var top uint64
	for i, p := range members.Live {
		if w := mix(uint64(k) ^ members.salts[i]); (best == nil || w > top) && eligible(p) {
			best = p
			top = w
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
