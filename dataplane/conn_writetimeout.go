package dataplane

import (
	"cmp"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/socket"
)

// A client that stops reading is found by asking the kernel what it has acknowledged. Write deadlines
// would miss a response that fits into the socket's buffer, would cut off a slow but steady reader, and
// would pass while the node is paused. They are only the fallback where the kernel does not tell.

// looksPerPause is how often the kernel is asked within the longest pause of a client.
const looksPerPause = 30

// maxPause returns for how long the client may accept nothing.
func (c *clientConn) maxPause() time.Duration {
	return cmp.Or(time.Duration(c.allowedPause.Load()), exchange.DefaultClientPause)
}

// allowPause sets maxPause for the response that is about to be sent over HTTP/1.1.
func (c *clientConn) allowPause(d time.Duration) {
	if c.maxPause() != d {
		c.allowedPause.Store(int64(d))
	}
}

// allowLongerPause is allowPause for HTTP/2. The requests share the connection, so the longest pause applies.
func (c *clientConn) allowLongerPause(d time.Duration) {
	for {
		old := c.allowedPause.Load()
		if old >= int64(d) || c.allowedPause.CompareAndSwap(old, int64(d)) {
			return
		}
	}
}

// checkDelivery resets the connection if the client has accepted nothing for too long. Only one goroutine calls it.
func (c *servedConn) checkDelivery(now time.Time) {
	limit := c.maxPause()
	if !c.isWatched || now.Sub(c.checkedAt) < min(limit, exchange.DefaultClientPause)/looksPerPause {
		return
	}
	c.checkedAt = now
	since := c.delivery.stalledSince(socket.Unwrap(c.Conn), now)
	if since != 0 && c.server.pauses.Running(timeOf(since)) >= limit {
		c.server.spawn(c.reset)
	}
}

// watchDelivery decides whether checkDelivery watches a new connection.
func (c *clientConn) watchDelivery() {
	known := &c.server.clients.reportsProgress
	if raw := socket.Raw(socket.Unwrap(c.Conn)); c.tcp.TCPConn != nil && (known.Load() || socket.ReportsProgress(raw)) {
		c.isWatched = true
		known.Store(true)
	}
}

// extendWrite gives the next write at least maxPause, unless checkDelivery watches the connection.
func (c *clientConn) extendWrite() error {
	if c.isWatched {
		return nil
	}
	return c.SetWriteDeadline(time.Now().Add(c.maxPause()))
}
