package peers

import "time"

// crashNeighbors is how many nodes after this node, in the order of their IDs, are told of a crash. Beyond them, more
// and more nodes are skipped, so that a node tells fewer than 50 of 1,000 nodes.
const crashNeighbors = 8

// CrashReaders returns the nodes that this node tells of a crash. They do the same when they have confirmed it.
//
// A node that exchanges no messages with the crashed node would otherwise wait for gossip, which can take half a minute.
// Meanwhile, the nodes would disagree about the homes of keys and the size of the standing shares.
func (s *Set) CrashReaders() (all []*Peer) {
	for i := 1; i < len(s.view.Live); i += 1 + i/crashNeighbors {
		all = append(all, s.neighbor(i))
	}
	return all
}

// NoteCrash handles another node's news of a crash, and reports whether it is about a former process of this node.
// Any other node becomes silent, so that it is probed. It does not count as failed yet, because a firewall may refuse
// only the sender of the news.
func (s *Set) NoteCrash(crashed Process) (isOwn bool) {
	p := s.byID[crashed.ID]
	if p == s.Self {
		return crashed.Incarnation < p.Incarnation
	}
	if p != nil && p.Process == crashed {
		p.silent = true
	}
	return false
}

// mayHaveLostCounts reports whether the handovers to a node that has restarted may leave out the counts that it has lost.
// They do if the node still counts as alive. They may if several nodes return together, because the nodes then disagree
// about the homes, and about the part of each burst that a handover refers to.
func (s *Set) mayHaveLostCounts(now time.Duration, p *Peer) bool {
	v := &s.view
	if v.HasJustJoined(now) && !p.IsTheProcessThatFailed() { // this node's first news of p may have been outdated
		return false
	}
	if p.IsLive() {
		return true
	}
	return p.State == Failed && (v.Reachable < v.Known-1 || !v.NoRecentFailure(now))
}

// noteReplacement handles a live node that disappears while others appear. It has then crashed, and has returned with
// an empty disk and a new ID before the crash was noticed. A node that has only just appeared itself may be outdated news.
func (s *Set) noteReplacement(now time.Duration, gone *Peer, added []*Peer, c *Changes) {
	if !gone.IsLive() || now < s.view.LastChangeAt+LeaseTTL {
		return
	}
	for _, p := range added {
		if p.IsLive() {
			gone.hasFailed = true
			c.Replacements = append(c.Replacements, p.ID)
		}
	}
}
