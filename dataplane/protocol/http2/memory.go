package http2

import "time"

// What a goroutine that serves streams counts for in the memory budget, in bytes.
const (
	handlerCost = 10 << 10
	startCost   = 8 << 10 // more until its first request counts for itself
)

// advanceTime is how long a stream pays for data that has not arrived. A large body has filled its window by then.
const advanceTime = 5 * time.Second

// ReleaseStartCost gives back the memory that was reserved for the request when its goroutine was started. The
// Handler calls it when it begins to count the request itself. Until then a new goroutine may wait for the
// connection's lock, and the connection would start more goroutines than the budget has room for.
func (s *Stream) ReleaseStartCost() {
	if s.prepaid {
		s.prepaid = false
		s.conn.cfg.Memory.Add(-startCost)
	}
}

// PayInAdvance counts the stream's window as full for the next few seconds. The peer may fill the window at any time,
// so a burst of large bodies would otherwise be admitted at a part of its cost. It may be called once, before Close.
func (s *Stream) PayInAdvance() {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.advance = time.AfterFunc(advanceTime, s.refundAdvance)
	s.settle()
}

func (s *Stream) refundAdvance() {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	if s.advance != nil {
		s.advance = nil
		s.settle()
	}
}

// settle brings the stream's share of the memory budget up to date. That share is the unread data
// beyond the first piece, and all that the window has grown by. conn.mu is held.
func (s *Stream) settle() {
	size := min(s.body.size, defaultWindow)
	if s.advance != nil {
		size = defaultWindow
	}
	unread := size / largePiece * largePiece
	if due := unread + s.windowSize - defaultWindow; due != s.charged {
		s.conn.cfg.Memory.Add(int64(due - s.charged))
		s.charged = due
	}
}

// dropBody frees the unread data of a stream that has ended.
func (s *Stream) dropBody() {
	s.body.drop()
	if s.advance != nil {
		s.advance.Stop()
		s.advance = nil
	}
	if s.hasHeadStart {
		s.hasHeadStart = false
		s.conn.cfg.Memory.EndSpeculative(headStart)
	}
	if s.charged != 0 {
		s.conn.cfg.Memory.Add(-int64(s.charged))
		s.charged = 0
	}
}

// StalledSince returns since when the stream that has waited longest for the peer has done so, or zero
// if no stream waits. A stream without a limit for the wait, such as a silent gRPC call, does not count.
func (c *Conn) StalledSince() (oldest time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.streams {
		if since := s.stalledSince(); !since.IsZero() && (oldest.IsZero() || since.Before(oldest)) {
			oldest = since
		}
	}
	return oldest
}

// ResetStalled resets the streams that have waited for the peer since then or longer. It returns how
// many it has reset, and how many streams are left.
func (c *Conn) ResetStalled(then time.Time) (reset, left int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, s := range c.streams {
		if since := s.stalledSince(); !since.IsZero() && !since.After(then) {
			c.out.buf = appendReset(c.out.buf, id, EnhanceYourCalm)
			s.fail(&ResetError{Code: EnhanceYourCalm})
			c.removeStream(s)
			reset++
		}
	}
	c.out.flushSoon()
	return reset, len(c.streams)
}

// stalledSince returns since when s has waited for a peer that is not steady, or zero. That time may be in the
// future. conn.mu is held.
func (s *Stream) stalledSince() time.Time {
	since := s.readWaits
	if !s.writeWaits.IsZero() && !s.waitsForSocket() {
		since = s.writeWaits
	}
	if since.IsZero() || s.sent == 0 {
		return since
	}
	sentBy := s.writeWaits
	if sentBy.IsZero() {
		sentBy = time.Now()
	}
	return s.Opened.Add(max(since.Sub(s.Opened), s.intake.SteadyUntil(s.sent, sentBy.Sub(s.Opened))))
}
