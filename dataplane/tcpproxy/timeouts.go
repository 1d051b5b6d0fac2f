package tcpproxy

import (
	"syscall"
	"time"

	"github.com/meshgw/meshgw/dataplane/socket"
)

// The defaults of Config.Idle, and of Side.MaxStall for upgraded connections.
const (
	DefaultIdle     = time.Hour
	DefaultMaxStall = time.Minute
)

// checkEvery is the time between the checks of a relay that is busy or half-closed. A relay that is parked is not
// checked before its idle timeout.
const checkEvery = time.Second

// idleGrace is how long a peer that has stalled for the whole idle timeout may still take to accept its data.
const idleGrace = 100 * time.Millisecond

// delivery is how far the peer of a direction has accepted the data, as of the last check.
type delivery struct {
	acked        uint64 // by the kernel's count
	written      int64
	stalledSince time.Time // zero if no data was waiting
}

// noteActivity restarts the idle timeout.
func (r *Relay) noteActivity() { r.activeAt.Store(int64(time.Since(r.begun))) }

// noteResumed records that d is no longer parked, so that the relay is checked regularly again.
func (r *Relay) noteResumed(d *direction) {
	r.mu.Lock()
	defer r.mu.Unlock()
	d.isParked = false
	if !r.isBusy {
		r.isBusy = true
		r.timer.Reset(min(checkEvery, r.idleLeft()))
	}
}

func (r *Relay) idleLeft() time.Duration {
	return r.cfg.Idle - r.cfg.Pauses.Running(r.begun.Add(time.Duration(r.activeAt.Load())))
}

// check ends the relay if it is idle or a peer is stalled or gone, and otherwise sets the timer again.
func (r *Relay) check() {
	if end := r.findEnd(); end != nil {
		end()
	}
}

// findEnd returns the function that ends the relay, or nil if the relay continues.
func (r *Relay) findEnd() func() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.phase != relaying {
		return nil
	}
	r.isBusy = false
	hasUndelivered := false
	for _, d := range [...]*direction{&r.up, &r.down} {
		d.src.applyKeepAlive()
		// The reset of a peer goes unnoticed while nothing reads from it: after its half-close, or during a blocked write.
		mayMissReset := !d.isParked && !d.opposite.isHalfClosed && !isUnix(d.src.Conn)
		if mayMissReset && isBroken(d.src.Conn) {
			return func() { r.noteReset(d, syscall.ECONNRESET) }
		}
		isWaiting := d.checkDelivery()
		if isWaiting && d.dst.MaxStall > 0 && r.cfg.Pauses.Running(d.delivery.stalledSince) >= d.dst.MaxStall {
			return func() {
				r.Abort(ErrStalled, lastWords)
				abortConn(d.dst.Conn, false)
			}
		}
		hasUndelivered = hasUndelivered || isWaiting
		r.isBusy = r.isBusy || isWaiting || !d.isParked
	}
	next := r.idleLeft()
	if next <= 0 && hasUndelivered { // a regular end would make the stalled transfer look complete
		return func() { r.Abort(ErrIdle, idleGrace) }
	}
	if next <= 0 {
		return func() { r.Close(ErrIdle) }
	}
	if r.isBusy {
		next = min(next, checkEvery)
	}
	r.timer.Reset(next)
	return nil
}

// checkDelivery updates d.delivery, and reports whether data waits for the peer. A write to a slow but steady reader
// can block for longer than the idle timeout, so the peer's progress counts as activity. The caller holds the relay's lock.
func (d *direction) checkDelivery() (isWaiting bool) {
	acked, isWaiting := socket.SentBytes(rawOf(d.dst.Conn))
	if d.writing.TryLock() {
		d.writing.Unlock()
	} else {
		isWaiting = true
	}
	before := d.delivery
	d.delivery = delivery{acked: acked, written: d.bytes.Load()}
	if !isWaiting {
		return false
	}
	hasMoved := acked != before.acked || (acked == 0 && d.delivery.written != before.written)
	d.delivery.stalledSince = before.stalledSince
	if hasMoved || before.stalledSince.IsZero() {
		d.delivery.stalledSince = time.Now()
	}
	if hasMoved || d.dst.MaxStall > 0 {
		d.relay.noteActivity()
	}
	return true
}
