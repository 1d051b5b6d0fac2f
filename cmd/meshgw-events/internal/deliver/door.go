package deliver

import (
	"context"
	"sync"
	"time"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/answer"
)

// door is closed while the service is away or has asked for a pause. After the pause one event tries it; the others
// follow once that one has got through.
type door struct {
	mu       sync.Mutex
	closed   bool
	until    time.Time     // of the pause
	failures int           // pauses in a row
	trying   bool          // an event is at it
	changed  chan struct{} // closed when something changes
}

func newDoor() *door { return &door{changed: make(chan struct{})} }

// pass waits until an event may try.
func (d *door) pass(ctx context.Context) error {
	for {
		changed, wait := d.try(time.Now())
		if changed == nil {
			return ctx.Err()
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(wait):
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
}

// try returns nil if the caller may go on, else what to wait for, and how long at most.
func (d *door) try(now time.Time) (<-chan struct{}, time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case !d.closed:
		return nil, 0
	case d.trying:
		return d.changed, time.Minute
	case now.Before(d.until):
		return d.changed, d.until.Sub(now)
	}
	d.trying = true
	return nil, 0
}

// open lets all pass: the service has answered.
func (d *door) open() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		d.closed, d.trying, d.failures = false, false, 0
		d.tell()
	}
}

// close begins a pause of at least the given time. It reports whether the door was open.
func (d *door) close(atLeast time.Duration, now time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	was := d.closed
	if !was || d.trying { // not for all that were under way when it closed
		d.failures++
	}
	d.closed, d.trying = true, false
	if until := now.Add(max(atLeast, answer.Backoff(d.failures))); until.After(d.until) {
		d.until = until
	}
	d.tell()
	return !was
}

// shut reports whether a pause lasts.
func (d *door) shut() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.closed
}

func (d *door) tell() {
	close(d.changed)
	d.changed = make(chan struct{})
}
