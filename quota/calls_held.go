package quota

import (
	"math"
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// heldCall is a call that has reached a new home before that home knows what the key has used.
type heldCall struct {
	from  *peers.Peer
	call  wire.Call
	since time.Duration
}

// mustHold reports whether this node is a new home, and still has to learn what the key of a call has used. Its
// records of a long quota can be seconds old, so it would give the latest use out again.
func (e *Engine) mustHold(now time.Duration, call *wire.Call) bool {
	if !e.homes.members.ChangesInOrder(now) || len(e.heldCalls) >= maxWaiters {
		return false
	}
	pool, _ := e.homes.poolOfCall(now, call)
	return pool != nil && pool.phase == learning
}

// holdUntil returns the latest time at which an answer still reaches the caller during its wait. A call that
// counts even if it is rejected is held until the pool has learned: see keepDelivering.
func (e *Engine) holdUntil(held *heldCall, l *Limit) time.Duration {
	if !held.call.Plain && l.needsCount(true) {
		return math.MaxInt64
	}
	trip := held.from.RoundTrip.Mean()
	if held.from == e.self {
		trip = 0
	} else if trip == 0 { // the ping has not been answered yet
		trip = l.longestWait() / 2
	}
	return held.since + l.longestWait() - trip - minWait
}

// serveHeldCalls answers the held calls whose pools have learned or whose time is over, and asks the former homes
// about the other calls. It returns when to call it again, or next if that is earlier.
func (e *Engine) serveHeldCalls(now, next time.Duration) time.Duration {
	e.heldCalls = slices.DeleteFunc(e.heldCalls, func(held heldCall) bool {
		if pool, _ := e.homes.poolOfCall(now, &held.call); pool != nil && pool.phase == learning {
			if until := e.holdUntil(&held, pool.limit); now < until {
				e.askAround(now, Key(held.call.Key), false)
				next = min(next, until, now+minReportGap)
				return false
			}
		}
		answer := e.serveCall(now, &held.call)
		if held.from == e.self {
			e.receiveAnswer(now, e.self, &answer)
		} else {
			e.sendAnswer(held.from, answer)
		}
		return true
	})
	if len(e.heldCalls) == 0 {
		e.heldCalls = nil
	}
	return next
}
