package dataplane

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/dataplane/tcpproxy"
	"github.com/meshgw/meshgw/internal/auth"
)

// clientConn is a client's TCP connection, with TLS if the listener has it. It holds only what has to be remembered
// while the connection is idle: a node may have a million. What serving takes is in servedConn.
type clientConn struct {
	net.Conn
	// tcp is Conn, or the connection below TLS. As a separate object it would lie among garbage, and hold on to those
	// pages.
	tcp              socket.Conn
	server           *Server
	listener         *Listener
	peer             netip.Addr
	linkCert         *x509.Certificate // certificate of the gateway, if isLink; nil = no TLS
	clientCert       *auth.Certificate // verified certificate of the client; nil = none
	idleTimeout      time.Duration     // between requests
	secure           bool
	secureAtBalancer bool // TLS ends at the load balancer in front of this node
	isLink           bool // the peer is another gateway
	isWatched        bool // see checkDelivery
	paidInAdvance    bool // see newConnCost
	isFinished       bool // the client has announced the end of its input

	unacked      atomic.Int32 // bytes that the client had not acknowledged at the end
	resets       atomic.Bool  // see resetOnClose
	isParkedNow  atomic.Bool  // the IdlePoller waits for the next request
	allowedPause atomic.Int64 // see maxPause
	private      exchange.PrivateConn
	// state is connActive, connClosed, connLingering, or the moment at which the connection became idle.
	state atomic.Int64
	// waitingSince is the moment since which the node has waited for a first request, the rest of a head or more of a
	// body. Zero means that it is not waiting.
	waitingSince atomic.Int64
	progress     sendProgress
	intake       budget.Intake                  // like progress, guarded by evictor.mu
	h2           atomic.Pointer[h2Conn]         // nil = HTTP/1.1
	webSocket    atomic.Pointer[webSocket]      // nil = the connection is no WebSocket
	relay        atomic.Pointer[tcpproxy.Relay] // nil unless a relay has taken the connection over
	parkedAt     socket.Ticket
}

const (
	connActive int64 = -iota // a request is in progress
	connClosed
	connLingering // see closeGracefully
)

func newClientConn(s *Server, ln *Listener, accepted net.Conn) *clientConn {
	c := &clientConn{
		Conn:     accepted,
		server:   s,
		listener: ln,
		peer:     remoteIP(accepted),
		secure:   ln.TLS != nil,
		isLink:   ln.Link,
	}
	if tcp, ok := socket.Wrap(accepted).(*socket.Conn); ok {
		c.tcp = *tcp
		c.Conn = &c.tcp
	}
	if c.secure {
		c.Conn = tls.Server(&tlsSocket{Conn: c.Conn}, ln.TLS)
	}
	c.watchDelivery()
	return c
}

// start serves a new connection. That of a load balancer begins with a PROXY header.
func (c *clientConn) start(isBalanced bool) {
	c.run(func(served *servedConn) {
		if !isBalanced || served.readProxyHeader() {
			served.serve()
		}
	})
}

// run calls serve, and then closes the connection, unless the IdlePoller or a relay takes it over.
func (c *clientConn) run(serve func(*servedConn)) {
	served := &servedConn{clientConn: c}
	served.lastRequest = served.lastRequestRoom[:0]
	served.disconnect.Reset()
	c.server.clients.setServed(served, true)
	serve(served)
	c.refundAdvance()
	c.server.clients.setServed(served, false)
	if served.handOver != nil {
		served.handOver()
		return
	}
	if served.isParked &&
		c.SetDeadline(time.Time{}) == nil &&
		c.server.clients.idle.Add(served.parkable, &c.parkedAt, c.resume) {
		return // resume may be running already
	}
	served.end()
}

// unregister is called once, after the connection has been closed.
func (c *clientConn) unregister() {
	c.private.Close()
	c.server.clients.remove(c)
}

func (c *clientConn) acceptedBy() any { return c.listener }

// awaitFirstRequest begins the time in which a new connection waits for its client.
func (c *clientConn) awaitFirstRequest() {
	now := moment(time.Now())
	c.state.Store(now)
	c.waitingSince.Store(now)
}

// resume goes on with a connection that was parked.
func (c *clientConn) resume() { c.run((*servedConn).serveResumed) }

// markActive marks the connection as active. It reports false if it has been closed.
func (c *clientConn) markActive() bool {
	since := c.state.Load()
	return since > 0 && c.state.CompareAndSwap(since, connActive)
}

// restartWaiting gives a new client its time again at each step towards its first request. A busy node may read late,
// and slowSince would blame the client for that as soon as the socket is empty.
func (c *clientConn) restartWaiting() {
	if c.waitingSince.Load() != 0 {
		c.waitingSince.Store(moment(time.Now()))
	}
}

// clearWaiting records that nothing is awaited from the client.
func (c *clientConn) clearWaiting() {
	if c.waitingSince.Load() != 0 {
		c.waitingSince.Store(0)
	}
}
