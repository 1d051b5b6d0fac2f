package dataplane

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/internal/budget"
	"github.com/meshgw/meshgw/dataplane/internal/pacing"
	"github.com/meshgw/meshgw/dataplane/internal/tcpproxy"
	"github.com/meshgw/meshgw/dataplane/socket"
)

// closeIdle closes up to n connections that have been idle from then to now, those with the longest
// idle time first, and returns how many.
func (c *clientConns) closeIdle(n int, now, then time.Time) (closed int) {
	if n <= 0 {
		return 0
	}
	all := c.all()
	for _, conn := range longestIn(len(all), all, then, (*clientConn).idleSince) { // some may still be receiving
		if conn.closeUnused(now) {
			if closed++; closed == n {
				break
			}
		}
	}
	return closed
}

// all returns the open connections.
func (c *clientConns) all() []*clientConn {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.AppendSeq(make([]*clientConn, 0, len(c.open)), maps.Keys(c.open))
}

// clientConns are the open connections of clients.
type clientConns struct {
	mu            sync.Mutex // guards the rest
	open          map[*clientConn]struct{}
	served        map[*servedConn]struct{} // those that are not parked
	certified     map[*clientConn]struct{} // those with a verified client certificate
	perIP         map[netip.Addr]int       // by exchange.ClientNetwork; empty without maxPerIP
	quic          int                      // the connections of HTTP/3, which are not in open
	max, maxPerIP int
	draining      bool
	drainStarted  chan struct{}      // closed when draining begins
	drained       chan struct{}      // closed when draining and no connection is open
	closing       atomic.Bool        // idle connections are closed at once
	idle          *socket.IdlePoller // set by Serve; nil = connections keep their goroutines
	pacer         *pacing.Pacer      // set by Serve; nil = requests begin at once

	relays tcpproxy.Registry // the connections of TCP routes, and upgraded connections

	memory          *budget.Budget // may be nil
	cost            int64          // what the connections count for in memory; guarded by mu
	reportsProgress atomic.Bool    // the kernel is known to report what clients acknowledge
	cooldown        cooldown       // for clients that abused HTTP/2
	caChanges       atomic.Int64   // calls of Server.RecheckClientCertificates
	crlWarnedAt     atomic.Int64   // Unix time of the last warning about a revocation list
	proxyWarnedAt   atomic.Int64   // when a missing PROXY header was last logged, as a moment
}

func (c *clientConns) init() {
	c.open, c.served, c.perIP = map[*clientConn]struct{}{}, map[*servedConn]struct{}{}, map[netip.Addr]int{}
	c.certified = map[*clientConn]struct{}{}
	c.drainStarted, c.drained = make(chan struct{}), make(chan struct{})
}

// limit sets how many connections there may be, in all and from one address; perIP 0 = as many as in all.
func (c *clientConns) limit(all, perIP int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.max, c.maxPerIP = all, perIP
}

// add registers a connection. If there are too many, in all or, if counted, from its address, it
// returns the reason as the metric has it; else "".
func (c *clientConns) add(conn *clientConn, counted bool) (refused string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.open)+c.quic >= c.max || c.draining { // an added listener may accept one more while it is closed
		return "full"
	}
	if refused = c.countLocked(conn, counted); refused == "" {
		c.open[conn] = struct{}{}
		c.chargeLocked(conn.cost())
	}
	return refused
}

// setPeer sets the client's address, once the PROXY header has been read, and counts the
// connection. The result is that of add.
func (c *clientConns) setPeer(conn *clientConn, peer netip.Addr, counted bool) (refused string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	conn.peer = peer
	return c.countLocked(conn, counted)
}

// countLocked counts a connection for its address if counted is set. c.mu is held.
func (c *clientConns) countLocked(conn *clientConn, counted bool) (refused string) {
	if !counted || c.maxPerIP == 0 {
		return ""
	}
	from := exchange.ClientNetwork(conn.peer)
	if c.perIP[from] >= c.maxPerIP {
		return "per_client"
	}
	conn.countedPerIP = true
	c.perIP[from]++
	return ""
}

// uncountLocked undoes the count of a connection for its network. c.mu is held.
func (c *clientConns) uncountLocked(from netip.Addr) {
	if c.perIP[from]--; c.perIP[from] == 0 {
		delete(c.perIP, from)
	}
}

// isFull returns how many connections there may be, and whether there are as many.
func (c *clientConns) isFull() (limit int, full bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.max, len(c.open)+c.quic >= c.max
}

func (c *clientConns) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.open) + c.quic
}

// setServed says whether a connection can have a request. Only those that can are looked at all the time.
func (c *clientConns) setServed(conn *servedConn, served bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if conn.isParkedNow.Store(!served && conn.isParked); served {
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

func (c *clientConns) remove(conn *clientConn) {
	conn.private.Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.open, conn)
	c.chargeLocked(-conn.cost())
	delete(c.certified, conn)
	if conn.countedPerIP {
		c.uncountLocked(exchange.ClientNetwork(conn.peer))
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
	return finishAll(c.all(), by, unused)
}

// openedSince returns the open connections that are not among the earlier ones.
func (c *clientConns) openedSince(earlier []*clientConn) []*clientConn {
	isEarlier := make(map[*clientConn]bool, len(earlier))
	for _, conn := range earlier {
		isEarlier[conn] = true
	}
	return slices.DeleteFunc(c.all(), func(conn *clientConn) bool { return isEarlier[conn] })
}

// finishAll is finish for some connections. It modifies left.
func finishAll(left []*clientConn, by time.Time, unused bool) bool {
	for ; ; time.Sleep(drainPoll) {
		now, busy := time.Now(), false
		left = slices.DeleteFunc(left, func(conn *clientConn) bool {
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
func (c *clientConns) finishOf(ln *Listener, by time.Time) {
	for {
		now := time.Now()
		left := slices.DeleteFunc(c.all(), func(conn *clientConn) bool { return conn.listener != ln })
		for _, conn := range left {
			if conn.leave(now, true); !now.Before(by) {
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
func (c *clientConns) abort() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for conn := range c.open {
		conn.server.spawn(conn.abort) // in the background, since it waits for a read callback
	}
}
