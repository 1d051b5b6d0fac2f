package quota

import (
	"time"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// askAround asks other nodes for what the home lacked when it answered a report on k. Lost messages need no timer, because
// a node keeps reporting while its requests wait.
func (e *Engine) askAround(now time.Duration, k Key, isStarving bool) {
	members := e.homes.members
	pool := e.homes.poolAt(now, k)
	if pool == nil || now < pool.base().deadlines.get().nextInquiry {
		return
	}
	var asked bool
	switch pool := pool.(type) {
	case *slotPool:
		asked = e.askAboutSlots(now, k, pool)
	case *tokenPool:
		if pool.phase == learning {
			asked = e.askFormerHome(now, k, pool)
		} else if isStarving && !pool.usedUp && pool.unmetTokens() > epsilon {
			asked = e.askForTokens(now, k, pool)
		}
	}
	if asked {
		gap := max(minReportGap, time.Duration(len(members.Live))*time.Millisecond)
		pool.base().deadlines.edit().nextInquiry = now + gap
	}
}

// askForTokens recalls the holders that may have unused tokens.
func (e *Engine) askForTokens(now time.Duration, k Key, pool *tokenPool) (asked bool) {
	for i := range pool.holders {
		if holder := &pool.holders[i]; holder.outstanding(now) > float64(holder.waiting) {
			e.recall(now, holder.node, k)
			asked = true
		}
	}
	return asked
}

// inquire sends an inquiry to a node, which may be this node. A pool that is not learning asks because it lacks slots.
func (e *Engine) inquire(now time.Duration, p *peers.Peer, k Key, pool *basePool) {
	q := wire.Inquiry{Key: uint64(k), Limit: uint64(pool.limit.id()), Recall: pool.phase != learning}
	if p == e.self {
		e.receiveInquiry(now, p, &q)
	} else {
		e.outbox.queueInquiry(p.ID, q)
	}
}
