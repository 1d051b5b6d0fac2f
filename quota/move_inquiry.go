package quota

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
)

// departedHome returns the former home of k if it has just left. Its handover usually arrives with its farewell. It may
// be late if the farewell is missing or says so, or if it has gone to a node that has left too.
func (hs *homes) departedHome(now time.Duration, k Key) (first *peers.Peer, mayBeLate bool) {
	if !hs.members.ChangesInOrder(now) {
		return nil, false
	}
	var formerHomes []*peers.Peer
	for _, id := range hs.members.Departed {
		p := hs.peers.Get(id)
		if p != nil && p.State == peers.Left && rank(id, k) >= rank(hs.self.ID, k) {
			formerHomes = append(formerHomes, p)
		}
	}
	for _, p := range formerHomes {
		if slices.ContainsFunc(formerHomes, func(later *peers.Peer) bool { return handedOverBefore(p, later) }) {
			continue
		}
		mayBeLate = first != nil || p.HandoversMayBeLate()
		if first == nil || rank(p.ID, k) > rank(first.ID, k) {
			first = p
		}
	}
	return first, mayBeLate
}

// handedOverBefore reports whether p had repeated its handovers for the last time when a later node left. It
// may have exited since, so only the later node is worth asking.
func handedOverBefore(p, later *peers.Peer) bool {
	return p.LeftAt()+handoverLastRetry < later.LeftAt()
}

// askFormerHome asks for the handover that a learning pool waits for. The former home is the node that has left or,
// after a join, the next node in the hash order.
func (e *Engine) askFormerHome(now time.Duration, k Key, pool *tokenPool) (asked bool) {
	members := e.homes.members
	former, _ := e.homes.departedHome(now, k)
	if former == nil || members.WasAlone {
		former = members.nextHomeOf(k)
	}
	if former == nil {
		return false
	}
	e.inquire(now, former, k, &pool.basePool)
	return true
}

// answerWithCount tells the home of a key how many tokens were missing from the pool while this node was the home.
func (e *Engine) answerWithCount(now time.Duration, from *peers.Peer, q countInquiry) {
	k := q.key
	pool := e.homes.tokenPoolAt(now, k)
	hasSentCount := false
	for _, h := range e.repeatHandovers(from, k) {
		hasSentCount = hasSentCount || h.isCompleteUsage()
	}
	isServing := pool != nil && pool.phase == serving
	if !isServing && (hasSentCount || e.mayCountBeElsewhere(now, k, from)) {
		return
	}
	if pool == nil {
		e.outbox.queueHandovers(usage{key: k, limit: q.limit}.to(from.ID))
		return
	}
	pool.startServing()
	all := append(e.homes.inheritedRecords(now, k, from), e.homes.giveUp(now, k, pool).to(from.ID))
	e.sendBatch(now, handoverBatch{all: all})
}

// mayCountBeElsewhere reports whether a third node may be about to hand over the count of k to its new home.
func (e *Engine) mayCountBeElsewhere(now time.Duration, k Key, home *peers.Peer) bool {
	members := e.homes.members
	if now < members.MetOthersAt+transitTime { // the node before this one may not have handed over yet
		return true
	}
	if p, _ := e.homes.departedHome(now, k); p != nil && p != e.self && now < p.LeftAt()+transitTime {
		return true
	}
	if len(e.handedOver[k]) > 0 { // the node that got it passes it on
		return now < members.LastChangeAt+transitTime
	}
	// A home that has just started may not know the former home yet.
	former := members.highestRanked(k, func(p *peers.Peer) bool { return p != home && p.State == peers.Alive })
	return former != nil && rank(former.ID, k) > rank(e.self.ID, k)
}

// repeatHandovers sends again what was just handed over to a node, because it may have been lost.
func (e *Engine) repeatHandovers(to *peers.Peer, k Key) (repeated []pendingHandover) {
	for _, handover := range e.handedOver[k] {
		if handover.to == to.ID {
			repeated = append(repeated, handover)
		}
	}
	e.outbox.queueHandovers(repeated...)
	return repeated
}
