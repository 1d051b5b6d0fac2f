package budget

import (
	"sync/atomic"
	"time"
)

// A client counts as slow only after a second, and a flood of slow clients can fill the budget faster than
// that. New work therefore waits while the budget is crowded, until the node has disconnected them.

const (
	// maxWait is how long new work waits. If the budget is still crowded then, slow clients are not the cause.
	maxWait = 3 * time.Second

	// maxTick makes a wait last for at least ten searches for slow clients, however long each search takes.
	maxTick = maxWait / 10

	// Poll is how often those who wait should look at the budget.
	Poll = 20 * time.Millisecond

	queueShare = 16 // waiting requests may hold 1/16 of the budget
)

// Moment is a time on the clock of a Budget. The clock advances only when the node has searched for slow
// clients, so a node that is paused or short of CPU does not give up waiting before it has found them.
type Moment time.Duration

// waits is the part of a Budget that decides for how long new work waits.
type waits struct {
	clock        atomic.Int64 // a Moment
	roomAt       atomic.Int64 // the last Moment at which the budget was not crowded
	socketRoomAt atomic.Int64 // like roomAt, but the socket buffers count too
	queued       atomic.Int64 // requests between Enqueue and Dequeue
}

// Tick advances the clock after a search for slow clients. elapsed is the time since the previous search.
func (b *Budget) Tick(elapsed time.Duration) {
	now := b.clock.Add(int64(min(elapsed, maxTick)))
	if !b.IsCrowded() {
		b.roomAt.Store(now)
	}
	if !b.exceeds(crowdedFrom) {
		b.socketRoomAt.Store(now)
	}
	b.noteRoomForResponses(now)
}

// Now returns the time on the budget's clock.
func (b *Budget) Now() Moment {
	if b == nil {
		return 0
	}
	return Moment(b.clock.Load())
}

// ShouldWait reports whether new work that has waited since the given moment should wait longer. Nothing
// waits once the budget has been crowded for maxWait, so a node that is simply full rejects requests at once.
func (b *Budget) ShouldWait(since Moment) bool {
	return b != nil && b.shouldWait(since, b.IsCrowded(), &b.roomAt)
}

// ShouldWaitForSockets is ShouldWait for work that also needs room for socket buffers.
func (b *Budget) ShouldWaitForSockets(since Moment) bool {
	return b != nil && b.shouldWait(since, b.exceeds(crowdedFrom), &b.socketRoomAt)
}

func (b *Budget) shouldWait(since Moment, isCrowded bool, roomAt *atomic.Int64) bool {
	now := b.clock.Load()
	if isCrowded {
		return now-min(int64(since), roomAt.Load()) < int64(maxWait)
	}
	if roomAt.Load() != now {
		roomAt.Store(now)
	}
	return false
}

// TakeForBacklog counts n bytes for work that waits behind much other work of the same client, and reports
// whether they fit. They never take the room of small requests of normal priority.
func (b *Budget) TakeForBacklog(n int64) bool { return b.take(n, backlogUpTo) }

// Enqueue counts a request that is about to wait for room, unless too many requests wait already.
// If it returns true, the caller must call Dequeue.
func (b *Budget) Enqueue() bool {
	b.queued.Add(1)
	if b.heldByQueue() > b.limit.Load()/queueShare {
		b.Dequeue()
		return false
	}
	return true
}

// Dequeue ends the wait that Enqueue has begun.
func (b *Budget) Dequeue() { b.queued.Add(-1) }

// heldByQueue estimates what the waiting requests hold. The goroutine of a request costs about as much as the request.
func (b *Budget) heldByQueue() int64 { return b.queued.Load() * 2 * b.requestCost }
