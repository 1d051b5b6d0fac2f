package quota

import "github.com/meshgw/meshgw/quota/wire"

// announceCrash tells all live nodes that the process of p has ended, unless another node has already done so.
//
// A node that exchanges no messages with p would otherwise wait for gossip, which can take half a minute. Meanwhile, the
// nodes would disagree about the homes of keys and the size of the standing shares. The message is a holding without
// a key or a limit, whose holder is p.
func (e *Engine) announceCrash(p *peer) {
	if p.crashAnnounced {
		return
	}
	m := wire.Handover{Holder: wire.Header{Node: uint64(p.id), Incarnation: p.incarnation}}
	for _, to := range e.membership.Load().live {
		if to != e.self && to.cooperates {
			e.outbox.queueHandovers([]pendingHandover{{to.id, m}})
		}
	}
}

func isCrash(m *wire.Handover) bool { return m.Key == 0 && m.Limit == 0 && m.Holder.Node != 0 }

// receiveCrash has the node probed. It does not count as failed yet, because a firewall may refuse only the sender.
func (e *Engine) receiveCrash(m *wire.Handover) {
	p := e.peers[NodeID(m.Holder.Node)]
	if p != nil && p != e.self && p.incarnation == m.Holder.Incarnation {
		p.silent = true
		p.crashAnnounced = true
	}
}
