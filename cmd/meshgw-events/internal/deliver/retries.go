package deliver

import (
	"context"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/loop"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/answer"
)

// trickleEvery is the interval between first attempts while many events are failing.
const trickleEvery = 500 * time.Millisecond

// crowdShare means that new events are tried slowly once a quarter of the keys are held up.
const crowdShare = 4

// retries decides when the events of a topic are posted, and when they are given up. It is safe for concurrent use.
type retries struct {
	limit int // of counted attempts
	// crowd is the number of failing events from which new events are tried only slowly. New events are the only way to
	// learn that the service works, so they must not all be used up before the failing events have had their attempts.
	crowd int

	mu       sync.Mutex
	history  answer.History
	active   int           // events that are being delivered: those without a key, and the first of each key
	failing  int           // active events that have failed
	suspects int           // failing events for which Attempts.Suspect is true
	tried    time.Time     // when the last new event was let in among a crowd
	progress chan struct{} // closed when an event is accepted or given up; nil if no event waits for that
}

// crowded reports whether a new event has to wait for admit.
func (r *retries) crowded() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.isCrowded()
}

// isCrowded requires r.mu. Events with a key can use up the new events much sooner than the read-ahead is full: there may
// be few keys, and NATS hands out only one event of each partition.
func (r *retries) isCrowded() bool {
	return r.failing >= r.crowd || r.suspects > 0 && r.failing*crowdShare >= r.active
}

// admit waits until a new event may have its first attempt.
func (r *retries) admit(ctx context.Context) error {
	for {
		r.mu.Lock()
		if !r.isCrowded() {
			r.mu.Unlock()
			return nil
		}
		wait := trickleEvery - time.Since(r.tried)
		if wait <= 0 {
			r.tried = time.Now()
			r.mu.Unlock()
			return nil
		}
		progress := r.nextProgress()
		r.mu.Unlock()
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-progress:
		case <-time.After(wait):
		}
	}
}

// hold must be called when the delivery of an event begins.
func (r *retries) hold() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.active++
}

func (r *retries) start(a *answer.Attempts) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.history.Start(a)
}

// end records a verdict, and reports whether the event is a dead letter.
func (r *retries) end(a *answer.Attempts, v answer.Verdict) (dead bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if v == answer.Taken {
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
	r.mu.Lock()
	defer r.mu.Unlock()
	r.active--
	if a.Suspect() {
		r.suspects--
	}
	if a.Failures > 0 {
		r.failing--
		r.wake()
	}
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
		overtaken, progress := r.history.Overtaken(a), r.nextProgress()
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
	if r.progress != nil {
		close(r.progress)
		r.progress = nil
	}
}
