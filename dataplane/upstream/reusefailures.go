package upstream

import (
	"sync"
	"time"
)

const (
	// minReuseFailures is how many failures, one after the other, show that a server closes connections without notice.
	minReuseFailures = 3

	// reuseMemory is how long a failure is remembered, and the time between two warnings.
	reuseMemory = 5 * time.Minute
)

// ReuseFailures counts the requests that were lost because an endpoint closed a reused connection as they were sent.
// It is safe for concurrent use. The zero value is ready to use.
type ReuseFailures struct {
	mu       sync.Mutex // guards the rest
	count    int
	first    time.Time
	last     time.Time
	warnedAt time.Time
}

// Add records that a request which was sent at begun has failed at now. It reports whether a warning is due. Requests
// that overlap count once, because a server that crashes ends all of its requests together.
func (r *ReuseFailures) Add(begun, now time.Time) (shouldWarn bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if begun.Before(r.last) {
		return false
	}
	if now.Sub(r.last) >= reuseMemory {
		r.count = 0
		r.first = now
	}
	r.count++
	r.last = now
	if r.count < minReuseFailures || now.Sub(r.warnedAt) < reuseMemory {
		return false
	}
	r.warnedAt = now
	return true
}

// Since returns when the failures began. It returns the zero time if they are too few or have ended.
func (r *ReuseFailures) Since(now time.Time) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.count < minReuseFailures || now.Sub(r.last) >= reuseMemory {
		return time.Time{}
	}
	return r.first
}
