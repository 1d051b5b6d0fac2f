package dataplane

import (
	"runtime"
	"runtime/debug"
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/socket"
)

const (
	// A node waits this many times as long as a forced garbage collection took before it forces the next one.
	restWhileGrowing    = 2
	restWhileRestricted = 10

	// minRecheck and maxRecheck bound the time between collections that only look for memory that has become free.
	minRecheck = 500 * time.Millisecond
	maxRecheck = 5 * time.Second

	// The time between two scans of the sockets, for each socket. Asking the kernel about a socket takes about 1 µs.
	restPerSocket      = 50 * time.Microsecond
	restPerSocketTight = 10 * time.Microsecond

	// socketShare makes 1/32 of the node's limit the least amount of socket memory that matters.
	socketShare = 32
)

// measureHeap reports the Go runtime's memory to the budget, until stop is closed.
func (s *Server) measureHeap(stop <-chan struct{}) {
	var collectedAt time.Time
	var took time.Duration
	for sleep(reclaimEvery, stop) {
		heap := budget.ReadHeap()
		s.meter.ObserveHeap(heap)
		rested := time.Since(collectedAt)
		isGrowing := rested >= restWhileGrowing*took && s.meter.MayBeTooLow(heap)
		isRestricted := rested >= min(max(minRecheck, restWhileRestricted*took), maxRecheck) && s.meter.MayBeTooHigh()
		if !isGrowing && !isRestricted {
			continue
		}
		began := time.Now()
		runtime.GC()
		collectedAt = time.Now()
		took = collectedAt.Sub(began)
		s.meter.ObserveHeap(budget.ReadHeap())
	}
}

// measureSockets reports the memory of the node's sockets to the budget, until stop is closed. It also takes that
// memory from the Go runtime's limit, because the runtime would otherwise fill the same room with garbage.
func (s *Server) measureSockets(stop <-chan struct{}) {
	limit := s.meter.NodeLimit()
	step := max(1, limit/socketShare)
	var taken int64
	take := func(bytes int64) {
		if bytes != taken {
			taken = bytes
			debug.SetMemoryLimit(limit - taken)
		}
	}
	defer take(0)
	for wait := reclaimEvery; sleep(wait, stop); {
		var bytes int64
		var sockets int
		if all, known := socket.MemoryOfAll(); !known || all >= step {
			bytes, sockets = s.socketMemory()
		}
		s.meter.ObserveSockets(bytes)
		take(min(bytes, limit/2) / step * step) // a much lower limit would only keep the collector busy
		rest := restPerSocket
		if bytes >= step || s.load.Memory.IsTight() {
			rest = restPerSocketTight
		}
		wait = max(reclaimEvery, time.Duration(sockets)*rest)
	}
}

// socketMemory returns how many bytes the kernel holds for the connections to clients and endpoints, and their number.
func (s *Server) socketMemory() (bytes int64, sockets int) {
	for step := range inSteps(&s.clients.mu, s.clients.open) {
		for _, conn := range step {
			bytes += conn.socketMemory()
		}
		sockets += len(step)
	}
	for _, raw := range s.upstreamConns.Sockets() {
		bytes += socket.Memory(raw)
		sockets++
	}
	return bytes, sockets
}

func (c *clientConn) socketMemory() int64 { return socket.Memory(socket.Raw(socket.Unwrap(c.Conn))) }

// sleep waits for d, and reports false if stop is closed before.
func sleep(d time.Duration, stop <-chan struct{}) bool {
	select {
	case <-stop:
		return false
	case <-time.After(d):
		return true
	}
}
