package upstream

import (
	"errors"
	"time"
)

// Lease is a slot of a Pool for one exchange, with its connection. End must follow.
type Lease struct {
	Conn     *Conn // nil = there is none yet
	pool     *Pool
	isStream bool
}

// LeaseNow takes a slot if one is free, and reports whether it did. The lease has the most recently
// used idle connection, if there is one.
func (p *Pool) LeaseNow(now time.Time) (l Lease, free bool) {
	p.mu.Lock()
	if p.slots >= p.limit {
		p.mu.Unlock()
		return Lease{}, false
	}
	p.slots++
	c := p.popIdle()
	p.mu.Unlock()
	if p.Shared != nil {
		return Lease{Conn: p.Shared.TakeIdle(now), pool: p}, true
	}
	return Lease{Conn: p.unexpired(c, now), pool: p}, true
}

// AwaitLease is LeaseNow that waits for a slot as Acquire does.
func (p *Pool) AwaitLease(maxPending int, as Ranked, deadline time.Time, left <-chan struct{}) (Lease, error) {
	if err := p.Acquire(maxPending, as, deadline, left); err != nil {
		return Lease{}, err
	}
	return Lease{Conn: p.TakeIdle(time.Now()), pool: p}, nil
}

// AwaitLeaseOr is AwaitLease for a request that another pool can serve too. While the request waits, it calls
// elsewhere from time to time. As soon as that reports true, the request leaves the queue with the lease from there.
func (p *Pool) AwaitLeaseOr(
	maxPending int,
	as Ranked,
	deadline time.Time,
	left <-chan struct{},
	elsewhere func() (Lease, bool),
) (Lease, error) {
	var other Lease
	err := p.acquire(maxPending, as, deadline, left, func() (found bool) {
		other, found = elsewhere()
		return found
	})
	switch {
	case errors.Is(err, errMoved):
		return other, nil
	case err != nil:
		return Lease{}, err
	}
	return Lease{Conn: p.TakeIdle(time.Now()), pool: p}, nil
}

// MakeStream counts the exchange as a stream from now on, which leaves its slot to other requests. If
// there are too many streams, it keeps the slot.
func (l *Lease) MakeStream() {
	p := l.pool
	p.mu.Lock()
	if !l.isStream && p.streams < p.maxStreams {
		l.isStream = true
		p.streams++
		p.slots--
		p.admit()
	}
	p.mu.Unlock()
}

// Drop closes the connection, and keeps the slot for another one.
func (l *Lease) Drop() {
	if l.Conn != nil {
		_ = l.Conn.Close()
		l.Conn.End()
		l.Conn = nil
	}
}

// End returns the slot. The connection is kept for other exchanges: Drop one that must not be used
// again.
func (l *Lease) End(now time.Time) {
	c := l.Conn
	p := l.pool
	isStream := l.isStream
	*l = (Lease{})
	if c != nil {
		c.End()
		c.MarkIdle(now)
	}
	if c != nil && p.Shared != nil {
		p.Shared.Put(c, now)
		c = nil
	}
	p.mu.Lock()
	kept := c == nil || p.putIdle(c, now)
	if isStream {
		p.streams--
	} else {
		p.slots--
		p.admit()
	}
	p.mu.Unlock()
	if !kept {
		_ = c.Close()
	}
}
