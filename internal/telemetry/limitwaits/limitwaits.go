// Package limitwaits counts the requests that wait for the home node of a limit, and decides whether they do so often.
package limitwaits

import (
	"sync"
	"time"
)

const (
	// Long is the shortest wait that a round trip within one region does not explain.
	Long = 20 * time.Millisecond

	// The recent waits are those of the current window and of the window before it.
	window = 150 * time.Second

	// Requests wait often if at least oftenShare of them, and at least oftenCount, have recently had a long wait.
	oftenShare = 0.05
	oftenCount = 20
)

// A Wait is the wait of one request.
type Wait struct {
	Ended   time.Time
	Took    time.Duration
	Allowed bool
}

// A Counter counts the waits of one limit. The zero value is ready for concurrent use.
type Counter struct {
	mu                sync.Mutex
	count             uint64
	total             time.Duration
	previous, current longWaits
}

// longWaits has the long waits of allowed requests in a window, which begins with such a wait.
type longWaits struct {
	began         time.Time
	allowedBefore uint64
	count         uint64
	total         time.Duration
}

func (w longWaits) isRecent(now time.Time) bool { return w.count > 0 && now.Sub(w.began) < 2*window }

// Add counts a wait. allowedBefore is the number of requests that the limit has allowed so far.
func (c *Counter) Add(w Wait, allowedBefore uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.count++
	c.total += w.Took
	if !w.Allowed || w.Took < Long {
		return
	}
	if c.current.count == 0 || w.Ended.Sub(c.current.began) >= window {
		c.previous = c.current
		c.current = longWaits{began: w.Ended, allowedBefore: allowedBefore}
	}
	c.current.count++
	c.current.total += w.Took
}

// Status has the waits of one limit.
type Status struct {
	Count  uint64        // all waits
	Total  time.Duration // the sum of all waits
	Recent Recent

	IsLongQuota bool // see Frequent; the caller sets it
}

// Recent has the long waits of allowed requests in the last five minutes.
type Recent struct {
	Requests uint64        `json:"requests"` // the requests allowed since the first of these waits
	Waits    uint64        `json:"waits"`
	Total    time.Duration `json:"total"`
}

// IsFrequent reports whether enough requests have waited to matter to clients.
func (r Recent) IsFrequent() bool {
	return r.Waits >= oftenCount && float64(r.Waits) >= oftenShare*float64(r.Requests)
}

// Status returns the counts. allowed is the number of requests that the limit has allowed so far.
func (c *Counter) Status(now time.Time, allowed uint64) Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := Status{Count: c.count, Total: c.total}
	for _, w := range []longWaits{c.current, c.previous} {
		if w.isRecent(now) {
			s.Recent.Waits += w.count
			s.Recent.Total += w.total
			s.Recent.Requests = max(allowed, w.allowedBefore+s.Recent.Waits) - w.allowedBefore
		}
	}
	return s
}

// Frequent is a limit whose requests often wait at one node.
type Frequent struct {
	Recent

	Limit       string `json:"limit"`
	IsLongQuota bool   `json:"long_quota,omitempty"` // a limit per hour, day or month, which cannot count by region
}
