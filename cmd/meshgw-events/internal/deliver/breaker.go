package deliver

import (
	"context"
	"sync"
	"time"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/answer"
)

// breaker is a circuit breaker. It opens when the service is down or sheds load. After a pause it lets one event through
// as a probe, and the other events follow unless the probe opens it again.
type breaker struct {
	mu       sync.Mutex
	open     bool
	until    time.Time     // the end of the pause
	failures int           // pauses in a row
	probing  bool          // a probe is under way
	changed  chan struct{} // closed when a probe has ended
}

func newBreaker() *breaker { return &breaker{changed: make(chan struct{})} }

// pass waits until an event may be posted. If the event is a probe, the caller must report its outcome.
func (b *breaker) pass(ctx context.Context) (probe bool, err error) {
	for ctx.Err() == nil {
		probe, changed, wait := b.try(time.Now())
		if changed == nil {
			return probe, nil
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(wait):
		}
	}
	return false, ctx.Err()
}

// try returns a nil channel if the caller may go on. Otherwise it returns what to wait for, and how long at most.
func (b *breaker) try(now time.Time) (probe bool, changed <-chan struct{}, wait time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case !b.open:
		return false, nil, 0
	case b.probing:
		return false, b.changed, time.Minute
	case now.Before(b.until):
		return false, b.changed, b.until.Sub(now)
	}
	b.probing = true
	return true, nil, 0
}

// reset closes the breaker after a probe that did not ask for a pause.
func (b *breaker) reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.open = false
	b.failures = 0
	b.endProbe()
}

// trip begins a pause of at least the given time.
func (b *breaker) trip(probe bool, atLeast time.Duration, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.open || probe { // requests that were under way when it opened don't lengthen the backoff
		b.failures++
	}
	b.open = true
	if until := now.Add(max(atLeast, answer.Backoff(b.failures))); until.After(b.until) {
		b.until = until
	}
	if probe {
		b.endProbe()
	}
}

func (b *breaker) isOpen() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.open
}

func (b *breaker) endProbe() {
	b.probing = false
	close(b.changed)
	b.changed = make(chan struct{})
}
