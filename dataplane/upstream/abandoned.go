package upstream

import (
	"cmp"
	"io"
	"slices"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/dataplane/socket"
)

// When a client gives up, its request is canceled by closing the connection, but the endpoint may go on working on
// it, or hang. If the request stopped counting as load at once, a hung endpoint would look idle and attract the next
// requests. So the pool keeps the half-closed socket, and counts it in Queued until the endpoint reacts.
const (
	maxAbandoned     = 256         // sockets of one endpoint; by then it gets no requests anyway
	abandonedTimeout = time.Minute // for requests without a timeout
)

// abandonedSocket is the half-closed socket of a canceled request.
type abandonedSocket struct {
	fd    int
	until time.Time
}

// pendingRequest is what Conn.Canceler has to know of the request in progress.
type pendingRequest struct {
	pool    *Pool
	begun   time.Time
	timeout time.Duration
}

// Canceler returns a Closer that cancels the request in progress by closing c. The request then counts as load of the
// pool's endpoint until the endpoint responds or closes its side, at most until timeout after begun.
func (c *Conn) Canceler(pool *Pool, begun time.Time, timeout time.Duration) io.Closer {
	c.request = pendingRequest{pool, begun, timeout}
	return canceler{c}
}

// canceler is a single pointer, so that it becomes an io.Closer without an allocation.
type canceler struct{ conn *Conn }

func (c canceler) Close() error {
	r := c.conn.request
	fd := duplicate(socket.Raw(socket.Unwrap(c.conn.Conn)))
	err := c.conn.Close()
	if fd >= 0 {
		_ = syscall.Shutdown(fd, syscall.SHUT_WR) // the endpoint sees the same as after a close
		r.pool.keepAbandoned(abandonedSocket{fd, r.begun.Add(cmp.Or(r.timeout, abandonedTimeout))})
	}
	return err
}

// duplicate returns another descriptor for a socket, or -1. raw may be nil.
func duplicate(raw syscall.RawConn) int {
	dup := -1
	if raw == nil {
		return dup
	}
	_ = raw.Control(func(fd uintptr) { // fails if the socket is closed
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
		if d, err := syscall.Dup(int(fd)); err == nil {
			syscall.CloseOnExec(d)
			dup = d
		}
	})
	return dup
}

func (p *Pool) keepAbandoned(s abandonedSocket) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.retired || len(p.abandoned) == maxAbandoned || !s.isPending(time.Now()) {
		_ = syscall.Close(s.fd)
		return
	}
	p.abandoned = append(p.abandoned, s)
	p.Queued.Add(1)
}

func (s abandonedSocket) isPending(now time.Time) bool {
	return now.Before(s.until) && socket.IsIdle(s.fd)
}

// SweepAbandoned stops counting the canceled requests to which the endpoint has reacted, or whose time is over.
func (p *Pool) SweepAbandoned(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.abandoned = slices.DeleteFunc(p.abandoned, func(s abandonedSocket) bool {
		if !p.retired && s.isPending(now) {
			return false
		}
		_ = syscall.Close(s.fd)
		p.Queued.Add(-1)
		return true
	})
}
