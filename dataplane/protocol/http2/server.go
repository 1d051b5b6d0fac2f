package http2

import (
	"io"
	"net"
	"time"

	"github.com/meshgw/meshgw/dataplane/socket"
)

// Server returns the server side of a connection, whose requests are served by to. already is what
// was read from it. Run has to be called. If to is an io.Closer, it owns the connection: Run calls its
// Close if the connection has failed. Otherwise Run leaves the connection open, with all output
// written, so that the owner can wait until the client has everything.
func Server(conn net.Conn, cfg *Config, to Handler, already []byte) *Conn {
	c := newConn(conn, cfg, true, already)
	c.handler = to
	c.owner, _ = to.(io.Closer)
	return c
}

// handleRequest handles the head of a request. c.mu is held.
func (c *Conn) handleRequest(f frame, h *Head) error {
	switch {
	case f.stream%2 == 0:
		return connError{ProtocolError, "stream_id"}
	case c.err != nil: // a write has failed, and ended all streams
		return c.err
	case f.stream <= c.lastStream:
		return c.handleOldStream(f.stream)
	case c.draining:
		return nil // the client knows from GOAWAY that it is not processed
	}
	c.skipsIDs = c.skipsIDs || f.stream > c.lastStream+2
	c.lastStream = f.stream
	c.wasUsed = true
	c.delivered = false
	if why := c.decoder.checkRequest(); why != "" {
		return streamError{ProtocolError, why}
	}
	// Reset streams count until their handler returns. A client may cancel as many as it may open.
	if len(c.streams) >= c.cfg.Streams || c.handlers+len(c.starting) >= 2*c.cfg.Streams {
		return streamError{RefusedStream, "too_many_streams"}
	}
	if len(c.out.buf) > maxUnread { // refusals must not pile up
		return errUnread
	}
	if c.cfg.Memory.IsExhausted() { // even a 503 would hold memory until the client accepts it
		c.out.buf = appendReset(c.out.buf, f.stream, RefusedStream)
		return nil
	}
	s := c.newStream(f.stream)
	fields := append(s.Head.Fields, h.Fields...) // the memory of an earlier stream
	s.Head = *h
	s.Head.Fields = fields
	s.length = bodyLength(h.Fields)
	c.streams[f.stream] = s
	if len(c.streams) == c.cfg.Streams {
		c.handler.Full()
	}
	s.peerDone = f.has(flagEndStream)
	s.readWhole = !s.peerDone && c.cfg.ReadsWhole != nil && c.cfg.ReadsWhole(h.Path)
	c.starting = append(c.starting, s)
	return nil
}

// handleOldStream handles the head of a request on a stream that is not new.
func (c *Conn) handleOldStream(stream uint32) error {
	for _, e := range c.recent {
		if e.id == stream && e.peerDone {
			return connError{StreamClosed, "closed_stream"}
		}
		if e.id == stream {
			return nil // trailers that were in transit when the stream ended
		}
	}
	if c.skipsIDs {
		return connError{ProtocolError, "stream_id"}
	}
	return nil
}

// startHandlers starts the handlers of new requests, after all input that arrived with them: so a
// body or a reset is known.
func (c *Conn) startHandlers() {
	if len(c.starting) == 0 {
		return
	}
	c.pace(len(c.starting))
	reset := c.starting[:0]
	now := time.Now()
	c.mu.Lock()
	for _, s := range c.starting {
		s.Opened = now
		if s.err != nil {
			reset = append(reset, s)
			continue
		}
		if s.mayExceedWindow() {
			s.grantHeadStart()
		}
		c.startOrDelay(s)
	}
	c.mu.Unlock()
	for _, s := range reset {
		s.dropBody()
		c.handler.Ended(s, true)
	}
	clear(c.starting)
	c.starting = c.starting[:0]
}

// pace returns when n new streams may begin. A large burst counts against the memory budget meanwhile.
func (c *Conn) pace(n int) {
	if c.cfg.Pace == nil {
		return
	}
	if n > fairShare {
		c.cfg.Memory.Add(int64(n) * delayedCost)
		defer c.cfg.Memory.Add(-int64(n) * delayedCost)
	}
	c.cfg.Pace(n)
}

func (c *Conn) serve(s *Stream) {
	c.handler.Serve(s)
	s.ReleaseStartCost()
	c.mu.Lock()
	reset := s.err != nil && !s.sendDone
	s.close(InternalError)
	c.mu.Unlock()
	c.handler.Ended(s, reset)
}

// Leave ends the connection gracefully: it allows no new streams, and closes when the open ones
// have ended. A client gets two GOAWAY frames, since requests that it sent before the first one
// arrived are still served.
func (c *Conn) Leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil || c.draining || c.goAwaySent {
		return
	}
	if !c.server {
		c.draining = true
		c.closeIfDrained()
		return
	}
	c.delivered = c.areResponsesAcked()
	c.goAwaySent = true
	c.out.buf = appendGoAway(c.out.buf, maxWindow, NoError)
	c.out.buf = appendPing(c.out.buf, false, []byte("leaving!"))
	c.out.flushSoon()
	// The deadline is for a client that does not reply. An error in setting it shows in the next read.
	_ = c.conn.SetReadDeadline(time.Now().Add(closeTimeout))
}

// HasDelivered reports whether the client had acknowledged all responses when Leave was called, and has sent no request
// since. Only control frames can then be unacknowledged.
func (c *Conn) HasDelivered() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.delivered
}

// areResponsesAcked reports whether the client is known to have acknowledged all responses. c.mu is held.
func (c *Conn) areResponsesAcked() bool {
	if c.lastStream == 0 { // there was no request, but the reply to a PING may be unacknowledged
		return true
	}
	if len(c.streams) > 0 || c.out.writing || len(c.out.buf) > 0 {
		return false
	}
	unacked, _ := socket.Unacked(socket.Raw(socket.Unwrap(c.conn)))
	return unacked == 0
}

// sendLastGoAway sends the second GOAWAY, with the last stream that is served. c.mu is held.
func (c *Conn) sendLastGoAway() {
	c.goAwaySent = false
	c.draining = true
	c.out.buf = appendGoAway(c.out.buf, c.lastStream, NoError)
	c.out.flushSoon()
	if len(c.streams) == 0 {
		c.closeSoon()
	}
}
