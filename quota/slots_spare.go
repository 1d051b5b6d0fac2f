package quota

import "time"

// linger is how long a node keeps a slot that others wait for, if the next request usually comes by then: that is quicker
// than to pass the slot on and get one back.
const linger = 5 * time.Millisecond

// spareSlots is what a node knows to give unused slots of a queue back in time.
type spareSlots struct {
	crowded bool // see wire.Grant
	// hasEnded is true if a request has ended while the queue was crowded, and Poll has not seen that yet.
	hasEnded bool
	// endedAt is when Poll last saw hasEnded.
	endedAt   time.Duration
	keepUntil time.Duration // spare slots are kept until then
}

// lingering is an entry that keeps its spare slots until a time.
type lingering struct {
	until time.Duration
	entry *entry
}

// hasSpare reports whether the node has slots that it does not use, while requests wait elsewhere.
func (e *entry) hasSpare() bool {
	s := e.slots
	return s != nil &&
		s.crowded &&
		e.isLeased &&
		!e.hasWaiters() &&
		s.leased > s.used
}

// giveSpareBack requests the report that gives spare slots back, if it is time.
func (e *entry) giveSpareBack(now time.Duration) {
	if e.hasSpare() && now >= e.slots.keepUntil {
		e.reportDue = true
	}
}

// afterRequest decides on the slot of a request that has ended. It is kept if the last request had come right after the
// one before it. en is locked.
func (e *Engine) afterRequest(now time.Duration, en *entry) {
	s := en.slots
	if en.hasSpare() && (s.endedAt == 0 || (en.lastRequest-s.endedAt).Abs() <= linger) {
		s.keepUntil = now + linger
		e.lingering = append(e.lingering, lingering{s.keepUntil, en})
	}
	s.hasEnded = false
	s.endedAt = now
	en.giveSpareBack(now)
}

// endLingering gives back the slots for which no request has come.
func (e *Engine) endLingering(now time.Duration) {
	due := 0
	for ; due < len(e.lingering) && e.lingering[due].until <= now; due++ {
		e.visiting = append(e.visiting, e.lingering[due].entry)
	}
	if due > 0 {
		e.lingering = dropFirst(e.lingering, due)
		e.visitEach(func(en *entry) { en.giveSpareBack(now) })
	}
}
