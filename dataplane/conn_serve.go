package dataplane

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/headers"
	"github.com/meshgw/meshgw/dataplane/protocol/proxyproto"
	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/dataplane/socket/edgetls"
)

const (
	headTimeout = 10 * time.Second // from the first byte of a request to the end of its head
	parkAfter   = time.Second      // a connection that has been idle for this long needs no goroutine

	// parkNewAfter is parkAfter for a new connection. Many are opened only to be at hand, and what the goroutines of a
	// burst of them have taken is never all given back.
	parkNewAfter = 100 * time.Millisecond
)

// servedConn is a client's connection while it has a goroutine: until it ends or is parked. It sets the deadlines,
// and waits for requests without holding a buffer.
type servedConn struct {
	*clientConn
	serverName string // TLS server name (SNI); empty = none
	forwarded  []byte // see headers.ForwardedPeer

	proxied *proxyproto.Client // what the PROXY header has said; nil without one
	// If handOver is set, it passes the connection to a relay, which closes it later.
	handOver func()
	isTCP    atomic.Bool // the connection belongs to a TCP route
	hasInput atomic.Bool // the client of a TCP route may have sent data that is no longer in the socket

	disconnect  exchange.DisconnectWatcher
	inMessage   atomic.Bool // an EOF now means that the message is incomplete
	readingHead bool        // a head is being read; no deadline is set for it yet
	// readDeadline is the deadline that awaitRequest has set. It is zero if there is none, or if it was replaced since.
	readDeadline time.Time
	delivery     sendProgress // see checkDelivery
	checkedAt    time.Time    // when checkDelivery last asked the kernel
	excusedUntil int64        // when retryAfterPause last made up for pauses, as a moment
	chargedHead  bool         // the buffer of an incomplete head counts against the memory budget

	callbackRead
	awaitedSince time.Time // since when the next request has been awaited
	isHTTP1      bool      // known since the first request
	// isNew says that the connection has never been parked, and has been in use for less than parkNewAfter.
	isNew    bool
	parkable syscall.RawConn // the socket, also under TLS, if the IdlePoller can wait for it; else nil
	isParked bool            // the IdlePoller is to wait for the next request
	peeked   []byte

	lastMu          sync.Mutex // guards lastRequest against streams of HTTP/2; HTTP/1.1 has one goroutine
	lastRequest     []byte     // id of the last request that has ended; empty if its response was cut off
	lastRequestRoom [36]byte   // storage for lastRequest, large enough for a UUID

	bodyMu         sync.Mutex // guards the rest
	readingStopped bool       // reads of the body fail
}

// callbackRead is for reading within the callback in which the runtime's poller reports that a
// socket is readable.
type callbackRead struct {
	rawConn      syscall.RawConn // the socket; nil with TLS
	readCallback func(fd uintptr) bool
	fd           int           // file descriptor while readCallback runs, else -1
	downstream   *downstreamH1 // result of readCallback: holds what was read
	readErr      error         // result of readCallback if it has read nothing
}

// serve runs the connection to its end, or until it has been idle for a while.
func (c *servedConn) serve() {
	mayBeTCPRoute := c.listener.TCP || (c.secure && !c.isLink)
	if mayBeTCPRoute && c.routeTCP() {
		return
	}
	c.forwarded = headers.ForwardedPeer(c.peer, c.secure || c.secureAtBalancer)
	if c.secure {
		switch protocol, ok := c.handshake(); {
		case !ok, protocol == edgetls.ChallengeProtocol:
			return
		case protocol == "h2":
			c.serveHTTP2(nil)
			return
		}
	}
	c.prepareRead()
	f := c.awaitRequest(headTimeout)
	if f != nil && !c.secure && f.hasPreface() {
		already, _ := f.in.Peek(f.in.Buffered())
		already = bytes.Clone(already)
		c.server.h1Pool.Put(f)
		c.serveHTTP2(already)
		return
	}
	c.isHTTP1 = true
	c.isNew = true
	c.serveHTTP1(f)
}

// serveResumed is serve for a connection that was parked.
func (c *servedConn) serveResumed() {
	c.forwarded = headers.ForwardedPeer(c.peer, c.secure || c.secureAtBalancer)
	c.isHTTP1 = true
	c.prepareRead()
	c.serveHTTP1(c.awaitRequest(c.idleTimeout))
}

// serveHTTP1 serves the request that f holds, and those after it.
func (c *servedConn) serveHTTP1(f *downstreamH1) {
	for ; f != nil; f = c.awaitRequest(c.idleTimeout) {
		again := f.serve()
		if c.handOver != nil { // the relay keeps f
			return
		}
		c.server.h1Pool.Put(f)
		if !again || !c.markIdle() {
			return
		}
	}
}

// handshake performs the TLS handshake, and returns the protocol that it has negotiated.
func (c *servedConn) handshake() (protocol string, ok bool) {
	conn := c.Conn.(*tls.Conn)
	below := conn.NetConn().(*tlsSocket)
	below.retryRead = c.retryAfterPause // crypto/tls would give up after the first error
	defer func() { below.retryRead = nil }()
	now := time.Now()
	caChanges := c.server.clients.caChanges.Load()
	err := errors.Join(
		conn.SetReadDeadline(now.Add(handshakeTimeout)),
		conn.SetWriteDeadline(now.Add(exchange.DefaultClientPause)),
	)
	if err != nil {
		return "", false
	}
	c.refundAdvance()
	c.server.load.Memory.Add(handshakeCost)
	defer c.server.load.Memory.Add(-handshakeCost)
	c.restartWaiting()
	if err := errors.Join(shakeHands(conn), conn.SetDeadline(time.Time{})); err != nil {
		c.server.warnOfRevocationList(err)
		return "", false
	}
	c.restartWaiting()
	state := conn.ConnectionState()
	if c.isLink {
		c.linkCert = linkCertificate(conn)
	} else {
		c.clientCert = clientCertificate(state)
		c.serverName = state.ServerName
	}
	if c.clientCert != nil || (c.isLink && c.server.cfg.LinkRevoked != nil) {
		c.server.clients.addCertified(c.clientConn)
		changed := c.server.clients.caChanges.Load() != caChanges // during the handshake
		if (changed || c.isLink) && !c.hasTrustedCA(c.server.cfg.Now()) {
			return "", false
		}
	}
	return state.NegotiatedProtocol, true
}

// prepareRead makes readCallback, which the runtime's poller calls while a socket is readable.
func (c *servedConn) prepareRead() {
	c.rawConn = socket.Raw(c.Conn)
	c.fd = -1
	if c.server.clients.idle != nil {
		c.parkable = socket.Raw(socket.Unwrap(c.Conn))
	}
	c.readCallback = func(fd uintptr) bool {
		c.fd = int(fd)
		c.downstream, c.readErr = c.acquireH1()
		// Most requests are answered here, within the wait for them. So the wait ends only for what is left.
		done := c.readErr != syscall.EAGAIN && !c.serveInPlace() //nolint:errorlint // TryRead returns it bare
		c.fd = -1
		return done
	}
}

// serveInPlace serves small requests inside the read callback that found them, and reports whether
// the callback should wait for more: to leave it and enter it again would cost a useless read. If
// requests are left to serve, they are in c.downstream. Close waits until the callback has
// returned.
func (c *servedConn) serveInPlace() bool {
	f := c.downstream
	if f == nil || !c.isHTTP1 || !c.markActive() {
		return false
	}
	done := f.serveBuffered()
	goesOn := c.markIdle()
	if done && goesOn {
		c.server.h1Pool.Put(f)
		c.downstream = nil
		c.awaitedSince = c.server.pauses.Now()
		return true
	}
	f.closeAfter = f.closeAfter || done
	return false
}

// awaitRequest waits for a request without holding a buffer. It returns the Downstream that holds
// the first bytes; nil if none arrive in time, or if the connection is to be parked.
func (c *servedConn) awaitRequest(within time.Duration) *downstreamH1 {
	// The time must be exact. If the deadline below had already passed, a parked connection would be parked again
	// without being read.
	c.awaitedSince = time.Now()
	mayPark := c.isHTTP1 && c.parkable != nil
	for ; ; c.isNew = false {
		if mayPark && c.isNew {
			within = parkNewAfter
		} else if mayPark {
			within = parkAfter
		}
		deadline := c.awaitedSince.Add(within)
		// An earlier deadline is moved when it passes, which is rare.
		if c.readDeadline.IsZero() || deadline.Before(c.readDeadline) {
			if c.SetReadDeadline(deadline) != nil {
				return nil
			}
			c.readDeadline = deadline
		}
		f, err := c.readFirstBytes()
		switch {
		case err == nil:
			if c.markActive() {
				return f
			}
			c.server.h1Pool.Put(f)
			return nil
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return nil
		}
		switch now := time.Now(); {
		case now.Sub(c.awaitedSince) < within: // the deadline is from an earlier request
		case mayPark && c.isAcknowledged():
			c.isParked = true
			return nil
		case mayPark, c.server.pauses.Since(c.awaitedSince): // the request may have arrived during a pause
			c.awaitedSince = now
		default:
			return nil
		}
		c.readDeadline = time.Time{}
	}
}

// isAcknowledged reports whether the client has all that was sent. Until then reportLoss needs the last request, which a
// parked connection forgets.
func (c *servedConn) isAcknowledged() bool {
	unacked, _ := socket.Unacked(c.parkable)
	return unacked == 0
}

// readFirstBytes waits for input, and returns the Downstream that has read it.
func (c *servedConn) readFirstBytes() (*downstreamH1, error) {
	if c.rawConn != nil {
		if err := c.rawConn.Read(c.readCallback); err != nil {
			return nil, err
		}
		f := c.downstream
		c.downstream = nil
		return f, c.readErr
	}
	// TLS may have decrypted bytes when the socket has none.
	if c.peeked == nil {
		c.peeked = make([]byte, 1)
	}
	if _, err := io.ReadFull(c.Conn, c.peeked[:1]); err != nil {
		return nil, err
	}
	c.peeked = c.peeked[:1]
	c.restartWaiting() // the socket is empty already while the request waits for its turn
	return c.acquireH1()
}

// acquireH1 takes a Downstream from the pool, once a request may begin, and lets it read the available input.
func (c *servedConn) acquireH1() (*downstreamH1, error) {
	c.server.clients.pacer.Wait(1)
	c.refundAdvance()
	c.restartWaiting()
	f := c.server.h1Pool.Get().(*downstreamH1) // the pool holds nothing else
	f.conn = c
	f.closeAfter = false
	f.headRead = false
	f.takeBuffer()
	if _, err := f.in.Peek(1); err != nil {
		c.server.h1Pool.Put(f)
		return nil, err
	}
	return f, nil
}

// markIdle marks the connection as idle. It reports whether another request may follow.
func (c *servedConn) markIdle() bool {
	c.endMessage()
	return c.state.CompareAndSwap(connActive, moment(c.server.pauses.Now())) && !c.server.clients.closing.Load()
}
