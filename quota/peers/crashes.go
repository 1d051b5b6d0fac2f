package peers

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

// NoteCrash handles another node's news of a crash. The crashed node becomes silent, so that it is probed. It does not
// count as failed yet, because a firewall may refuse only the sender of the news.
func (s *Set) NoteCrash(crashed Process) {
	if p := s.byID[crashed.ID]; p != nil && p != s.Self && p.Process == crashed {
		p.silent = true
	}
}
