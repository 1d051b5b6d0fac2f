package upstream

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/socket"
)

// An endpoint that is faster than the client keeps the receive buffer of its connection full. The size of that buffer
// therefore follows the speed at which the body is passed on. The speed is measured here, so it does not matter whether
// a socket, the flow control of HTTP/2 or HTTP/3, or another gateway holds the body back.

// The sizes of the receive buffer of a connection to a near endpoint, in bytes.
const (
	smallUnread   = 96 << 10 // for a new connection and a slow download; a loopback packet of 64 KiB must fit
	usualUnread   = 512 << 10
	boostedUnread = 4 << 20
)

// A body is slow if it takes longer than sampleTime to pass on sampleBytes.
const (
	sampleBytes = 1 << 20
	sampleTime  = time.Second
)

// minFullRead is the least that a read returns from a full socket. A TLS record can be as small.
const minFullRead = 1 << 10

// bodySpeed is what is known about how fast a body is passed on.
type bodySpeed uint8

const (
	unknownSpeed bodySpeed = iota
	slowBody
	fastBody
)

// speedometer measures the speed of a body. The zero value is ready to use.
type speedometer struct {
	since time.Time // when the current sample began
	bytes int64     // the size of the current sample
	speed bodySpeed // the result of the last sample
}

// update judges the speed and begins a new sample if the current sample is complete. While memory is tight, every body
// counts as slow.
func (s *speedometer) update(now time.Time, isTight bool) {
	switch {
	case isTight, !s.since.IsZero() && now.Sub(s.since) > sampleTime:
		s.speed = slowBody
	case s.since.IsZero():
		s.speed = unknownSpeed
	case s.bytes >= sampleBytes:
		s.speed = fastBody
	default:
		return
	}
	s.since = now
	s.bytes = 0
}

// followSpeed sizes the receive buffer before the next read of a body.
func (c *Conn) followSpeed(now time.Time) {
	c.speedometer.update(now, c.registry.isTight())
	switch c.speedometer.speed {
	case slowBody:
		c.shrinkUnread()
	case fastBody:
		c.restoreUnread()
	}
}

// shrinkUnread makes the receive buffer small, but only while the endpoint must not send. The kernel would otherwise
// drop the packets that it has already allowed.
func (c *Conn) shrinkUnread() {
	if c.unread > smallUnread && c.w >= minFullRead && socket.IsFull(socket.Raw(socket.Unwrap(c.Conn)), smallUnread) {
		c.limitUnread(smallUnread)
	}
}

// restoreUnread gives a small receive buffer the usual size.
func (c *Conn) restoreUnread() {
	switch {
	case c.unread != smallUnread:
	case c.boosted != nil:
		c.limitUnread(boostedUnread)
	default:
		c.limitUnread(usualUnread)
	}
}

// limitUnread sets the size of the receive buffer, if the endpoint is near.
func (c *Conn) limitUnread(n int) {
	if socket.LimitUnread(socket.Raw(socket.Unwrap(c.Conn)), n) {
		c.unread = n
	}
}

// isTight reports whether memory is tight, also if r is nil.
func (r *Registry) isTight() bool { return r != nil && r.Memory.IsTight() }
