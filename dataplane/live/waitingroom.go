package live

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/routetable"
)

// wantedFor is how long an upstream counts as wanted after a request that did not wait, such as that of a browser which
// gets an error page and tries again.
const wantedFor = 15 * time.Second

// startGrace is how long the first request at a closed gate waits for a probe before the start is requested. The
// service may be running already. A failed probe ends the grace period.
const startGrace = 250 * time.Millisecond

// probePause is the shortest time between two rounds of probes. It is less than the 100 ms between two ticks.
const probePause = 50 * time.Millisecond

// WaitingRoom lets the requests for an on-demand upstream wait while it is not known to run. With retries.wait, it holds the
// requests that have found no endpoint. It is safe for concurrent use.
type WaitingRoom struct {
	queue  upstream.Pool // has free slots while the gate is open
	closed atomic.Bool   // is written under mu

	mu          sync.Mutex // guards the rest
	since       time.Time  // when it was last opened or closed
	mode        gateMode
	wantedUntil time.Time // see wantedFor
	graceUntil  time.Time // see startGrace
	cause       string    // why the upstream does not start, as far as is known

	probedAt   time.Time
	probeOnce  bool      // the endpoints are probed even if no request waits
	probeUntil time.Time // until then, the endpoints are probed repeatedly even if no request waits
	usage
}

// gateMode says why requests wait at a gate.
type gateMode uint8

const (
	alwaysOpen gateMode = iota
	forStart            // the upstream has on_demand
	forRestart          // the upstream has retries.wait
)

func gateModeOf(service *routetable.CompiledUpstream) gateMode {
	switch {
	case service.OnDemand != nil:
		return forStart
	case service.RestartWait > 0:
		return forRestart
	}
	return alwaysOpen
}

// newWaitingRoom returns an open gate. pending counts the waiting requests of the upstream.
func newWaitingRoom(pending *atomic.Int64) *WaitingRoom {
	g := &WaitingRoom{queue: upstream.Pool{Pending: pending, Queued: new(atomic.Int64)}}
	g.queue.Resize(unlimited)
	return g
}

const unlimited = 1 << 30

// configure is called for each new version of the upstream. The gate of an upstream that gets on_demand is closed until
// an endpoint has passed a probe. Any other change of the mode lets the waiting requests go on.
func (g *WaitingRoom) configure(now time.Time, mode gateMode) {
	g.mu.Lock()
	defer g.mu.Unlock()
	isNew := mode != g.mode
	g.mode = mode
	g.probeOnce = mode == forStart
	if isNew && mode == forStart {
		g.close(now)
	} else if isNew {
		g.open(now)
	}
}

// IsClosed reports whether requests have to wait.
func (g *WaitingRoom) IsClosed() bool { return g.closed.Load() }

// Close is called for a request that found no endpoint at failed. If one was found since, it does nothing. watch is true
// for the first such request, whose caller should have the endpoints probed at once.
func (g *WaitingRoom) Close(now, failed time.Time) (watch bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.mode == alwaysOpen || (!g.IsClosed() && g.since.After(failed)) {
		return false
	}
	watch = !g.isWanted(now)
	if watch {
		g.graceUntil = now.Add(startGrace)
	}
	g.wantedUntil = now.Add(wantedFor)
	g.close(now)
	return watch
}

func (g *WaitingRoom) close(now time.Time) {
	if g.mode != alwaysOpen && !g.IsClosed() {
		g.closed.Store(true)
		g.since = now
		g.cause = ""
		g.queue.Resize(0)
	}
}

// Suspend closes the gate because the mesh has stopped the upstream.
func (g *WaitingRoom) Suspend(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.probeUntil = time.Time{}
	g.close(now)
}

// Expect has the endpoints probed until the given time even if no request waits, because the upstream is starting.
func (g *WaitingRoom) Expect(until time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.probeUntil = until
}

func (g *WaitingRoom) isWanted(now time.Time) bool {
	return g.IsClosed() && (g.queue.Queued.Load() > 0 || now.Before(g.wantedUntil))
}

// NeedsStart reports whether requests wait, and no probe has found the upstream running.
func (g *WaitingRoom) NeedsStart(now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.isWanted(now) && !now.Before(g.graceUntil)
}

// GraceUntil returns until when a first probe may still find the upstream running. The time is zero or in the past
// if the upstream is known not to run.
func (g *WaitingRoom) GraceUntil() time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.graceUntil
}

// endGrace notes that the upstream does not run, and reports whether that has ended a grace period.
func (g *WaitingRoom) endGrace() (ended bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	ended = !g.graceUntil.IsZero()
	g.graceUntil = time.Time{}
	return ended
}

// Wait waits until the gate is open. Its arguments and errors are those of upstream.Pool.Acquire: if too many requests wait,
// those of low priority give way.
func (g *WaitingRoom) Wait(most int, as upstream.Ranked, deadline time.Time, left <-chan struct{}) error {
	err := g.queue.Acquire(most, as, deadline, left)
	if err == nil {
		g.queue.Release()
	}
	return err
}

// Watch reports whether the endpoints have to be probed. isStopping says that the node takes no requests any more.
func (g *WaitingRoom) Watch(now time.Time, isStopping bool) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.needsProbe(now, isStopping)
}

func (g *WaitingRoom) needsProbe(now time.Time, isStopping bool) bool {
	expected := g.probeOnce || now.Before(g.wantedUntil) || now.Before(g.probeUntil)
	if !g.IsClosed() {
		return false
	}
	return g.queue.Queued.Load() > 0 || (!isStopping && expected)
}

// claimProbe reports whether a round of probes is due, and if so notes that it takes place.
func (g *WaitingRoom) claimProbe(now time.Time, isStopping bool) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.needsProbe(now, isStopping) || now.Sub(g.probedAt) < probePause {
		return false
	}
	g.probedAt = now
	g.probeOnce = false
	return true
}

// Open lets all requests go on, the most important first.
func (g *WaitingRoom) Open(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.open(now)
}

func (g *WaitingRoom) open(now time.Time) {
	if g.IsClosed() {
		g.closed.Store(false)
		g.since = now
		g.cause = ""
		g.wantedUntil = time.Time{}
		g.probeUntil = time.Time{}
		g.queue.Resize(unlimited)
	}
}

// SetCause notes why the upstream does not start; empty = nothing is wrong.
func (g *WaitingRoom) SetCause(cause string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.IsClosed() {
		g.cause = cause
	}
}

// WaitingRoomStatus is the state of a WaitingRoom.
type WaitingRoomStatus struct {
	Closed  bool
	Since   time.Time // when it was last opened or closed; zero = never
	Wanted  bool      // requests wait, or did lately
	Waiting int       // requests
	Cause   string    // see SetCause
}

// Status returns the state at now.
func (g *WaitingRoom) Status(now time.Time) WaitingRoomStatus {
	g.mu.Lock()
	defer g.mu.Unlock()
	return WaitingRoomStatus{
		Closed:  g.IsClosed(),
		Since:   g.since,
		Wanted:  g.isWanted(now),
		Waiting: int(g.queue.Queued.Load()),
		Cause:   g.cause,
	}
}
