package deliver

import (
	"context"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/loop"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/answer"
)

// trickleEvery is the interval between first attempts while failing events need them for comparison.
const trickleEvery = 500 * time.Millisecond

// reservePerSuspect is how many new events are tried only slowly for each event that may be bad. New events can run out
// long before the read-ahead is full: a burst ends, there are few keys, or NATS hands out one event of each partition.
const reservePerSuspect = 3

// promptWithin is how long an accepted event counts as a sign that the gateway still has its routes. It only has to cover
// the time in which a broker hands out the next event of a backlog.
const promptWithin = 250 * time.Millisecond

// retries decides when the events of a topic are posted, and when they are given up. It is safe for concurrent use.
type retries struct {
	limit int // the number of counted attempts after which an event is given up
	// crowd is the number of failing events from which new events are tried only slowly. New events are the only way to
	// learn that the service works, so they must not all be used up before the failing events have had their attempts.
	crowd   int
	recheck chan struct{} // tells the event that is next in line to call admit again

	mu       sync.Mutex
	history  answer.History
	untried  int           // events that wait for their first attempt
	failing  int           // events that have failed and are still being delivered
	suspects int           // failing events for which Attempts.Suspect is true
	tried    time.Time     // when the last new event was let in slowly
	accepted time.Time     // when the service last accepted an event
	progress chan struct{} // closed when an event is accepted or given up; nil if no event waits for that
}

// queue adds n to the number of events that wait for admit.
func (r *retries) queue(n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.untried += n
	loop.Wake(r.recheck)
}

// admit returns 0, and takes the event off the queue, if a new event may have its first attempt. Otherwise it returns
// how long to wait at most.
func (r *retries) admit() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failing >= r.crowd || r.untried <= r.suspects*reservePerSuspect {
		if wait := trickleEvery - time.Since(r.tried); wait > 0 {
			return wait
		}
		r.tried = time.Now()
	}
	r.untried--
	return 0
}

func (r *retries) start(a *answer.Attempts) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a.Failures == 0 {
		a.Prompt = time.Since(r.accepted) < promptWithin
	}
	r.history.Start(a)
}

// end records a verdict, and reports whether the event is a dead letter.
func (r *retries) end(a *answer.Attempts, v answer.Verdict) (dead bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if v == answer.Taken {
		r.accepted = time.Now()
		r.wake()
	} else if a.Failures == 0 {
		r.failing++
	}
	if a.Suspect() {
		r.suspects--
	}
	dead = r.history.End(a, v, r.limit)
	if a.Suspect() {
		r.suspects++
	}
	return dead
}

// release must be called when the delivery of an event has ended, for whatever reason.
func (r *retries) release(a *answer.Attempts) {
	if a.Failures == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if a.Suspect() {
		r.suspects--
	}
	r.failing--
	r.wake()
}

// backoff waits until a failed event may be posted again. The wait grows with each failure. The part of it that is due
// to an outage ends as soon as the service accepts another event.
func (r *retries) backoff(ctx context.Context, a *answer.Attempts) error {
	least := answer.Backoff(max(a.Counted, 1))
	longest := time.NewTimer(answer.Backoff(a.Failures))
	defer longest.Stop()
	if !loop.Pause(ctx, least) {
		return ctx.Err()
	}
	for {
		r.mu.Lock()
		overtaken := r.history.Overtaken(a)
		progress := r.nextProgress()
		r.mu.Unlock()
		if overtaken {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-longest.C:
			return nil
		case <-progress:
		}
	}
}

// stalled reports whether several events are failing, and the service has accepted no event since they failed.
func (r *retries) stalled() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failing > 0 && r.history.Outage()
}

// nextProgress and wake require r.mu.
func (r *retries) nextProgress() <-chan struct{} {
	if r.progress == nil {
		r.progress = make(chan struct{})
	}
	return r.progress
}

func (r *retries) wake() {
	loop.Wake(r.recheck)
	if r.progress != nil {
		close(r.progress)
		r.progress = nil
	}
}
