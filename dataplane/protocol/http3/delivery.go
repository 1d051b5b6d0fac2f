package http3

import "time"

// QUIC says neither what a client has acknowledged nor what it has read. The node can see only whether packets arrive,
// so it estimates the rest.
const (
	// settleTime is added to four round trips, so that a lost packet can be sent again and be processed.
	settleTime  = 100 * time.Millisecond
	readAtOnce  = 64 << 10 // bytes of a response that a client is assumed to read as they arrive
	minReadRate = 16 << 10 // bytes per second at which it is assumed to read the rest

	maxChatter = 512 // bytes of pings and acknowledgements that a connection sends while it has no data to send

	pingTimeout = 2 * time.Second // the longest wait for the answer that precedes the reset of a response
	pingPoll    = 10 * time.Millisecond
	probeEvery  = 100 * time.Millisecond // an answer to a probe is valid for this long
)

// delivery is what is known about the complete responses of a connection.
type delivery struct {
	readBy      time.Time // when a slow client will have read them
	steadyUntil time.Time // when the client stops being steady; see budget.Intake
	size        int64     // the size of the last response; zero if there was none
	received    uint64    // the number of packets from the client before the last response ended

	check      arrivalCheck
	hasArrived bool // the client has received them, but may not have read them
}

// arrivalCheck is a ping that finds out whether the client has received everything. QUIC sends data again until it is
// acknowledged, so none is missing if the client answers and the connection then stays quiet.
type arrivalCheck struct {
	isAcknowledged func() bool // nil before the first ping
	sent           uint64      // bytes that the connection had sent before the ping
	answeredAt     time.Time   // zero until the client answers
}

// responseEnds records that the end of a response with the given size is about to be sent.
func (c *Conn) responseEnds(size int64, steadyUntil time.Time) {
	now := time.Now()
	stats := c.quic.ConnectionStats()
	readingSeconds := float64(max(0, size-readAtOnce)) / minReadRate
	reading := time.Duration(min(closeAfter.Seconds(), readingSeconds) * float64(time.Second))
	c.mu.Lock()
	defer c.mu.Unlock()
	left := max(c.delivery.readBy.Sub(now), settleTime+4*stats.SmoothedRTT) + reading
	if steadyUntil.Before(c.delivery.steadyUntil) {
		steadyUntil = c.delivery.steadyUntil
	}
	c.delivery = delivery{
		readBy:      now.Add(min(left, closeAfter)),
		steadyUntil: steadyUntil,
		size:        size,
		received:    stats.PacketsReceived,
	}
}

// checkArrivalLocked takes the next step of the arrivalCheck.
func (c *Conn) checkArrivalLocked(now time.Time) {
	d := &c.delivery
	if d.hasArrived || len(c.streams) > 0 || !now.Before(d.readBy) {
		return
	}
	stats := c.quic.ConnectionStats()
	switch check := &d.check; {
	case check.isAcknowledged == nil, stats.BytesSent-check.sent > maxChatter:
		*check = arrivalCheck{isAcknowledged: c.pingLocked(), sent: stats.BytesSent}
	case !check.answeredAt.IsZero():
		d.hasArrived = now.Sub(check.answeredAt) >= settleTime+4*stats.SmoothedRTT
	case check.isAcknowledged():
		check.answeredAt = now
	}
}

// isDeliveringLocked reports whether the client may still be receiving a complete response.
func (c *Conn) isDeliveringLocked(now time.Time) bool {
	if c.delivery.hasArrived {
		return false
	}
	return now.Before(c.delivery.readBy) || (c.unacknowledgedLocked() > 0 && !c.isIdleLocked(now, closeAfter))
}

// mayBeReadingLocked reports whether closing the connection could discard a response that the client has received.
func (c *Conn) mayBeReadingLocked(now time.Time) bool {
	return now.Before(c.delivery.readBy) || !c.isIdleLocked(now, closeQuiet)
}

// Unacknowledged returns 0 if the client has sent a packet since the last complete response. Otherwise it returns the
// size of that response, because it is unknown how much of it has arrived.
func (c *Conn) Unacknowledged() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.unacknowledgedLocked()
}

func (c *Conn) unacknowledgedLocked() int {
	if c.quic.ConnectionStats().PacketsReceived != c.delivery.received {
		return 0
	}
	return int(c.delivery.size)
}

// AnsweredAt returns when the client last completed the handshake or answered a Probe.
func (c *Conn) AnsweredAt() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.answeredAt
}

// Probe asks the client for a sign of life, unless it has just given one. The result reports whether it has arrived.
func (c *Conn) Probe() (hasAnswered func() bool) {
	if time.Since(c.AnsweredAt()) < probeEvery {
		return func() bool { return true }
	}
	isAcknowledged := c.ping()
	return func() bool {
		if !isAcknowledged() {
			return false
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.answeredAt = time.Now()
		return true
	}
}

// ping sends a frame that the client ignores, but must acknowledge. The result reports whether a packet has arrived since.
func (c *Conn) ping() (isAcknowledged func() bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pingLocked()
}

func (c *Conn) pingLocked() (isAcknowledged func() bool) {
	before := c.quic.ConnectionStats().PacketsReceived
	_ = c.control.TryWriteAll(appendFrame(nil, frameReserved)) // a client that accepts no data counts as silent
	return func() bool { return c.quic.ConnectionStats().PacketsReceived != before }
}

// awaitArrival gives the client time to read what was written, because a reset discards it. Chromium takes a reset
// without a response head for a fault of QUIC, and repeats even a POST over TCP.
func (s *Stream) awaitArrival() {
	isAcknowledged := s.conn.ping()
	for by := time.Now().Add(pingTimeout); !isAcknowledged() && !s.IsCancelled() && time.Now().Before(by); {
		time.Sleep(pingPoll)
	}
	select {
	case <-time.After(settleTime + 4*s.conn.quic.ConnectionStats().SmoothedRTT):
	case <-s.quic.Context().Done():
	}
}
