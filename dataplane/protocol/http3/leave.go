package http3

import (
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/quicvarint"
)

// A connection ends in three steps (RFC 9114, section 5.2). The first GOAWAY asks the client to use another connection,
// but rejects nothing. The second follows when the requests that were on their way have arrived. Most clients then close
// the connection themselves. The node waits for that, because a close discards what the client has not read yet.
const (
	lastStreamID = quic.StreamID(quicvarint.Max - 3)

	goAwayGrace = time.Second // between the two GOAWAY frames
	// leaveGrace replaces goAwayGrace for Leave, during which new clients of a stopping node may be waiting.
	leaveGrace = 250 * time.Millisecond
	closeAfter = 30 * time.Second // from the end of the last request until the node closes the connection
	closeQuiet = 2 * time.Second  // replaces closeAfter for Leave, if the client seems to have read everything
)

// Progress is how far a connection has come towards its end.
type Progress int

// The results of Leave, in the order in which a connection passes them.
const (
	Serving    Progress = iota // requests are in progress or may still arrive, or a response has only just been sent
	Delivering                 // the client may not have received all responses yet
	Delivered                  // the client has everything, but may still be reading it
	Closed
)

// GoAway asks the client to send further requests on another connection. The requests in progress continue.
func (c *Conn) GoAway() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.goAwayLocked(time.Now())
}

// Expire takes the next step towards the end of a connection that has been idle for the timeout, or has got GOAWAY.
func (c *Conn) Expire(now time.Time, timeout time.Duration) {
	c.mu.Lock()
	if c.isIdleLocked(now, timeout) {
		c.goAwayLocked(now)
	}
	isOver := c.rejectAfterLocked(now, goAwayGrace) && c.isIdleLocked(now, closeAfter)
	c.mu.Unlock()
	if isOver {
		c.close(noError)
	}
}

// Leave takes the next step towards the end of the connection. Call it repeatedly.
func (c *Conn) Leave(now time.Time) Progress {
	progress := c.leave(now)
	if progress == Closed {
		c.close(noError)
	}
	return progress
}

func (c *Conn) leave(now time.Time) Progress {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.goAwayLocked(now)
	c.checkArrivalLocked(now)
	isDelivering := c.isDeliveringLocked(now)
	switch {
	case len(c.streams) == 0 && c.quic.Context().Err() != nil:
		return Closed
	case !c.rejectAfterLocked(now, leaveGrace), len(c.streams) > 0, isDelivering && !c.isIdleLocked(now, leaveGrace):
		return Serving
	case isDelivering:
		return Delivering
	case c.mayBeReadingLocked(now):
		return Delivered
	}
	return Closed
}

// Abandon is called before Listener.Close. It closes the connection, unless its client may still be reading a complete
// response. That client is not told, because it would discard what it has received.
func (c *Conn) Abandon() {
	now := time.Now()
	c.mu.Lock()
	hasOnlyResponded := len(c.streams) == 0 && c.delivery.size > 0
	mayBeReading := hasOnlyResponded && (c.isDeliveringLocked(now) || c.mayBeReadingLocked(now))
	c.mu.Unlock()
	if !mayBeReading {
		c.close(noError)
	}
}

func (c *Conn) goAwayLocked(now time.Time) {
	if c.leftAt.IsZero() {
		c.leftAt = now
		c.sendGoAway(lastStreamID)
	}
}

// rejectAfterLocked sends the second GOAWAY if it is due. It reports whether an earlier call has sent it.
func (c *Conn) rejectAfterLocked(now time.Time, grace time.Duration) bool {
	if c.isRejecting {
		return true
	}
	if !c.leftAt.IsZero() && now.Sub(c.leftAt) >= grace {
		c.isRejecting = true
		c.sendGoAway(c.nextStream)
	}
	return false
}

// isIdleLocked reports whether no request has been in progress for the given time.
func (c *Conn) isIdleLocked(now time.Time, atLeast time.Duration) bool {
	return len(c.streams) == 0 && now.Sub(c.idleSince) >= atLeast
}
