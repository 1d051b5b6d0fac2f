package dataplane

import (
	"cmp"
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/upstream"
)

// What connections and requests count for in the memory budget, in bytes. All costs are in
// docs/reference/memory-costs.md.
const (
	connCost       = 1536
	tlsConnCost    = 8 << 10  // more for the state of TLS
	quicConnCost   = 64 << 10 // instead of these two
	servedCost     = 10 << 10 // more while the connection has a goroutine, as it always has with HTTP/2
	lingerCost     = 20 << 10 // more while it is being closed: the goroutine, and a buffer for what the client still sends
	handshakeCost  = 32 << 10 // more during a TLS handshake
	requestCost    = 8 << 10  // the exchange and the connection to the endpoint
	subrequestCost = 24 << 10 // more for a subrequest, whose goroutine and exchange are not reused

	// newConnCost is paid in advance from when a connection is accepted until it is first read. A listener
	// accepts much faster than requests begin, and would otherwise let in more than the budget can serve.
	newConnCost = servedCost + requestCost

	smallHead  = 2 << 10 // bytes of a head and a buffered body that requestCost includes
	headCopies = 3       // a head is held as received, as parsed, and as sent to the endpoint
)

const (
	reclaimEvery = 100 * time.Millisecond
	tightIdle    = 500 * time.Millisecond // how long a connection to an endpoint may be idle while memory is tight

	// linkSlowAfter replaces slowAfter for a whole HTTP/2 connection from another gateway. Lost packets or a busy
	// gateway can stall it for seconds, and closing it fails the requests of many clients.
	linkSlowAfter = 10 * time.Second
)

// initMemory makes the memory budget, if there is one. Memory is measured only if the budget derives from the process's limit.
func (s *Server) initMemory() {
	if size := cmp.Or(s.cfg.MemoryBudget, budget.DefaultSize()); size > 0 {
		b := budget.New(size, &s.load.Inflight, requestCost)
		s.load.Memory = b
		s.clients.memory = b
		s.upstreamConns.Memory = b
	}
	if limit := budget.NodeLimit(); limit > 0 && s.cfg.MemoryBudget == 0 {
		s.meter = budget.NewMeter(s.load.Memory, limit)
	}
}

// partialHeadCost returns what a request counts for while its head arrives in pieces.
func (s *Server) partialHeadCost() int64 { return requestCost + int64(s.cfg.MaxHeader) }

// chargeHead opens the account of x, and counts its head of size bytes and its buffered body, unless they are small.
func (s *Server) chargeHead(x *exchange.Exchange, size int) {
	x.Memory.Open(s.load.Memory)
	if extra := size + len(x.Buffered) - smallHead; extra > 0 {
		x.Memory.Add(headCopies * int64(extra))
	}
}

// Memory returns how many bytes of the memory budget are in use, and its size. Both are 0 without a budget.
func (s *Server) Memory() (used, limit int64) { return s.load.Memory.Used(), s.load.Memory.Limit() }

// cost returns what the connection counts for while it is parked.
func (c *clientConn) cost() int64 {
	if c.secure {
		return connCost + tlsConnCost
	}
	return connCost
}

// payInAdvance counts newConnCost until refundAdvance is called.
func (c *clientConn) payInAdvance() {
	c.paidInAdvance = true
	c.server.load.Memory.Add(newConnCost)
}

func (c *clientConn) refundAdvance() {
	if c.paidInAdvance {
		c.paidInAdvance = false
		c.server.load.Memory.Add(-newConnCost)
	}
}

// limitUnsent makes the kernel buffer little for the client while memory is tight. The limit lasts until the
// connection judges its client's speed again.
func (c *clientConn) limitUnsent() {
	if c.server.load.Memory.IsTight() {
		c.tcp.Restrict()
	}
}

// prepareWrite is called before each write of a body that may be large. It keeps the downloads that have begun from
// taking more memory once that is tight. length is that of the whole body, and negative if it is unknown.
func (c *clientConn) prepareWrite(x *exchange.Exchange, length int64) {
	c.limitUnsent()
	switch {
	case length > budget.DownloadSize:
		c.tcp.ExpectDownload()
	case length < 0 && x.Result.BytesOut > 2*budget.SmallSize: // it has turned out to be large
		x.Memory.PayForSockets(length)
	}
}

// reclaimMemory closes idle connections and disconnects slow clients while memory is short, until stop is closed.
func (s *Server) reclaimMemory(stop <-chan struct{}) {
	if s.load.Memory == nil {
		return
	}
	for wait := reclaimEvery; sleep(wait, stop); {
		began := time.Now()
		if s.load.Memory.IsTight() {
			s.evictor.sweepUpstreams(began.Add(upstream.MaxIdle - tightIdle))
		}
		if excess := s.load.Memory.Excess(); excess > 0 {
			s.evictor.freeMemory(excess)
		}
		s.load.Memory.Tick(wait)
		// A scan of very many connections must not take all of the CPU.
		wait = min(max(reclaimEvery, 4*time.Since(began)), slowAfter)
	}
}

// freeMemory frees about excess bytes, if slow and idle clients hold that much.
func (e *evictor) freeMemory(excess int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now()
	then := e.slowIfSince(now)
	all := e.clients.all()
	idle := 0
	slow := 0
	for _, conn := range longestIn(len(all), all, then, func(c trackedConn) int64 { return c.holdsMemorySince(now) }) {
		if excess <= 0 {
			break
		}
		freed, closed := conn.dropSlow(now, then)
		excess -= freed
		if closed {
			slow++
		}
	}
	// Idle connections are cheap, so closing them helps only if there are very many.
	held, count := e.clients.held()
	excess = min(excess, held-e.clients.memory.Limit()/4)
	if excess > 0 {
		idle = closeIdle(e.clients.all, int(excess*int64(count)/held)+1, now, now)
	}
	e.metrics.countEvicted(idle, slow)
	if idle+slow > 0 && now.Sub(e.warnedAt) >= warnEvery {
		e.warnedAt = now
		e.log.Warn().
			Int("idle", idle).
			Int("slow", slow).
			Int64("limit", e.clients.memory.Limit()).
			Msg("connections closed to free memory")
	}
}

// holdsMemorySince is like slowSince, but also notices a client that stalls single HTTP/2 streams, or that
// does not read a response which the kernel has accepted whole.
func (c *clientConn) holdsMemorySince(now time.Time) int64 {
	since := c.slowSince(now)
	h := c.h2.Load()
	switch {
	case since != 0:
	case h != nil:
		if stalled := h.conn.StalledSince(); !stalled.IsZero() {
			return moment(stalled)
		}
	case c.state.Load() > 0 && c.waitingSince.Load() == 0 && !c.isParkedNow.Load():
		return c.stalledSince(now)
	}
	return since
}

// dropSlow ends the requests that have waited for the client since then.
// It closes the connection unless other HTTP/2 streams are making progress, or it is a mesh link that may recover.
func (c *clientConn) dropSlow(now, then time.Time) (freed int64, closed bool) {
	const perRequest = requestCost + upstream.SmallBufferSize // the least that a slow request holds
	requests := 0
	if h := c.h2.Load(); h != nil {
		reset, left := h.conn.ResetStalled(then)
		since := c.slowSince(now)
		isNeeded := left > 0 || c.isLink
		if c.isLink {
			then = then.Add(slowAfter - linkSlowAfter)
		}
		isStalled := since != 0 && since <= moment(then)
		if isNeeded && !isStalled {
			return int64(reset) * perRequest, false
		}
		requests = reset + left
	} else if c.state.Load() == connActive {
		requests = 1
	}
	freed = int64(requests)*perRequest + c.cost() + servedCost + c.socketMemory()
	c.server.spawn(c.reset)
	return freed, true
}

// awaitMemory delays a new connection while the budget is crowded, so that slow clients can be closed
// first. The connections behind it wait in the kernel, where they cost nothing. It reports whether there is
// room. Another gateway does not wait, because its connect timeout would pass, and it can try elsewhere
// after a 503.
func (s *Server) awaitMemory(ln *Listener) bool {
	memory := s.load.Memory
	for since := memory.Now(); !ln.Link && memory.ShouldWait(since); {
		time.Sleep(budget.Poll)
	}
	return !memory.IsExhausted()
}
