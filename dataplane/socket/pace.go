package socket

import (
	"sync/atomic"
	"time"
)

// Left alone, the kernel accepts megabytes for a peer that reads slowly, in bursts. A proxy then reads its source in
// the same bursts, and Linux grows the source's receive buffer up to the maximum of tcp_rmem. A connection that
// sends much therefore keeps little unsent data in the kernel, and lends no large buffers, until its peer has
// proved to be fast. A fast peer has a limit too, because it may slow down at any moment, as a video player does.

// peerSpeed is what is known about how fast the peer reads.
type peerSpeed int32

const (
	untried  peerSpeed = iota
	crawling           // slower than crawlRate, or restricted; see Restrict
	slow
	fast
	boosted // fast, and without a limit; see SetBoost
)

const (
	minPacedWrite = 4 << 10   // bytes; shorter writes are not timed
	untriedBytes  = 1 << 20   // the kernel may take a shorter response whole, which frees the endpoint's connection
	untriedRoom   = 64 << 10  // the most that BulkRoom returns for an untried peer
	crawlUnsent   = 32 << 10  // replaces slowUnsent for a crawling peer
	slowUnsent    = 128 << 10 // bytes that may wait in the kernel for a slow peer; data in flight does not count
	fastUnsent    = 512 << 10 // replaces slowUnsent for a fast peer
	boostedRoom   = 1 << 20   // what BulkRoom returns for a boosted peer

	// A slow peer becomes fast at 10 MiB/s, and a fast peer becomes slow at 4 MiB/s.
	fastBytes  = 1 << 20
	fastWithin = 100 * time.Millisecond
	slowBytes  = 2 << 20
	slowWithin = 500 * time.Millisecond

	crawlRate = 1 << 20     // bytes per second
	maxTook   = time.Minute // a longer write counts as this long
)

// pace is what a connection has written since its peer's speed was last judged. The fields are accessed atomically.
// Their types are plain, because a Conn is copied before its first use.
type pace struct {
	took  int32 // in µs
	bytes int32
	speed int32 // a peerSpeed
}

// RecordWrite tells c that n bytes were written to its socket by other means than its methods, and how long that took.
func (c *Conn) RecordWrite(n int, took time.Duration) {
	if n < minPacedWrite {
		return
	}
	p := &c.pace
	speed := peerSpeed(atomic.LoadInt32(&p.speed))
	bytes := atomic.AddInt32(&p.bytes, int32(min(n, slowBytes)))
	micros := atomic.AddInt32(&p.took, int32(min(took, maxTook).Microseconds()))
	next, judged := speed.after(int(bytes), time.Duration(micros)*time.Microsecond)
	if !judged {
		return
	}
	atomic.StoreInt32(&p.bytes, 0)
	atomic.StoreInt32(&p.took, 0)
	c.changeSpeed(speed, next)
}

// IsFast reports whether the peer has proved to be fast.
func (c *Conn) IsFast() bool { return peerSpeed(atomic.LoadInt32(&c.pace.speed)) >= fast }

// SetBoost lifts or restores the limit of unsent data for a fast peer. A boost also ends when the peer becomes slow.
// A boosted peer can hold several MiB and a large buffer, so the caller must boost only a few.
func (c *Conn) SetBoost(on bool) {
	if on {
		c.changeSpeed(fast, boosted)
	} else {
		c.changeSpeed(boosted, fast)
	}
}

// ExpectDownload says that the response is too long for the kernel to take it whole, so an untried peer counts as slow.
func (c *Conn) ExpectDownload() { c.changeSpeed(untried, slow) }

// Restrict gives the peer the lowest limit of unsent data, until its speed is judged again.
func (c *Conn) Restrict() { c.changeSpeed(peerSpeed(atomic.LoadInt32(&c.pace.speed)), crawling) }

// changeSpeed applies the limit for the speed to, if the current speed is from.
func (c *Conn) changeSpeed(from, to peerSpeed) {
	if from == to || !atomic.CompareAndSwapInt32(&c.pace.speed, int32(from), int32(to)) {
		return
	}
	switch to {
	case crawling:
		LimitUnsent(c.raw, crawlUnsent)
	case slow:
		LimitUnsent(c.raw, slowUnsent)
	case boosted:
		LimitUnsent(c.raw, 0) // the system's default
	default:
		LimitUnsent(c.raw, fastUnsent)
	}
}

// BulkRoom is like SendRoom, but returns little or nothing unless the peer has proved to be fast.
func (c *Conn) BulkRoom() int {
	switch peerSpeed(atomic.LoadInt32(&c.pace.speed)) {
	case boosted:
		return boostedRoom // without asking the kernel, which would be a third of all system calls
	case fast:
		return max(0, min(fastUnsent-unsent(c.raw), SendRoom(c.raw)))
	case untried:
		return min(untriedRoom, SendRoom(c.raw))
	default:
		return 0
	}
}

// after returns the speed of a peer that has accepted bytes in writes that took that long. It reports false if these
// are too few to tell.
func (s peerSpeed) after(bytes int, took time.Duration) (next peerSpeed, judged bool) {
	switch {
	case s == untried:
		return slow, bytes >= untriedBytes
	case s < fast && took >= fastWithin, s >= fast && took >= slowWithin:
		if float64(bytes) < crawlRate*took.Seconds() {
			return crawling, true
		}
		return slow, true
	case s < fast:
		return fast, bytes >= fastBytes
	default:
		return s, bytes >= slowBytes
	}
}
