package quota

import (
	"time"

	"github.com/meshgw/meshgw/quota/wire"
)

// moveNotice returns the message that tells a node that the count of a key is moving. Gossip can take longer to announce
// a new node than a request waits. Without the notice, the waiting node would take the missing answer for a fault, and
// admit the request. id is that of the call that the notice declines, or zero.
func moveNotice(key, id uint64) wire.Answer {
	return wire.Answer{Key: key, ID: id, Declined: true, RetryAfter: minCallGap}
}

func isMoveNotice(a *wire.Answer) bool { return a.Declined && a.RetryAfter > 0 }

// needsCount reports whether l admits nothing while its count moves. Other limits may be exceeded slightly. A call
// can cost most of a burst, so calls need the count at more limits than ordinary requests do.
func (l *Limit) needsCount(isCall bool) bool {
	return !l.Open && (l.durable() || isCall && l.refillsSlowly())
}

// awaitsCount reports whether this node has to leave a request undecided, because the key's count is moving from or to it.
// A node that leaves has told the others so in its farewell.
func (hs *homes) awaitsCount(now time.Duration, k Key, id limitID, isCall bool) bool {
	l := hs.limits[id]
	if l == nil || !l.needsCount(isCall) || !hs.members.changesInOrder(now) || hs.members.retired {
		return false
	}
	return hs.members.homeOf(k) != hs.self || hs.isLearning(now, k)
}

// waitsForMove reports whether an orderly change may be why an ask of w has no answer. A node that has just joined gets
// no notice from the nodes that have not heard of it yet.
func (e *Engine) waitsForMove(now time.Duration, w *waiter, ask *Ask) bool {
	members := e.membership.Load()
	isNew := members.wasAlone && members.changesInOrder(now)
	return ask.Limit.needsCount(ask.isCall()) && (isNew || w.since < e.movesUntil)
}
