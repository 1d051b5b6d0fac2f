package quota

import (
	"slices"

	"github.com/meshgw/meshgw/quota/wire"
)

// crashNeighbors is how many nodes after this node, in the order of their IDs, are told of a crash. Beyond them, more
// and more nodes are skipped, so that a node tells fewer than 50 of 1,000 nodes.
const crashNeighbors = 8

// announceCrash tells other nodes that the process of p has ended. They do the same when they have confirmed it.
//
// A node that exchanges no messages with p would otherwise wait for gossip, which can take half a minute. Meanwhile, the
// nodes would disagree about the homes of keys and the size of the standing shares. The message is a holding without
// a key or a limit, whose holder is p.
func (e *Engine) announceCrash(p *peer) {
	m := wire.Handover{Holder: wire.Header{Node: uint64(p.id), Incarnation: p.incarnation}}
	live := e.membership.Load().live
	self := slices.Index(live, e.self)
	for i := 1; i < len(live); i += 1 + i/crashNeighbors {
		if to := live[(self+i)%len(live)]; to.cooperates {
			e.outbox.queueHandovers([]pendingHandover{{to.id, m}})
		}
	}
}

func isCrash(m *wire.Handover) bool { return m.Key == 0 && m.Limit == 0 && m.Holder.Node != 0 }

// receiveCrash marks the node as silent, so that the caller probes it. The node does not count as failed yet, because
// a firewall may refuse only the sender.
func (e *Engine) receiveCrash(m *wire.Handover) {
	p := e.peers[NodeID(m.Holder.Node)]
	if p != nil && p != e.self && p.incarnation == m.Holder.Incarnation {
		p.silent = true
	}
}
