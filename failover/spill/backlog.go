package spill

import "time"

// reportTime is the time within which a region's nodes report a change of their queues.
const reportTime = 1500 * time.Millisecond

// A backlog is the queue of a region's own clients at its nodes. Requests that go straight to the endpoints pass that
// queue, so their results don't show it.
type backlog struct {
	wait   time.Duration
	fellAt time.Time // zero if the last change was a rise
}

func (b *backlog) observe(now time.Time, wait time.Duration) {
	switch {
	case wait < b.wait:
		b.fellAt = now
	case wait > b.wait:
		b.fellAt = time.Time{}
	}
	b.wait = wait
}

func (b *backlog) isLong() bool { return b.wait > allowedQueue }

// needsCut reports whether the backlog is long and does not drain. Cuts while it drains would leave capacity unused.
func (b *backlog) needsCut(now time.Time) bool { return b.isLong() && now.Sub(b.fellAt) > reportTime }
