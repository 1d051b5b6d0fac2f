package http2

import (
	"errors"
	"net"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// Client returns the client side of a connection to an endpoint. Run has to be called.
func Client(conn net.Conn, cfg *Config) *Conn {
	c := newConn(conn, cfg, false, nil)
	b := append([]byte(nil), clientPreface...)
	b = appendSettings(b, setting{settingEnablePush, 0}, setting{settingHeadLimit, uint32(cfg.HeadLimit)})
	c.out.buf = appendWindowUpdate(b, 0, connWindow-defaultWindow)
	c.mu.Lock()
	c.out.flushSoon()
	c.mu.Unlock()
	return c
}

// Ready is closed when the endpoint's settings have arrived, or the connection has ended.
func (c *Conn) Ready() <-chan struct{} { return c.ready }

// Extended reports whether the endpoint accepts extended CONNECTs (RFC 8441).
func (c *Conn) Extended() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.extended
}

// GotGoAway reports whether the endpoint has sent GOAWAY.
func (c *Conn) GotGoAway() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.gotGoAway
}

// Reserve reserves a stream, for Request or Unreserve. It returns false if there is none, or if the
// endpoint has not read the data of other streams for a while.
func (c *Conn) Reserve() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil || c.draining || len(c.streams)+c.reserved >= c.peerStreams {
		return false
	}
	if !c.windowEmptyAt.IsZero() && time.Since(c.windowEmptyAt) > stalledAfter {
		return false
	}
	c.reserved++
	return true
}

// Unreserve releases a reserved stream.
func (c *Conn) Unreserve() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reserved--
	c.closeIfDrained()
}

// Request opens the reserved stream with a header block that AppendRequest and AppendField have
// made. end means that there is no request body, bodyless that there is no response body, whatever
// its Content-Length. If the connection has ended or accepts no more streams, the error is
// ErrNotBegun.
func (c *Conn) Request(block []byte, end, bodyless bool, limits Limits) (*Stream, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reserved--
	isFull := len(c.streams) >= c.peerStreams || c.lastStream >= maxWindow-2
	if c.err != nil || c.draining || isFull {
		c.closeIfDrained()
		return nil, c.leftOut()
	}
	if c.lastStream == 0 {
		c.lastStream = 1
	} else {
		c.lastStream += 2
	}
	s := c.newStream(c.lastStream)
	s.noBody = bodyless
	s.limits = limits
	c.streams[s.id] = s
	s.headSent = true
	s.headOffset = c.out.queueHeaders(s.id, block, end)
	s.sendDone = end
	if !bodyless {
		s.grantHeadStart()
	}
	c.out.flush()
	return s, nil
}

// handleResponseHead stores the head of a response. c.mu is held.
func (c *Conn) handleResponseHead(s *Stream, f frame, h *Head) error {
	switch {
	case h.TooLarge:
		s.fail(&ResetError{Code: EnhanceYourCalm, isHeadTooLarge: true})
		return streamError{EnhanceYourCalm, "head_too_large"}
	case c.decoder.malformed != "" || c.decoder.pseudoFields != seenStatus || h.Status < 100:
		return streamError{ProtocolError, "pseudo-header"}
	case h.Status == 102 && !f.has(flagEndStream) && len(s.responseHeads) >= maxInterimHeads/2:
		return nil // the unread responses report the same progress
	case h.Status < 200 &&
		(f.has(flagEndStream) || h.Status == 101 || len(s.responseHeads) >= maxInterimHeads):
		return streamError{ProtocolError, "interim"}
	}
	own := *h
	own.Fields = append(make([]message.Field, 0, len(h.Fields)), h.Fields...)
	s.responseHeads = append(s.responseHeads, own)
	wake(&s.reader)
	if h.Status < 200 {
		return nil
	}
	s.hasResponse = true
	s.length = bodyLength(h.Fields)
	s.noBody = s.noBody || !message.HasBody(h.Status)
	if f.has(flagEndStream) {
		return s.peerEnds()
	}
	return nil
}

// ErrLeaving matches the errors of streams whose endpoint had announced the end of the connection
// with GOAWAY.
var ErrLeaving = errors.New("the endpoint takes no more requests on this connection")

const stalledAfter = 50 * time.Millisecond // a window that stays empty this long means that the endpoint does not read

const maxInterimHeads = 64 // interim responses that were not read yet

// Answer returns the next response head: those of interim responses (1xx), then the final one.
func (s *Stream) Answer() (*Head, error) {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(s.responseHeads) == 0 {
		if s.err != nil {
			return nil, s.err
		}
		if err := s.waitFor(&s.reader, s.limits.Read, s.limits.ReadBy); err != nil {
			return nil, err
		}
	}
	h := &s.responseHeads[0]
	s.responseHeads = s.responseHeads[1:]
	return h, nil
}

// handleGoAway handles a GOAWAY frame: streams above last were not processed.
func (c *Conn) handleGoAway(last uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.server {
		return // the client will close the connection
	}
	c.draining = true
	c.gotGoAway = true
	c.acceptedSome = min(last, c.lastStream) > 0
	for id, s := range c.streams {
		if id > last {
			s.fail(c.leftOut())
			c.removeStream(s)
		}
	}
	c.closeIfDrained()
}

// leftOut returns the error of a stream that came too late for this connection. c.mu is held.
func (c *Conn) leftOut() error {
	return &LostError{AcceptedOthers: c.acceptedSome, err: ErrLeaving, notBegun: true, announced: true}
}

// closeIfDrained closes a draining connection that has no streams. c.mu is held.
func (c *Conn) closeIfDrained() {
	if c.draining && c.err == nil && len(c.streams)+c.reserved == 0 {
		c.closeSoon()
	}
}
