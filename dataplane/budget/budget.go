// Package budget counts the memory that connections and requests hold against one limit. They reserve estimates of
// their costs, and a Meter adds the measured memory that these reservations do not explain.
//
// As the budget fills, a node takes these steps in order:
//
//  1. It does without optional memory, such as compressors, large buffers and idle connections to endpoints.
//  2. It disconnects slow clients, but never a client that downloads steadily (see Intake).
//  3. It rejects requests that need more than the basic cost, lowest priority first. Downloads are rejected before
//     smaller responses. A response first waits for slow clients to give way.
//  4. It delays new connections and HTTP/2 streams, so that they do not take the room of the clients that it serves.
//  5. It rejects all requests, lowest priority first, unless slow clients give way while a request waits.
//  6. It accepts no connections and no HTTP/2 streams.
//
// Socket buffers count only for steps 1 to 3, and for requests whose response could not be refused. They belong to
// large transfers, so turning away connections and small downloads would not make them smaller.
//
// The basic cost of a request is derived from the number of requests in flight, which the node counts
// anyway. A small request therefore only reads the budget, and never writes to it.
package budget

import (
	"sync/atomic"

	"github.com/meshgw/meshgw/failover"
)

// The percentages of the budget at which the steps begin.
const (
	tightFrom   = 50
	shortFrom   = 60
	crowdedFrom = 82 // between the reservations and the requests of normal priority
	backlogUpTo = 85

	// headroom is how much earlier than new requests a reservation is refused. Downloads and tunnels
	// therefore cannot crowd out small requests of the same priority.
	headroom = 10
)

const speculativeShare = 8 // TakeSpeculative may use an eighth of the budget

// rejectFrom is the percentage of the budget at which requests of each priority are rejected.
var rejectFrom = [failover.Priorities]int64{
	failover.Critical: 98,
	failover.High:     95,
	failover.Normal:   90,
	failover.Low:      75,
}

// Budget is the memory budget of a node. It is safe for concurrent use. A nil Budget has no limit.
type Budget struct {
	limit       atomic.Int64 // a Meter lowers it for a large route table
	unexplained atomic.Int64 // heap that the reservations do not explain; set by a Meter
	sockets     atomic.Int64 // socket buffers; set by a Meter
	inflight    *atomic.Int64
	requestCost int64
	held        atomic.Int64
	speculative atomic.Int64 // the part of held that TakeSpeculative has counted
	advances    advances
	responses   responseWaits
	waits
}

// New returns a budget of limit bytes, in which each request in flight costs requestCost bytes.
func New(limit int64, inflight *atomic.Int64, requestCost int64) *Budget {
	b := &Budget{inflight: inflight, requestCost: requestCost}
	b.limit.Store(limit)
	return b
}

// Limit returns the size of the budget in bytes, or 0 if there is no limit.
func (b *Budget) Limit() int64 {
	if b == nil {
		return 0
	}
	return b.limit.Load()
}

// Used returns the bytes that are in use.
func (b *Budget) Used() int64 {
	if b == nil {
		return 0
	}
	return b.usedByProcess() + b.sockets.Load()
}

// usedByProcess is Used without the socket buffers.
func (b *Budget) usedByProcess() int64 { return b.reserved() + b.unexplained.Load() }

func (b *Budget) reserved() int64 { return b.held.Load() + b.inflight.Load()*b.requestCost }

func (b *Budget) exceeds(percent int64) bool {
	return b != nil && b.Used()*100 > b.limit.Load()*percent
}

func (b *Budget) processExceeds(percent int64) bool {
	return b != nil && b.usedByProcess()*100 > b.limit.Load()*percent
}

// IsTight reports whether the node should do without optional memory.
func (b *Budget) IsTight() bool { return b.exceeds(tightFrom) }

// Excess returns how many bytes the node should free by disconnecting slow clients.
func (b *Budget) Excess() int64 { return max(0, b.Used()-b.Limit()*shortFrom/100) }

// IsCrowded reports whether the budget is too full for new connections and HTTP/2 streams.
func (b *Budget) IsCrowded() bool { return b.processExceeds(crowdedFrom) }

// Admits reports whether there is room for a request that is already counted as in flight. Requests
// that wait for room are left out, so that they do not displace requests of a higher priority.
func (b *Budget) Admits(p failover.Priority) bool { return b == nil || b.admits(b.Used(), p) }

// AdmitsRefusable is Admits for a request that is refused later if its response turns out to be large. Such a request
// needs no room for socket buffers.
func (b *Budget) AdmitsRefusable(p failover.Priority) bool {
	return b == nil || b.admits(b.usedByProcess(), p)
}

func (b *Budget) admits(used int64, p failover.Priority) bool {
	return (used-b.heldByQueue())*100 <= b.limit.Load()*rejectFrom[p]
}

// IsExhausted reports whether there is not even room to reject a request.
func (b *Budget) IsExhausted() bool { return b.processExceeds(100) }

// Add counts n bytes that are in use whether or not they fit. A negative n gives bytes back.
func (b *Budget) Add(n int64) {
	if b != nil {
		b.held.Add(n)
	}
}

// TakeOptional counts n bytes that the caller can do without, unless that would make the budget tight.
func (b *Budget) TakeOptional(n int64) bool { return b.take(n, tightFrom) }

// TakeSpeculative is TakeOptional for memory that will probably stay unused. All such memory together may take only a
// part of the budget, so that other optional memory has room. The caller gives it back with both Add and EndSpeculative.
func (b *Budget) TakeSpeculative(n int64) bool {
	if b == nil {
		return true
	}
	if b.speculative.Add(n) <= b.limit.Load()/speculativeShare && b.TakeOptional(n) {
		return true
	}
	b.speculative.Add(-n)
	return false
}

// EndSpeculative makes room for n more bytes of TakeSpeculative.
func (b *Budget) EndSpeculative(n int64) {
	if b != nil {
		b.speculative.Add(-n)
	}
}

func (b *Budget) take(n, percent int64) bool {
	if b == nil {
		return true
	}
	if (b.Used()+n)*100 > b.limit.Load()*percent { // a hopeless attempt must not make others fail meanwhile
		return false
	}
	b.held.Add(n)
	if b.exceeds(percent) {
		b.held.Add(-n)
		return false
	}
	return true
}
