package dataplane

import (
	"errors"
	"io"
	"net"
	"os"
	"time"

	"github.com/meshgw/meshgw/dataplane/socket"
)

const (
	lingerTime    = 30 * time.Second      // how long a client may continue an upload that was answered early
	lingerSilence = 2 * time.Second       // silence after which the node stops waiting for a client that has everything
	lingerBytes   = 64 << 20              // most clients send the whole body before they read the response
	lingerPoll    = 50 * time.Millisecond // between looks at a client that sends nothing more
	firstRequest  = 2 * time.Second       // how long a stopping node waits for a new client's first request
	farewell      = 64                    // most bytes that end a connection: close_notify of TLS, and one for the end itself
	maxCorked     = 8 << 10               // bytes of a body; a larger response might have to wait for room in the socket
)

// corkLastResponse is called before the last response of a connection, with the size of its body. A small response
// then waits in the kernel for closeGracefully, which must follow at once. The response, the close_notify of TLS and
// the end of the connection then share one packet.
func (c *clientConn) corkLastResponse(size int) {
	if c.tcp.TCPConn != nil && size <= maxCorked {
		socket.Cork(socket.Raw(&c.tcp))
	}
}

// closeGracefully closes the connection once the client has everything. Before that it closes only the
// sending side: a socket that is closed while the client still sends, be it WINDOW_UPDATE frames,
// answers with a reset, and drops what has not arrived.
func (c *clientConn) closeGracefully() { c.finishClosing(c.beginClosing()) }

// beginClosing closes the sending side, and reports whether to wait for the client.
func (c *clientConn) beginClosing() (waits bool) {
	return c.state.Swap(connLingering) != connClosed && !c.resets.Load() && socket.CloseWrite(c.Conn) == nil
}

func (c *clientConn) finishClosing(waits bool) {
	if waits {
		c.server.load.Memory.Add(lingerCost)
		c.linger()
		c.server.load.Memory.Add(-lingerCost)
	}
	c.state.Store(connClosed)
	_ = c.Close()
}

// end closes the connection as closeGracefully does, and unregisters it. It may return before that.
func (c *servedConn) end() {
	waits := c.beginClosing()
	if waits && c.isFinished && c.tcp.TCPConn != nil {
		c.server.clients.finished.add(c)
		return
	}
	c.finishEnding(waits)
}

func (c *servedConn) finishEnding(waits bool) {
	c.finishClosing(waits)
	c.reportLoss()
	c.unregister()
}

// linger reads until the client has closed its side. It gives up if the client accepts nothing more, or
// if it has everything and is silent, or sends too much or for too long.
func (c *clientConn) linger() {
	conn := socket.Unwrap(c.Conn)
	start := time.Now()
	c.waitingSince.Store(moment(start)) // the evictor may close the connection
	unacked := 0                        // bytes that were unacknowledged at the last look
	accepted := start                   // when unacked last decreased
	for now, budget := start, int64(lingerBytes); conn.SetReadDeadline(now.Add(c.server.lingerSilence())) == nil; {
		n, err := io.CopyN(io.Discard, conn, budget)
		ended := errors.Is(err, io.EOF)
		silent := n == 0
		if !ended && !errors.Is(err, os.ErrDeadlineExceeded) {
			return // the client has reset the connection, or sends too much
		}
		budget -= n
		now = time.Now()
		left, lost := c.undelivered()
		if left < unacked {
			accepted = now
		}
		unacked = left
		switch {
		case lost:
			return
		case unacked > farewell && c.server.pauses.Running(accepted) >= c.maxPause():
			c.resetOnClose(true)
			return
		case unacked > farewell && ended:
			time.Sleep(lingerPoll)
		case unacked > farewell:
		case ended, silent, now.Sub(start) >= c.server.lingerLimit():
			return
		}
	}
}

// undelivered is like socket.Unacked, but returns zero if an HTTP/2 client is known to have all responses. Over TLS,
// the frames that end its connection are longer than farewell, and an unreachable client never acknowledges them.
func (c *clientConn) undelivered() (n int, lost bool) {
	n, lost = socket.Unacked(socket.Raw(socket.Unwrap(c.Conn)))
	if h := c.h2.Load(); h != nil && h.conn.HasDelivered() {
		return 0, lost
	}
	return n, lost
}

// lingerSilence returns how long a silent client that has everything is waited for. While memory is
// short, thousands of rejected uploads would otherwise hold what other requests need.
func (s *Server) lingerSilence() time.Duration {
	if s.load.Memory.Excess() > 0 {
		return 2 * lingerPoll
	}
	return lingerSilence
}

// lingerLimit returns how long a client may take to finish an upload that was answered early. A
// shutdown does not wait for slow ones.
func (s *Server) lingerLimit() time.Duration {
	if s.finishBy.Load() != 0 {
		return lingerSilence
	}
	return lingerTime
}

// CloseWrite half-closes the connection if it supports that, else it closes it.
func (c *clientConn) CloseWrite() error {
	if err := socket.CloseWrite(c.Conn); !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return c.Close()
}

// Close closes the connection immediately. It first looks at what the client has not acknowledged.
func (c *clientConn) Close() error {
	if n, _ := c.undelivered(); n > 0 { // 0 if it was closed before
		c.unacked.Store(int32(n)) // the kernel counts in 32 bits
	}
	if c.resets.Load() {
		return socket.Unwrap(c.Conn).Close() // without close_notify, which would announce a regular end
	}
	return socket.Close(c.Conn)
}

// resetOnClose sets whether the connection ends with a reset, however it is closed. The client then sees an
// error instead of a regular end, and the kernel drops what it has not sent.
func (c *clientConn) resetOnClose(on bool) {
	c.resets.Store(on)
	if c.tcp.TCPConn == nil {
		return
	}
	seconds := -1
	if on {
		seconds = 0
	}
	_ = c.tcp.SetLinger(seconds) // fails only if the connection is closed already
}

// reset is abort for a slow client, whose unsent data the kernel would otherwise keep for minutes.
func (c *clientConn) reset() {
	if c.isReceiving() {
		c.resetOnClose(true)
	}
	c.abort()
}

// requestEnded records the last request, whose response was sent unless err is set. Over HTTP/2 the caller holds c.lastMu.
func (c *servedConn) requestEnded(id []byte, err error) {
	c.lastRequest = c.lastRequest[:0]
	if err == nil {
		c.lastRequest = append(c.lastRequest, id...)
	}
}

// reportLoss writes to the access log if the connection ended before the client acknowledged the whole last response.
func (c *servedConn) reportLoss() {
	c.lastMu.Lock()
	defer c.lastMu.Unlock()
	if unacked := int(c.unacked.Load()); unacked > farewell && len(c.lastRequest) > 0 {
		c.server.settings.Load().recorder.WriteLoss(c.lastRequest, c.peer, unacked)
	}
}

// isReceiving reports whether the client has not acknowledged all that was sent.
func (c *clientConn) isReceiving() bool {
	unacked, lost := socket.Unacked(socket.Raw(socket.Unwrap(c.Conn)))
	return unacked > 0 && !lost
}

// closeIfIdle closes the connection if no request is in progress and the client has everything. It
// reports whether it did.
func (c *clientConn) closeIfIdle() bool {
	since := c.state.Load()
	idle := since > 0 && !c.isReceiving() && c.state.CompareAndSwap(since, connClosed)
	switch {
	case idle && c.secure:
		c.server.spawn(c.closeNow) // sends close_notify, which may block
	case idle:
		c.closeNow()
	}
	return idle
}

// leave makes the client use another connection, and closes this one if no request is in progress. A client
// that has just connected gets time for its first request, unless unused is set. busy means that there is
// something to wait for.
func (c *clientConn) leave(now time.Time, unused bool) (closed, busy bool) {
	since := c.waitingSince.Load()
	age := now.Sub(timeOf(since))
	hasJustConnected := since != 0 && age < firstRequest
	if h := c.h2.Load(); h != nil {
		h.conn.Leave()
	} else if hasJustConnected && !unused && c.state.Load() > 0 {
		return false, age < doorClosed
	} else if w := c.webSocket.Load(); w == nil {
		c.closeIfIdle()
	} else if w.leave(now) {
		c.abort()
	}
	closed = c.state.Load() == connClosed
	return closed, !closed
}

// abort closes the connection, even with a request in progress.
func (c *clientConn) abort() {
	c.state.Store(connClosed)
	c.closeNow()
}

// closeNow closes the connection. Its goroutine removes it from the open ones, unless it is parked and
// has none.
func (c *clientConn) closeNow() {
	relay := c.relay.Load()
	if relay == nil || c.resets.Load() {
		_ = c.Close()
	}
	if relay != nil {
		c.stopRelay(relay, net.ErrClosed)
	}
	if idle := c.server.clients.idle; idle != nil && idle.Remove(&c.parkedAt) {
		c.server.spawn(c.unregister) // in the background, since clients.mu may be held
	}
}
