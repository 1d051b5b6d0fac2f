// Package tcpproxy carries long connections: those of TCP routes, and those that an HTTP request has upgraded.
// ReadServerName finds the name by which a TLS connection is routed, a Relay copies bytes between a client and an
// endpoint, and a Registry has a Record of each open connection. Tunnels tracks the open tunnels of each route.
// Start with relay.go.
//
// Admission, limits, load balancing and logging are the steps of an HTTP request, which package dataplane runs once
// for each connection.
package tcpproxy

import (
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/internal/sched/pause"
)

const (
	// lastWords is how long a peer may take to accept the rest of the data after the other peer has reset its connection.
	lastWords = 30 * time.Second

	// goodbyeWait is how long the end of the client's input is awaited after a reset by the endpoint. The reset may be
	// the answer to the client's last message, and overtake the end of the connection that follows this message.
	goodbyeWait = 100 * time.Millisecond

	// The kernel does not report when data has been acknowledged, so an aborted relay asks it at growing intervals.
	firstPoll, longestPoll = time.Millisecond, 100 * time.Millisecond
)

// The errors with which a relay ends, besides the causes given to Close and Abort.
var (
	ErrIdle           = fmt.Errorf("the connection was idle for too long: %w", os.ErrDeadlineExceeded)
	ErrStalled        = fmt.Errorf("a peer has accepted no data for too long: %w", os.ErrDeadlineExceeded)
	ErrClientFailed   = errors.New("the connection to the client was reset")
	ErrEndpointFailed = errors.New("the connection to the endpoint was reset")
)

// Config describes a Relay.
type Config struct {
	Client, Endpoint Side

	Idle   time.Duration      // how long both directions may be silent
	Poller *socket.IdlePoller // if nil, silent connections keep their goroutines
	Pauses *pause.Detector    // extends the timeouts; may be nil
	Memory *budget.Account

	// IsStrict says that no unsent data may stay in the kernel after an abort, where Abort could no longer drop it.
	// After a regular end, that applies to the data that the kernel is sending to the endpoint again.
	IsStrict bool

	// IsFenced says that the client is a gateway which resets the connection if it loses this node, and that none of
	// its data may reach the endpoint afterwards. See Relay.isFencedOff.
	IsFenced bool

	// Done is called once, in a goroutine of the relay, when both directions have ended. It has to close both connections.
	Done func(Result)
}

// Side is one of the two connections of a Relay.
type Side struct {
	Conn     net.Conn
	Received []byte        // what was already read from Conn
	MaxStall time.Duration // how long the peer may accept none of the data that waits for it; zero leaves that to Idle

	// KeepAlive replaces the TCP keep-alive of Conn unless it is nil. No probe is due in the first second, so it is set
	// only for a connection that lasts until the first check.
	KeepAlive *net.KeepAliveConfig

	// OwesRecord says that Conn uses TLS, and that the buffer which crypto/tls keeps after the first large record has
	// not been paid for.
	OwesRecord bool
}

// Result says how a relay has ended.
type Result struct {
	In, Out int64 // bytes from and to the client
	Err     error // nil if both sides have closed their connections
	Lasted  time.Duration

	// ClientHadFinished says that Err is a reset which came after the client had finished sending.
	ClientHadFinished bool
}

// Relay copies bytes both ways. It passes a half-close on as a half-close, and a reset as a reset. Each direction has
// a goroutine and a buffer only while data flows. It is safe for concurrent use.
type Relay struct {
	cfg      Config
	up, down direction
	begun    time.Time
	activeAt atomic.Int64 // when data last moved, in ns after begun

	mu       sync.Mutex // guards the rest, and the parking of directions
	running  int        // directions that have not ended
	phase    phase
	err      error
	timer    *time.Timer // calls check
	isBusy   bool        // timer is set to checkEvery, and not to the idle timeout
	cutoff   *time.Timer // ends the phase aborting; nil before that phase
	cutoffAt time.Time
}

type phase uint8

const (
	relaying phase = iota
	aborting       // the remaining data is being delivered, and then both connections are reset
	closed         // the connections are closed, or belong to Config.Done
)

// New returns a relay, which Start starts. The connections must have no deadlines.
func New(cfg Config) *Relay {
	r := &Relay{cfg: cfg, begun: time.Now(), running: 2}
	r.up = direction{relay: r, src: &r.cfg.Client, dst: &r.cfg.Endpoint, opposite: &r.down, srcErr: ErrClientFailed}
	r.down = direction{relay: r, src: &r.cfg.Endpoint, dst: &r.cfg.Client, opposite: &r.up, srcErr: ErrEndpointFailed}

	// Until a direction has forwarded the end of its input, closing its destination resets it. A cut transfer
	// therefore does not look complete even if this process is killed.
	setResetOnClose(cfg.Client.Conn, true)
	setResetOnClose(cfg.Endpoint.Conn, true)
	return r
}

// Start begins to copy, and returns at once. It must also be called if the relay has been closed or aborted before.
func (r *Relay) Start() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isBusy = true
	r.timer = time.AfterFunc(min(checkEvery, r.cfg.Idle), r.check)
	go r.up.start()
	go r.down.start()
}

// Close ends both connections in the regular way, and the relay with cause. It does nothing if the relay is already
// ending. The kernel still delivers the data that it has accepted.
func (r *Relay) Close(cause error) {
	r.mu.Lock()
	isFirst := r.phase == relaying
	if isFirst {
		r.phase = closed
		r.err = cause
		setResetOnClose(r.cfg.Client.Conn, false)
		setResetOnClose(r.cfg.Endpoint.Conn, false)
	}
	r.mu.Unlock()
	if isFirst {
		r.up.stop()
		r.down.stop()
		_ = socket.Close(r.cfg.Endpoint.Conn)
		_ = socket.Close(r.cfg.Client.Conn)
	}
}

// Abort stops reading, and resets both connections once the peers have the data that was read, or else after grace.
// The relay ends with cause unless it has failed before. If grace is zero, the unsent data has been dropped when
// Abort returns. Abort does not wait otherwise, and spares a complete transfer as described at reset.
func (r *Relay) Abort(cause error, grace time.Duration) {
	r.beginAbort(cause, grace)
	if grace == 0 {
		r.reset(true)
		return
	}
	r.up.stop()
	r.down.stop()
}

// noteReset is called when the connection from which d reads is found to be broken. d still forwards what has
// arrived, because that may be the peer's last error message.
func (r *Relay) noteReset(d *direction, err error) {
	r.beginAbort(fmt.Errorf("%w: %w", d.srcErr, err), lastWords)
	d.opposite.stop()
}

// beginAbort records the first error, and makes sure that both connections are reset within grace.
func (r *Relay) beginAbort(cause error, grace time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	at := time.Now().Add(grace)
	switch {
	case r.phase == relaying:
		r.phase = aborting
		r.err = cause
		r.cutoffAt = at
		r.cutoff = time.AfterFunc(grace, r.finishAbort)
	case r.phase == aborting && at.Before(r.cutoffAt):
		r.cutoffAt = at
		r.cutoff.Reset(grace)
	}
}

// finishAbort is called when the remaining data has been delivered, or the time for that is over.
func (r *Relay) finishAbort() { r.reset(r.cfg.IsStrict) }

// reset ends the phase aborting. If the kernel is still delivering a stream whose sender has finished, that connection
// is closed without a reset, unless dropsAll is set. The sender would never learn that its data was lost.
func (r *Relay) reset(dropsAll bool) {
	r.mu.Lock()
	isAborting := r.phase == aborting
	isUpComplete := r.up.isHalfClosed
	isDownComplete := r.down.isHalfClosed
	r.mu.Unlock()
	if !isAborting {
		return
	}
	abortConn(r.cfg.Endpoint.Conn, isUpComplete && !dropsAll)
	abortConn(r.cfg.Client.Conn, isDownComplete && !dropsAll)
	r.mu.Lock()
	r.phase = closed // not earlier, or Done could send close_notify first
	r.cutoff.Stop()
	r.mu.Unlock()
	r.up.stop()
	r.down.stop()
}

// isFencedOff reports whether the client's data must be dropped because of Config.IsFenced. If this process was
// paused, the other gateway may have given it up and reset the connection while the data waited in the kernel.
func (r *Relay) isFencedOff() bool {
	const backlogTime = 10 * time.Second // how long it may take to process what has arrived during the pause
	if !r.cfg.Pauses.Since(time.Now().Add(-backlogTime)) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.down.isHalfClosed && isBroken(r.cfg.Client.Conn)
}

// end is called once for each direction. The last call ends the relay.
func (r *Relay) end() {
	r.mu.Lock()
	r.running--
	isLast := r.running == 0
	if isLast && r.phase == relaying {
		r.phase = closed
	}
	isAborting := r.phase == aborting
	result := Result{Err: r.err}
	r.mu.Unlock()
	if !isLast {
		return
	}
	r.timer.Stop()
	if isAborting {
		r.cfg.Memory.Add(stackCost)
		result.ClientHadFinished = r.hasClientFinished(result.Err)
		pollUntil(r.isDelivered, lastWords)
		r.cfg.Memory.Add(-stackCost)
		r.finishAbort()
	} else if r.cfg.IsStrict {
		socket.DropUnsent(socket.Raw(socket.Unwrap(r.cfg.Endpoint.Conn)))
	}
	result.In = r.up.bytes.Load()
	result.Out = r.down.bytes.Load()
	result.Lasted = time.Since(r.begun)
	r.cfg.Done(result)
}

// hasClientFinished reports whether err is a reset that came after the client had finished sending.
func (r *Relay) hasClientFinished(err error) bool {
	switch {
	case errors.Is(err, ErrClientFailed):
		return r.up.hasFinished
	case !errors.Is(err, ErrEndpointFailed):
		return false
	case r.up.hasFinished:
		return true
	}
	return r.up.bytes.Load() > 0 && pollUntil(func() bool { return hasHungUp(r.cfg.Client.Conn) }, goodbyeWait)
}

// isDelivered reports whether a reset would lose no data that can still be delivered.
func (r *Relay) isDelivered() bool {
	return !hasUnacked(r.cfg.Client.Conn) && !hasUnacked(r.cfg.Endpoint.Conn)
}

// pollUntil waits for a condition, and reports whether it became true within limit.
func pollUntil(isTrue func() bool, limit time.Duration) bool {
	deadline := time.Now().Add(limit)
	for wait := firstPoll; !isTrue(); wait = min(2*wait, longestPoll) {
		left := time.Until(deadline)
		if left <= 0 {
			return false
		}
		time.Sleep(min(wait, left))
	}
	return true
}
