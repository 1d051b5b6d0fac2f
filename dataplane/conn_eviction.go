package dataplane

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/internal/sched/pause"
)

const (
	reserveShare   = 16                     // keep 1/16 of the file descriptors free
	minReserve     = 16                     // keep at least 16 free, but at most half of the limit
	maxEvictions   = 128                    // connections closed by one scan; it is repeated after as many new ones
	slowAfter      = time.Second            // a client that the node has waited for this long is slow
	slowScanEvery  = 200 * time.Millisecond // between scans for slow clients
	descriptorPoll = 20 * time.Millisecond  // between checks for free file descriptors
	warnEvery      = 10 * time.Second       // between warnings in the log
	// descriptorWait is how long a connection to an endpoint waits for a file descriptor. Slow clients are closed
	// sooner.
	descriptorWait = 5 * time.Second
)

// evictor closes connections to free file descriptors and connection slots.
type evictor struct {
	clients        *clientConns
	sweepUpstreams func(now time.Time) // closes connections to endpoints that have been idle too long at now
	pauses         *pause.Detector
	metrics        *connMetrics
	log            zerolog.Logger
	spawn          func(func())
	dialTurn       chan struct{} // semaphore: one dial at a time waits for descriptors

	descriptorLimit atomic.Int64 // see readLimit

	mu                           sync.Mutex // guards the rest
	sweptAt, scannedAt, warnedAt time.Time
}

// readLimit returns how many file descriptors the process may have. It is called regularly, because an operator can
// change the limit of a running process. New connections use the last result.
func (e *evictor) readLimit() int {
	limit := socket.DescriptorLimit()
	e.descriptorLimit.Store(int64(limit))
	return limit
}

// freeDescriptors waits until more than spare(limit) file descriptors are free. It closes idle
// connections and those of slow clients. It returns false if stop is closed first.
func (e *evictor) freeDescriptors(stop <-chan struct{}, spare func(limit int) int) bool {
	for limit := e.readLimit(); socket.DescriptorsScarce(limit, spare(limit)); limit = e.readLimit() {
		wait := descriptorPoll
		if e.clients.finished.closeAll() || e.evictConns(limit, e.clients.withDescriptor) > 0 {
			wait = 0
		}
		select {
		case <-time.After(wait):
		case <-stop:
			return false
		}
	}
	return true
}

// awaitDescriptor waits until a file descriptor is free for a connection to an endpoint,
// but no longer than descriptorWait.
func (e *evictor) awaitDescriptor(ctx context.Context) error {
	if limit := int(e.descriptorLimit.Load()); !socket.DescriptorsScarce(limit, dialReserve(limit)) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, descriptorWait)
	defer cancel()
	select {
	case e.dialTurn <- struct{}{}:
		defer func() { <-e.dialTurn }()
	case <-ctx.Done():
		return syscall.EMFILE
	}
	if !e.freeDescriptors(ctx.Done(), dialReserve) {
		return syscall.EMFILE
	}
	return nil
}

// evictForNextConn closes other connections if c took one of the last file descriptors or of the
// last allowed connections.
func (e *evictor) evictForNextConn(c *clientConn, stop <-chan struct{}) {
	if c.usesReserve(int(e.descriptorLimit.Load())) {
		e.freeDescriptors(stop, clientReserve)
	}
	if limit, full := e.clients.isFull(); full && !e.clients.finished.closeAll() {
		e.evictConns(limit, e.clients.all)
	}
}

// clientReserve is how many of limit file descriptors client connections must leave free for
// endpoints, files and gossip.
func clientReserve(limit int) int { return min(max(limit/reserveShare, minReserve), limit/2) }

// dialReserve is how many of limit file descriptors connections to endpoints must leave free.
func dialReserve(limit int) int { return clientReserve(limit) / 2 }

// evictConns closes some of the candidates and returns how many. limit is how many there may be. It
// closes first those that have been idle for slowAfter, then those of slow clients, last all other
// idle ones.
func (e *evictor) evictConns(limit int, candidates func() []trackedConn) int {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now()
	want := min(max(1, limit/reserveShare), maxEvictions)
	if now.Sub(e.sweptAt) >= slowAfter {
		e.sweptAt = now
		e.sweepUpstreams(now.Add(upstream.MaxIdle - slowAfter)) // connections to endpoints that have been idle as long
	}
	idle := closeIdle(candidates, want, now, now.Add(-slowAfter))
	slow := 0
	if now.Sub(e.scannedAt) >= slowScanEvery {
		e.scannedAt = now
		// Close more than needed, since the next clients may be slow too.
		slow = e.closeSlow(candidates(), max(want, clientReserve(limit))-idle, now)
	}
	idle += closeIdle(candidates, want-idle-slow, now, now)
	e.metrics.countEvicted(idle, slow)
	if idle+slow > 0 && now.Sub(e.warnedAt) >= warnEvery {
		e.warnedAt = now
		e.log.Warn().Int("idle", idle).Int("slow", slow).Int("limit", limit).Msg("connections closed to make room")
	}
	return idle + slow
}

// closeIdle closes up to n of the candidates that have been idle from then to now, and returns how many. It begins with
// the longest idle time.
func closeIdle(candidates func() []trackedConn, n int, now, then time.Time) (closed int) {
	if n <= 0 {
		return 0
	}
	conns := candidates()
	for _, conn := range longestIn(len(conns), conns, then, trackedConn.idleSince) { // some may still be receiving
		if closed < n && conn.closeUnused(now) {
			closed++
		}
	}
	return closed
}

// closeSlow closes up to n connections of slow clients, and returns how many. It records the
// progress of all connections for the next scan.
func (e *evictor) closeSlow(conns []trackedConn, n int, now time.Time) int {
	slow := longestIn(n, conns, e.slowIfSince(now), func(c trackedConn) int64 { return c.slowSince(now) })
	for _, conn := range slow {
		e.spawn(conn.reset) // in the background, since it waits for a read callback
	}
	return len(slow)
}

// slowIfSince returns the time since which the node must have waited for a client to call it slow. After a
// long pause of the node, no client is slow until slowAfter has passed again.
func (e *evictor) slowIfSince(now time.Time) time.Time {
	then := now.Add(-slowAfter)
	if e.pauses.LongWithin(now, slowAfter) {
		return origin
	}
	return then.Add(-e.pauses.Excused(then))
}

// longestIn returns up to n of the connections that entered some state no later than then, the earliest first. since
// returns the moment at which a connection entered that state, or zero if it is in another state.
func longestIn(n int, conns []trackedConn, then time.Time, since func(trackedConn) int64) []trackedConn {
	type aged struct {
		conn  trackedConn
		since int64
	}
	var found []aged
	for _, conn := range conns {
		if at := since(conn); at > 0 && at <= moment(then) {
			found = append(found, aged{conn, at})
		}
	}
	slices.SortFunc(found, func(a, b aged) int { return cmp.Compare(a.since, b.since) })
	conns = conns[:0]
	for _, a := range found[:min(n, len(found))] {
		conns = append(conns, a.conn)
	}
	return conns
}

// idleSince returns since when no request has been in progress, as a moment; 0 if one is, or if the
// first has not arrived.
func (c *clientConn) idleSince() int64 {
	if c.waitingSince.Load() != 0 {
		return 0
	}
	if h := c.h2.Load(); h != nil {
		return h.idleSince()
	}
	return max(0, c.state.Load())
}

// slowSince returns since when the node has waited for the client: for a head, for a body, or to
// accept a response. As a moment; 0 if it does not wait. The time in which the client is steady does not count.
func (c *clientConn) slowSince(now time.Time) int64 {
	state := c.state.Load()
	since := c.waitingSince.Load()
	switch {
	case state == connClosed:
		return 0
	case since == 0 && state == connActive, state == connLingering && c.isReceiving():
		return c.stalledSince(now)
	case since != 0 && socket.HasUnread(socket.Raw(socket.Unwrap(c.Conn))): // this node has not read it yet
		return 0
	}
	since = c.waitingSince.Load() // load it again, since the node may have read the request meanwhile
	return c.afterSteady(since, now)
}

// stalledSince returns since when the client has been neither steady nor accepting any of its response, as a moment.
// It is 0 if the client has everything.
func (c *clientConn) stalledSince(now time.Time) int64 {
	return c.afterSteady(c.progress.stalledSince(socket.Unwrap(c.Conn), now), now)
}

// afterSteady postpones the moment since which the node has waited for the client to when the client stops being
// steady. That may be in the future. Every eviction of a TCP connection as slow or stalled is decided by its result.
func (c *clientConn) afterSteady(since int64, now time.Time) int64 {
	if since == 0 || now.Sub(timeOf(since)) < slowAfter {
		return since // the client is not slow yet, so the kernel need not be asked
	}
	taken, ago := socket.Taken(socket.Raw(socket.Unwrap(c.Conn)))
	return max(since, int64(c.intake.SteadyUntil(taken, time.Duration(moment(now))-ago)))
}

// closeUnused closes the connection if no request is in progress, also in HTTP/2, and reports
// whether it did. A client that is still receiving a response is closed only if it has stalled.
func (c *clientConn) closeUnused(now time.Time) bool {
	if c.isReceiving() {
		stalled := c.stalledSince(now)
		if stalled == 0 || now.Sub(timeOf(stalled)) < slowAfter {
			return false
		}
		c.server.spawn(c.reset)
		return true
	}
	if h := c.h2.Load(); h != nil && h.idleSince() > 0 {
		c.server.spawn(c.abort)
		return true
	}
	return c.closeIfIdle()
}

// sendProgress is how much of the sent data a client has acknowledged, by the kernel's count. It is
// not safe for concurrent use.
type sendProgress struct {
	acked uint64 // bytes acknowledged at since
	since int64  // the moment of the last progress; zero if everything is acknowledged
}

// stalledSince returns since when the peer of c has acknowledged nothing, as a moment; 0 if it does,
// or if all data is acknowledged.
func (t *sendProgress) stalledSince(c net.Conn, now time.Time) int64 {
	taken, left := socket.SentBytes(socket.Raw(c))
	switch {
	case !left:
		t.since = 0
	case t.since == 0 || taken != t.acked:
		t.acked = taken
		t.since = moment(now)
	}
	return t.since
}

// usesReserve reports whether the file descriptor of c is one of clientReserve.
func (c *clientConn) usesReserve(limit int) (took bool) {
	if raw := socket.Raw(socket.Unwrap(c.Conn)); raw != nil {
		_ = raw.Control(func(fd uintptr) { took = int(fd) >= limit-clientReserve(limit) })
	}
	return took
}
