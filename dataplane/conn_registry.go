package dataplane

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/dataplane/tcpproxy"
	"github.com/meshgw/meshgw/internal/sched"
)

// trackedConn is what the registry needs of a client's connection, over TCP or QUIC. Times are moments, and zero means
// that the connection is not in that state. All methods are safe for concurrent use.
type trackedConn interface {
	// acceptedBy returns the *Listener or the *h3Port of the connection.
	acceptedBy() any
	// hasTrustedCA reports whether the listener still accepts the verified client certificate.
	hasTrustedCA(now time.Time) bool

	// leave makes the client use another connection, and closes this one if the client has all its responses. It is
	// called repeatedly. busy means that a stopping node should wait for the connection.
	leave(now time.Time, unused bool) (closed, busy bool)
	// expire ends the connection if it has been idle for too long. It is called every sweepEvery.
	expire(now time.Time)
	// abort closes the connection, even with requests in progress.
	abort()
	// reset is like abort, and also drops the data that the client has not received.
	reset()

	// idleSince returns since when no request has been in progress.
	idleSince() int64
	// closeUnused closes an idle connection unless its client is still receiving a response, and reports whether it did.
	closeUnused(now time.Time) bool
	// slowSince returns since when the whole connection has been waiting for the client.
	slowSince(now time.Time) int64
	// holdsMemorySince returns since when any request has been waiting for the client.
	holdsMemorySince(now time.Time) int64
	// dropSlow ends the requests that have waited for the client since then. It returns about how many bytes that frees.
	dropSlow(now, then time.Time) (freed int64, closed bool)

	// cost returns what the idle connection counts for in the memory budget. The result never changes.
	cost() int64
	// socketMemory returns how many bytes the kernel holds for the connection.
	socketMemory() int64
}

// clientConns is the registry of all open connections of clients. Stops, limits, eviction and the status rely on it.
type clientConns struct {
	mu            sync.Mutex // guards the rest
	open          map[trackedConn]struct{}
	served        map[*servedConn]struct{} // the TCP connections that are not parked
	certified     map[trackedConn]struct{} // the connections with a verified client certificate
	quic          int                      // how many of the open connections use QUIC
	perClient     clientCounts
	max, maxPerIP int
	draining      bool
	drainStarted  chan struct{}      // closed when draining begins
	drained       chan struct{}      // closed when draining and no connection is open
	closing       atomic.Bool        // idle connections are closed at once
	idle          *socket.IdlePoller // set by Serve; nil = connections keep their goroutines
	pacer         *sched.Pacer       // set by Serve; nil = requests begin at once

	relays   tcpproxy.Registry // the connections of TCP routes, and upgraded connections
	finished finishedConns

	memory          *budget.Budget // may be nil
	cost            int64          // the connections' share of the memory budget; guarded by mu
	reportsProgress atomic.Bool    // the kernel is known to report what clients acknowledge
	cooldown        cooldown       // slows down clients that abused HTTP/2
	caChanges       atomic.Int64   // calls of Server.RecheckClientCertificates
	crlWarnedAt     atomic.Int64   // Unix time of the last warning about a revocation list
	proxyWarnedAt   atomic.Int64   // when a missing PROXY header was last logged, as a moment
}

func (c *clientConns) init() {
	c.open = map[trackedConn]struct{}{}
	c.served = map[*servedConn]struct{}{}
	c.certified = map[trackedConn]struct{}{}
	c.perClient.init()
	c.drainStarted = make(chan struct{})
	c.drained = make(chan struct{})
}

// limit sets how many connections there may be, in all and from one address; perIP 0 = as many as in all.
func (c *clientConns) limit(all, perIP int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.max = all
	c.maxPerIP = perIP
}

// The reasons for which a connection is refused, as meshgw_connections_closed_total has them.
const (
	refusedFull      = "full"
	refusedPerClient = "per_client"
)

// add registers a connection, or returns why it is refused. The connection counts against the limit of the client at
// the address from, unless that address is invalid.
func (c *clientConns) add(conn trackedConn, from netip.Addr) (refused string) {
	refused = c.tryAdd(conn, from)
	if refused == "" {
		return ""
	}
	c.finished.closeAll()
	if refused == refusedPerClient {
		c.uncountReset(from)
	}
	return c.tryAdd(conn, from)
}

func (c *clientConns) tryAdd(conn trackedConn, from netip.Addr) (refused string) {
	_, isQUIC := conn.(*h3Conn)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.hasRoomLocked(isQUIC) {
		return refusedFull
	}
	if !c.perClient.add(conn, from, c.maxPerIP) {
		return refusedPerClient
	}
	c.open[conn] = struct{}{}
	c.chargeLocked(conn.cost())
	if isQUIC {
		c.quic++
	}
	return ""
}

// hasRoomLocked reports whether the node can take another connection. It keeps half of the connections for TCP, which
// clients can always fall back to.
func (c *clientConns) hasRoomLocked(isQUIC bool) bool {
	if c.draining { // an added listener may accept one more while it is closed
		return false
	}
	return len(c.open) < c.max && (!isQUIC || c.quic < (c.max+1)/2)
}

// setPeer sets the client's address, once the PROXY header has been read. It then counts the connection as add does.
func (c *clientConns) setPeer(conn *clientConn, peer, from netip.Addr) (refused string) {
	if c.trySetPeer(conn, peer, from) == "" {
		return ""
	}
	c.finished.closeAll()
	c.uncountReset(from)
	return c.trySetPeer(conn, peer, from)
}

func (c *clientConns) trySetPeer(conn *clientConn, peer, from netip.Addr) (refused string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	conn.peer = peer
	if !c.perClient.add(conn, from, c.maxPerIP) {
		return refusedPerClient
	}
	return ""
}

// all returns the open connections.
func (c *clientConns) all() []trackedConn {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.AppendSeq(make([]trackedConn, 0, len(c.open)), maps.Keys(c.open))
}

// withDescriptor returns the open connections that hold a file descriptor.
func (c *clientConns) withDescriptor() []trackedConn {
	return slices.DeleteFunc(c.all(), func(conn trackedConn) bool {
		_, isQUIC := conn.(*h3Conn)
		return isQUIC
	})
}

// isFull returns how many connections there may be, and whether there are as many.
func (c *clientConns) isFull() (limit int, full bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.max, len(c.open) >= c.max
}

func (c *clientConns) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.open)
}

// setServed says whether a connection can have a request. Only those that can are looked at all the time.
func (c *clientConns) setServed(conn *servedConn, served bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	conn.isParkedNow.Store(!served && conn.isParked)
	if served {
		c.served[conn] = struct{}{}
		c.chargeLocked(servedCost)
	} else {
		delete(c.served, conn)
		c.chargeLocked(-servedCost)
	}
}

// chargeLocked counts n more bytes against the memory budget. c.mu is held.
func (c *clientConns) chargeLocked(n int64) {
	c.cost += n
	c.memory.Add(n)
}

// held returns what the connections count for in the memory budget, and their number.
func (c *clientConns) held() (bytes int64, count int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cost, len(c.open)
}

// remove forgets a connection that has ended.
func (c *clientConns) remove(conn trackedConn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.open, conn)
	delete(c.certified, conn)
	c.perClient.remove(conn)
	c.chargeLocked(-conn.cost())
	if _, isQUIC := conn.(*h3Conn); isQUIC {
		c.quic--
	}
	if c.draining && len(c.open) == 0 {
		close(c.drained)
	}
}

// drain closes idle connections and waits for the others. It reports whether all were closed by the
// given time.
func (c *clientConns) drain(by time.Time) bool {
	c.closing.Store(true)
	c.mu.Lock()
	c.draining = true
	close(c.drainStarted)
	if len(c.open) == 0 {
		close(c.drained)
	}
	c.mu.Unlock()
	return c.finish(by, true)
}

// finish closes the connections that are open now once their requests have ended and the client has
// everything. It reports whether all have by the given time. With unused, it also closes those of clients
// that have only just connected.
func (c *clientConns) finish(by time.Time, unused bool) bool {
	c.finished.closeAll()
	return finishAll(c.all(), by, unused)
}

// openedSince returns the open connections that are not among the earlier ones.
func (c *clientConns) openedSince(earlier []trackedConn) []trackedConn {
	isEarlier := make(map[trackedConn]bool, len(earlier))
	for _, conn := range earlier {
		isEarlier[conn] = true
	}
	return slices.DeleteFunc(c.all(), func(conn trackedConn) bool { return isEarlier[conn] })
}

// finishAll is finish for some connections. It modifies left.
func finishAll(left []trackedConn, by time.Time, unused bool) bool {
	for ; ; time.Sleep(drainPoll) {
		now := time.Now()
		busy := false
		left = slices.DeleteFunc(left, func(conn trackedConn) bool {
			ended, waits := conn.leave(now, unused)
			busy = busy || waits
			return ended
		})
		if !busy {
			return true
		}
		if !now.Before(by) {
			return false
		}
	}
}

// finishOf closes the connections of a listener that was closed, once their requests have ended, and all that
// are left at the given time.
func (c *clientConns) finishOf(listener any, by time.Time) {
	for {
		now := time.Now()
		left := slices.DeleteFunc(c.all(), func(conn trackedConn) bool { return conn.acceptedBy() != listener })
		for _, conn := range left {
			conn.leave(now, true)
			if !now.Before(by) {
				conn.abort()
			}
		}
		if len(left) == 0 {
			return
		}
		time.Sleep(drainPoll)
	}
}

// abort closes all open connections, even with requests in progress.
func (c *clientConns) abort(spawn func(func())) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for conn := range c.open {
		spawn(conn.abort) // in the background, since it waits for a read callback
	}
}
