package spill

import (
	"sync"
	"time"
)

const (
	// longestPause is the longest time between two admitted requests, so that a limit always gets new results.
	longestPause = 5 * time.Second

	// fullFor is how long a region counts as full after a refusal. It spans the cycle in which a limit rises and falls.
	fullFor = 5 * time.Second

	// forgetAfter is the time without requests after which a limit opens, because its results are outdated.
	forgetAfter = 15 * time.Second
)

// A Limit bounds the requests of one node and one upstream that wait for one region. The zero value is open. It is safe
// for concurrent use.
type Limit struct {
	mu        sync.Mutex // guards the rest
	holders   holders
	offeredAt time.Time
	refusedAt [Probe]time.Time // by rank
	pacedAt   time.Time        // when a request last took the fraction of a slot
	lastWait  time.Duration
	control   control
}

// Admit takes a slot for a request, or reports that there is none. The caller must call Done for each admitted request.
func (l *Limit) Admit(now time.Time, rank Rank) (Ticket, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.offeredAt) > forgetAfter {
		l.control = control{}
	}
	l.offeredAt = now
	l.holders.expire(now)
	if !l.claim(now, rank) {
		l.refusedAt[rank] = now
		l.control.noteRefusal(now)
		return Ticket{}, false
	}
	return l.holders.add(now), true
}

// claim reports whether a request may take a slot.
func (l *Limit) claim(now time.Time, rank Rank) bool {
	if l.control.isOpen() || rank == Probe {
		return true
	}
	for _, refusedAt := range l.refusedAt[rank+1:] {
		if now.Sub(refusedAt) < shortestRound {
			return false // the parts alone don't keep ranks apart if there are few slots
		}
	}
	free := parts[rank]*l.control.slots - l.holders.count
	switch {
	case free >= 1:
		return true
	case free > 0 && now.Sub(l.pacedAt).Seconds() >= min(longestPause.Seconds(), l.lastWait.Seconds()/free):
		l.pacedAt = now // the fraction of a slot is in use for that fraction of the time
		return true
	}
	return false
}

// Done frees the slot of a request, and takes its result into account.
func (l *Limit) Done(now time.Time, t Ticket, r Sample) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.holders.remove(t)
	showsQueue := r.Outcome != Unknown && r.showsQueue()
	if showsQueue {
		l.holders.observeWait(now, r.Waited)
	}
	r.held = min(r.Waited, l.holders.longestHold())
	if showsQueue {
		l.lastWait = r.held
	}
	if r.Outcome != Unknown {
		l.control.observe(now, r, l.holders.count)
	}
}

// ObserveBacklog takes into account how long the region's own clients wait at its nodes.
func (l *Limit) ObserveBacklog(now time.Time, wait time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.control.backlog.observe(now, wait)
}

// ForgetFailures opens a limit that only failures have lowered. It is for a region whose own outage begins or ends,
// because the failures of an outage say nothing about its capacity.
func (l *Limit) ForgetFailures() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.control.hasQueued {
		l.control = control{}
	}
}

// IsFull reports whether the limit has refused a request in the last few seconds.
func (l *Limit) IsFull(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return now.Sub(l.control.refusedAt) < fullFor
}

// isNearlyIdle reports whether the limit is open, and only a few requests hold a slot.
func (l *Limit) isNearlyIdle(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.holders.expire(now)
	return l.isOpen(now) && l.holders.count < fewRequests
}

// IsOpen reports whether the limit admits every request.
func (l *Limit) IsOpen(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.isOpen(now)
}

func (l *Limit) isOpen(now time.Time) bool {
	return l.control.isOpen() || now.Sub(l.offeredAt) > forgetAfter
}
