package quota

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/wire"
)

// crashNeighbors is how many nodes after this node, in the order of their IDs, are told of a crash. Beyond them, more
// and more nodes are skipped, so that a node tells fewer than 50 of 1,000 nodes.
const crashNeighbors = 8

// announceCrash tells other nodes that the process of p has ended. They do the same when they have confirmed it.
//
// A node that exchanges no messages with p would otherwise wait for gossip, which can take half a minute. Meanwhile, the
// nodes would disagree about the homes of keys and the size of the standing shares.
func (e *Engine) announceCrash(p *peer) {
	m := crashOf(p)
	live := e.membership.Load().live
	self := slices.Index(live, e.self)
	for i := 1; i < len(live); i += 1 + i/crashNeighbors {
		e.outbox.queueHandovers([]pendingHandover{{live[(self+i)%len(live)].id, m}})
	}
}

// mayLackHandovers reports whether the handovers to a node that has restarted may leave out the counts that it has lost.
// They do if the node still counts as alive. They may if several nodes return together, because the nodes then disagree
// about the homes, and about the part of each burst that a handover refers to.
func (e *Engine) mayLackHandovers(now time.Duration, p *peer) bool {
	members := e.membership.Load()
	return p.live() || p.state == Failed && (members.reachable < members.known-1 || !members.noRecentFailure(now))
}

// tellOfOwnCrash tells a restarted node that its previous process ended without leaving. Without this message, the node
// would treat its keys as unused.
func (e *Engine) tellOfOwnCrash(now time.Duration, p *peer) {
	if e.membership.Load().hasJustJoined(now) && !p.isTheProcessThatFailed() { // its first news of p may have been outdated
		return
	}
	e.sendBatch(now, handoverBatch{all: []pendingHandover{{p.id, crashOf(p)}}}) // p drops it until it knows this node
}

// noteReplacement handles a live node that disappears while others appear. It has then crashed, and has returned with
// an empty disk and a new ID before the crash was noticed. A node that has only just appeared itself may be outdated news.
func (e *Engine) noteReplacement(now time.Duration, gone *peer, added []*peer) {
	if !gone.live() || now < e.homes.members.lastChangeAt+leaseTTL {
		return
	}
	for _, p := range added {
		if p.live() {
			gone.hasFailed = true
			e.outbox.queueHandovers([]pendingHandover{{p.id, crashOf(&peer{id: p.id})}})
		}
	}
}

// informRestarted handles nodes that have a new process although they still counted as alive. No key moves, but these
// nodes have lost the holdings and the counts of their keys.
func (e *Engine) informRestarted(now time.Duration, restarted []*peer) {
	if len(restarted) == 0 {
		return
	}
	members := e.membership.Load()
	if len(e.move.keys) == 0 {
		e.beginMove(members)
	}
	e.reportLostCounts(now, func(k Key) bool { return slices.Contains(restarted, members.homeOf(k)) })
}

// reportLostCounts reports on the idle keys whose counts may be lost, if this node knows that most of their burst is used.
// A home assumes a lost count only for the keys that it hears of soon after the failure: see assumeLostCount.
func (e *Engine) reportLostCounts(now time.Duration, mayBeLost func(Key) bool) {
	for i := range e.table.shards {
		for _, en := range e.table.shards[i].entries() {
			en.mu.Lock()
			isMostlyUsed := en.slots == nil && !en.limit.Local && !en.limit.durable() && en.estimatePool(now) < en.limit.Burst/2
			isIdle := now-en.lastRequest >= idlePeriods*e.cfg.SyncEvery // a busy key is reported anyway
			if isMostlyUsed && isIdle && mayBeLost(en.key) {
				en.reportDue = true
				e.outbox.queueReport(en)
			}
			en.mu.Unlock()
		}
	}
}

// crashOf returns the message about a crash, which is a holding without a key or a limit.
func crashOf(p *peer) wire.Handover {
	return wire.Handover{Holder: wire.Header{Node: uint64(p.id), Incarnation: p.incarnation}}
}

func isCrash(m *wire.Handover) bool { return m.Key == 0 && m.Limit == 0 && m.Holder.Node != 0 }

// receiveCrash marks the node as silent, so that the caller probes it. The node does not count as failed yet, because
// a firewall may refuse only the sender.
func (e *Engine) receiveCrash(now time.Duration, m *wire.Handover) {
	switch p := e.peers[NodeID(m.Holder.Node)]; {
	case p == e.self:
		if m.Holder.Incarnation < p.incarnation {
			e.homes.noteOwnCrash(now)
		}
	case p != nil && p.incarnation == m.Holder.Incarnation:
		p.silent = true
	}
}

// noteOwnCrash notes that the counts of this node's previous process are lost. It ignores late news, which can come
// from a node that was cut off during an orderly restart.
func (hs *homes) noteOwnCrash(now time.Duration) {
	if hs.countsLostUntil == 0 && hs.members.hasJustJoined(now) {
		hs.countsLostUntil = now + settleTime
		for _, pool := range hs.byKey {
			hs.limitAfterOwnCrash(now, pool)
		}
	}
}

// limitAfterOwnCrash leaves a pool no more tokens than it would have at another node that had taken it over after the
// crash. It waits until the pool has learned, so that a handover is not charged in addition.
func (hs *homes) limitAfterOwnCrash(now time.Duration, pool *keyPool) {
	if l := pool.limit; now < hs.countsLostUntil && l.Slots == 0 && !l.durable() && !pool.isLearning(now) {
		pool.assumeLostCount()
	}
}
