package http2

import "time"

// A stream moves at most one receive window in each round trip. Every window starts at defaultWindow, and anything
// beyond that is optional memory. It is granted by WINDOW_UPDATE, because SETTINGS would bypass the memory budget.
const (
	maxStreamWindow = 1 << 20  // the largest window of a stream, except on a link
	maxExtraWindow  = 16 << 20 // the sum by which the windows of a group of streams may grow: see Stream.SetGroup

	// refillShare is the part of a window, as a divisor, that is read before it is refilled. The peer can't use that part.
	refillShare = 8

	firstLinkWindow = 1 << 20 // the window of a new stream on a link, if memory allows
	maxLinkWindow   = 8 << 20
	headStart       = firstLinkWindow - defaultWindow

	// slowRead is longer than any round trip. If a part of a window takes longer to read, the window is large enough.
	slowRead = time.Second
)

// receiveWindow is the flow control of the body that a stream receives. Conn.mu guards it.
type receiveWindow struct {
	group        string // see SetGroup
	windowSize   int
	windowLeft   int  // what is left of the window, as the peer knows it
	windowOwed   int  // read bytes that were not returned to the window yet
	hasHeadStart bool // windowSize includes headStart

	readBytes int       // bytes read since the window last had a chance to grow
	readSince time.Time // when the first of them was read; set only on a link
}

// grantHeadStart enlarges the window of a new stream on a link, so that most bodies need no further round trip.
// conn.mu is held.
func (s *Stream) grantHeadStart() {
	cfg := s.conn.cfg
	if !cfg.LargeWindows || !cfg.Memory.TakeSpeculative(headStart) {
		return
	}
	s.hasHeadStart = true
	s.charged += headStart
	s.windowSize += headStart
	s.grantWindow(headStart)
}

// mayExceedWindow reports whether the rest of a request's body can be larger than the window. conn.mu is held.
func (s *Stream) mayExceedWindow() bool {
	return !s.peerDone && (s.length < 0 || s.length > int64(s.windowSize))
}

// returnWindow returns n read bytes to the receive window. The window grows if the stream is read
// as fast as data arrives. conn.mu is held.
func (s *Stream) returnWindow(n int) {
	if s.peerDone || s.err != nil {
		return
	}
	s.windowOwed += n
	grown := s.growAfterRead(n)
	if grown == 0 && s.windowOwed < max(s.windowSize/refillShare, maxFrame) {
		return
	}
	s.grantWindow(s.windowOwed + grown)
	s.windowOwed = 0
	s.conn.out.flush()
}

// growAfterRead doubles the window when half of it has been read and the reader has caught up. On a link, a quarter is
// enough, so that the window can double twice in one round trip. It returns the increase. conn.mu is held.
func (s *Stream) growAfterRead(n int) (more int) {
	isLink := s.conn.cfg.LargeWindows
	enough := s.windowSize / 2
	if isLink {
		enough = s.windowSize / 4
	}
	if isLink && s.readBytes == 0 {
		s.readSince = time.Now()
	}
	s.readBytes = min(s.readBytes+n, enough)
	if s.readBytes < enough || s.body.size > 0 {
		return 0
	}
	s.readBytes = 0
	if isLink && time.Since(s.readSince) < slowRead {
		return s.doubleWindow(maxLinkWindow)
	}
	return s.doubleWindow(maxStreamWindow)
}

// doubleWindow doubles the size of the receive window, up to limit, if the bounds allow it. It returns the
// increase. conn.mu is held.
func (s *Stream) doubleWindow(limit int) (more int) {
	mayGrow := 2*s.windowSize <= limit && s.conn.extraWindow[s.group]+s.windowSize <= s.groupLimit()
	if mayGrow && s.conn.cfg.Memory.TakeOptional(int64(s.windowSize)) {
		s.charged += s.windowSize
		more = s.windowSize
		s.conn.addGrowth(s.group, more)
		s.windowSize += more
	}
	return more
}

// groupLimit returns the sum up to which this stream may grow the windows of its group. On a link, a few large windows
// can use up maxExtraWindow, and keep it while they are stalled or idle. Small windows therefore have as much again.
func (s *Stream) groupLimit() int {
	if s.conn.cfg.LargeWindows && 2*s.windowSize <= maxStreamWindow {
		return 2 * maxExtraWindow
	}
	return maxExtraWindow
}

// growth returns the stream's share of maxExtraWindow. The head start is left out, because idle streams keep it and
// would leave no room for busy streams.
func (s *Stream) growth() int {
	if s.hasHeadStart {
		return s.windowSize - firstLinkWindow
	}
	return s.windowSize - defaultWindow
}

// SetGroup makes the stream share the bound on the growth of windows only with the streams of the same group. On a
// connection that several upstreams use, the long streams of one upstream then cannot keep the other windows small.
func (s *Stream) SetGroup(group string) {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.streams[s.id] != s {
		return
	}
	c.addGrowth(s.group, -s.growth())
	c.addGrowth(group, s.growth())
	s.group = group
}

// addGrowth changes the sum by which the windows of a group have grown. c.mu is held.
func (c *Conn) addGrowth(group string, more int) {
	if more == 0 {
		return
	}
	if c.extraWindow == nil {
		c.extraWindow = map[string]int{}
	}
	c.extraWindow[group] += more
	if c.extraWindow[group] == 0 {
		delete(c.extraWindow, group)
	}
}

// grantWindow queues the frame that allows the peer to send more bytes. conn.mu is held.
func (s *Stream) grantWindow(more int) {
	if more == 0 {
		return
	}
	s.windowLeft += more
	s.conn.out.buf = appendWindowUpdate(s.conn.out.buf, s.id, uint32(more)) // more is at most maxLinkWindow
}
