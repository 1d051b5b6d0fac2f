package quota

import (
	"slices"
	"time"
)

const (
	pingAfter    = 400 * time.Millisecond // of silence, a busy home asks a node for a sign of life
	pingInterval = 200 * time.Millisecond
	maxWatched   = 16 // nodes that one home asks; a partition of a larger mesh almost certainly cuts off one of them
)

// watch is how a home with a busy limit notices that other nodes are cut off. Those nodes begin to use their share
// of the limit when their reports go unanswered. The home would not miss the reports of a node that had no lease.
type watch struct {
	until       time.Duration // a limit is busy until then
	nextPing    time.Duration
	unanswering int // nodes that are alive and do not answer
}

// noteUse keeps the watch going while a pool is so busy that the shares of cut-off nodes could exceed its limit.
func (w *watch) noteUse(now time.Duration, pool *keyPool) {
	if !pool.limit.Open && pool.isBusy() {
		w.until = now + leaseTTL
	}
}

func (pool *keyPool) isBusy() bool {
	l := pool.limit
	if l.Slots > 0 {
		return pool.demand+pool.recovery().silentRate > lightUseShare*float64(l.Slots)
	}
	return !l.durable() && (pool.demand > lightUseShare*l.Rate || pool.bucket.tokens < l.Burst/2)
}

// pingQuietPeers asks the watched nodes that have sent nothing lately for a sign of life, and counts those that give
// none. After a change of the members, it leaves out the nodes that may not know this node yet.
func (e *Engine) pingQuietPeers(now time.Duration, members *membership) {
	w := &e.homes.watch
	if now < w.nextPing || now >= w.until && w.nextPing == 0 {
		return
	}
	isWatching := now < w.until && !members.retired
	w.unanswering = 0
	w.nextPing = 0
	if now < w.until {
		w.nextPing = now + pingInterval
	}
	self := slices.Index(members.live, e.self)
	for i := 1; i < min(len(members.live), maxWatched+1); i++ {
		p := members.live[(self+i)%len(members.live)]
		mayBeStranger := members.changesInOrder(now) && (members.wasAlone || p.heardAt == 0)
		switch {
		case !isWatching || mayBeStranger || p.state != Alive:
			p.pings = 0
		case now-p.heardAt >= pingAfter:
			if p.pings++; p.pings > minUnanswered {
				p.silent = true
				w.unanswering++
			}
			e.ping(now, p)
		}
	}
}

// due returns when to call pingQuietPeers again, or next if that is earlier.
func (w *watch) due(now, next time.Duration) time.Duration {
	if now < w.until || w.nextPing != 0 {
		return min(next, w.nextPing)
	}
	return next
}
