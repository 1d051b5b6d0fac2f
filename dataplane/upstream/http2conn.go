package upstream

import (
	"sync/atomic"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/http2"
	"github.com/meshgw/meshgw/dataplane/socket"
)

// HTTP2Conn is an HTTP/2 connection to an endpoint on which one exchange is reserved.
// Open, RoundTrip or CancelReserve uses up the reservation; Release must follow.
type HTTP2Conn struct {
	conn    *http2.Conn
	socket  syscall.RawConn
	expires time.Time
	opened  time.Time
	used    atomic.Int64 // end of the latest exchange, in ns since opened

	isSingleUse bool // a retired pool has opened it for one exchange
}

// reserve reserves an exchange, and reports whether the endpoint allows another one.
func (c *HTTP2Conn) reserve() bool { return c.conn.Reserve() }

// Open starts the reserved exchange. block is the header block, made by
// http2.AppendRequest and http2.AppendField. end says that the request has no body,
// bodyless that the response has none. The error is http2.ErrNotBegun if the endpoint
// accepts no more streams on this connection.
func (c *HTTP2Conn) Open(block []byte, end, bodyless bool, limits http2.Limits) (*http2.Stream, error) {
	return c.conn.Request(block, end, bodyless, limits)
}

// Reads returns a number that changes whenever the endpoint sends something.
func (c *HTTP2Conn) Reads() uint64 { return c.conn.Reads() }

// Extended reports whether the endpoint accepts extended CONNECT requests (RFC 8441).
func (c *HTTP2Conn) Extended() bool { return c.conn.Extended() }

// CancelReserve gives up the reserved exchange.
func (c *HTTP2Conn) CancelReserve() { c.conn.Unreserve() }

// Release is called when the exchange has ended.
func (c *HTTP2Conn) Release() {
	c.used.Store(int64(time.Since(c.opened)))
	if c.isSingleUse {
		c.conn.Leave()
	}
}

// StopReuse prevents new exchanges on this connection: the endpoint did not respond in
// time and has sent nothing since, so it may be unreachable. Exchanges in progress go
// on.
func (c *HTTP2Conn) StopReuse() { c.conn.Leave() }

// DropUnsent is called before an unanswered exchange is given up. If packets are being lost, the connection is reset
// after its last exchange, so that the request does not arrive when the network recovers.
func (c *HTTP2Conn) DropUnsent() {
	if socket.DropUnsent(c.socket) {
		c.StopReuse()
	}
}

// CloseIfForgotten closes the connection if nothing that is sent arrives at the endpoint any more. Its
// exchanges end with an error then.
func (c *HTTP2Conn) CloseIfForgotten() {
	if socket.IsForgotten(c.socket) {
		socket.DropUnsent(c.socket) // the requests are sent again, and must not arrive later if the network recovers
		_ = c.Close()
	}
}

// Close closes the connection immediately.
func (c *HTTP2Conn) Close() error { return c.conn.Close() }

// expired reports whether the connection should get no more exchanges.
func (c *HTTP2Conn) expired(now time.Time, maxIdle time.Duration) bool {
	if c.conn.Err() != nil || now.After(c.expires) {
		return true
	}
	return c.conn.Open() == 0 && now.Sub(c.opened)-time.Duration(c.used.Load()) > maxIdle
}
