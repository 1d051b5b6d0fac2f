package tcpproxy

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/internal/sched"
)

const (
	// parkAfter is how often a direction checks whether it has been silent, and then gives up its goroutine.
	parkAfter = 500 * time.Millisecond

	// parkSoon is parkAfter for a new connection and while memory is tight. Thousands of connections may be opened,
	// or get a message, within a second.
	parkSoon = 20 * time.Millisecond

	stackCost  = 8 << 10
	activeCost = stackCost + smallSize // the cost of a direction that copies

	silentSize = 512                    // the buffer of a silent direction that cannot be parked
	silentCost = stackCost + silentSize // the cost of such a direction
)

// direction copies from src to dst.
type direction struct {
	relay       *Relay
	src, dst    *Side
	opposite    *direction
	srcErr      error // the relay's error if src fails
	bytes       atomic.Int64
	stopped     atomic.Bool
	hasFinished bool // src has ended its input in the regular way

	writing  sync.Mutex // guards writeErr, and is held during each write to dst
	writeErr error      // the error of the first write that has failed

	// These fields are guarded by the relay's lock.
	ticket       socket.Ticket
	isParked     bool
	isHalfClosed bool // the end of the input is being forwarded to dst, or has been
	delivery     delivery
}

func (d *direction) start() {
	sched.GrowStack()
	received := d.src.Received
	d.src.Received = nil
	d.run(received, parkSoon)
}

func (d *direction) resume() {
	d.relay.noteResumed(d)
	d.run(nil, d.silence())
}

// run writes first, and then copies until the direction ends or is parked. It parks the direction if no input arrives
// during wait.
func (d *direction) run(first []byte, wait time.Duration) {
	isOpen := d.copyUntilSilent(first, wait)
	for isOpen && (d.relay.cfg.Poller == nil || rawOf(d.src.Conn) == nil) {
		isOpen = d.awaitInput() && d.copyUntilSilent(nil, d.silence())
	}
	if !isOpen || !d.park() {
		d.relay.end()
	}
}

// awaitInput takes the place of parking where there is no poller or no socket. It forwards the first piece of input,
// and returns false if the direction has ended.
func (d *direction) awaitInput() bool {
	d.relay.cfg.Memory.Add(silentCost)
	defer d.relay.cfg.Memory.Add(-silentCost)
	_ = d.src.Conn.SetReadDeadline(time.Time{}) // an error shows in Read
	if d.stopped.Load() {
		return false
	}
	buf := make([]byte, silentSize)
	n, err := d.src.Conn.Read(buf)
	return d.forward(buf[:n], err)
}

// silence returns how long the direction must be silent before it is parked.
func (d *direction) silence() time.Duration {
	if d.relay.cfg.Memory.IsTight() {
		return parkSoon
	}
	return parkAfter
}

// copyUntilSilent writes first and then copies. It returns true if no input has arrived during wait, and false if the
// direction has ended.
func (d *direction) copyUntilSilent(first []byte, wait time.Duration) bool {
	d.relay.cfg.Memory.Add(activeCost)
	defer d.relay.cfg.Memory.Add(-activeCost)
	if len(first) > 0 && !d.write(first) {
		return false
	}
	src := d.source()
	buf := newBuffer(d.relay.cfg.Memory, &d.src.OwesRecord)
	defer buf.release()
	for {
		// One deadline serves many reads, because moving it for each read would cost more than the copying.
		_ = d.src.Conn.SetReadDeadline(time.Now().Add(wait)) // an error shows in Read
		if d.stopped.Load() {
			return false
		}
		before := d.bytes.Load()
		if !d.copyUntilDeadline(src, &buf) {
			return false
		}
		buf.shrink()
		if d.bytes.Load() == before {
			return true
		}
		wait = d.silence()
	}
}

// copyUntilDeadline returns true when the read deadline has passed, and false if the direction has ended.
func (d *direction) copyUntilDeadline(src io.Reader, buf *buffer) bool {
	for {
		piece, err := buf.readFrom(src)
		if !d.forward(piece, err) {
			return false
		}
		if err != nil {
			return true
		}
	}
}

// forward passes on the result of a read. It returns false if the direction has ended, which a passed deadline does not cause.
func (d *direction) forward(piece []byte, err error) bool {
	if len(piece) > 0 && !d.write(piece) {
		return false
	}
	switch {
	case err == nil, errors.Is(err, os.ErrDeadlineExceeded):
		return true
	case errors.Is(err, io.EOF):
		d.forwardEnd()
	default:
		d.relay.noteReset(d, err)
	}
	return false
}

// forwardEnd half-closes dst at the end of the input, unless that end is really a reset.
func (d *direction) forwardEnd() {
	if err := d.hiddenReset(); err != nil {
		d.relay.noteReset(d, err)
		return
	}
	d.hasFinished = true
	d.relay.mu.Lock()
	d.isHalfClosed = true
	d.relay.mu.Unlock()

	dst := d.dst.Conn
	below := socket.Unwrap(dst)
	if secure, ok := dst.(halfCloser); ok && below != dst {
		d.writing.Lock()
		d.noteWrite(0, secure.CloseWrite()) // sends close_notify
		d.writing.Unlock()
	}
	setResetOnClose(dst, false)
	if half, ok := below.(halfCloser); ok {
		_ = half.CloseWrite() // if dst is broken, the opposite direction finds that out
	} else {
		_ = dst.Close()
	}
}

type halfCloser interface{ CloseWrite() error }

// hiddenReset returns the error of a reset that looks like the end of the input. The kernel reports a reset only once,
// so a read gets EOF if a write has got the error first. That error is EPIPE if the peer had finished before its reset.
func (d *direction) hiddenReset() error {
	if d.opposite.hasWrittenAll() || !isBroken(d.src.Conn) {
		return nil
	}
	d.opposite.writing.Lock() // no write to a broken connection blocks
	defer d.opposite.writing.Unlock()
	if errors.Is(d.opposite.writeErr, syscall.EPIPE) {
		return nil
	}
	return d.opposite.writeErr
}

// hasWrittenAll reports whether no write is in progress, and none has failed.
func (d *direction) hasWrittenAll() bool {
	if !d.writing.TryLock() {
		return false
	}
	defer d.writing.Unlock()
	return d.writeErr == nil
}

// write reports whether dst has accepted p.
func (d *direction) write(p []byte) bool {
	if d.isFenced() && d.relay.isFencedOff() {
		d.relay.Abort(ErrClientFailed, 0)
		return false
	}
	step := len(p)
	if step > recordSize && rawOf(d.dst.Conn) == nil {
		step = recordSize // without a socket, only finished writes show that a slow peer makes progress
	}
	var err error
	d.writing.Lock()
	for len(p) > 0 && err == nil {
		var n int
		n, err = d.dst.Conn.Write(p[:min(step, len(p))])
		d.noteWrite(n, err)
		p = p[n:]
	}
	d.writing.Unlock()
	if err != nil {
		d.relay.noteReset(d.opposite, err)
	}
	return err == nil
}

func (d *direction) isFenced() bool { return d.relay.cfg.IsFenced && d == &d.relay.up }

// noteWrite records the result of a write. The caller holds d.writing.
func (d *direction) noteWrite(n int, err error) {
	if d.writeErr == nil {
		d.writeErr = err
	}
	d.bytes.Add(int64(n))
	d.relay.noteActivity()
}

// park lets the poller wait for input. It returns false if the direction has been stopped, or its socket is closed.
func (d *direction) park() bool {
	r := d.relay
	r.mu.Lock()
	isStopped := d.stopped.Load()
	isParked := !isStopped && r.cfg.Poller.Add(rawOf(d.src.Conn), &d.ticket, d.resume)
	d.isParked = isParked
	r.mu.Unlock()
	if !isStopped && !isParked {
		r.noteReset(d, net.ErrClosed)
	}
	return isParked
}

// stop ends the direction if it reads or is parked, and otherwise after its current write.
func (d *direction) stop() {
	r := d.relay
	r.mu.Lock()
	d.stopped.Store(true)
	wasParked := r.cfg.Poller != nil && r.cfg.Poller.Remove(&d.ticket)
	if r.running > 0 { // afterwards the deadlines belong to Done
		_ = d.src.Conn.SetReadDeadline(time.Unix(1, 0))
	}
	r.mu.Unlock()
	if wasParked {
		go r.end()
	}
}
