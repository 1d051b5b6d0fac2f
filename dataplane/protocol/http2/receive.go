package http2

import (
	"encoding/binary"
	"slices"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// handleData stores a piece of a body.
func (c *Conn) handleData(f frame, p []byte) error {
	p, err := unpad(f, p)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.received += int64(f.length)
	if c.received >= connWindow/2 {
		c.out.buf = appendWindowUpdate(c.out.buf, 0, uint32(c.received)) // at most connWindow/2 plus a frame
		c.received = 0
	}
	s := c.streams[f.stream]
	switch {
	case s == nil:
		return c.handleClosedStream(f.stream, true)
	case s.peerDone:
		return streamError{StreamClosed, "closed_stream"}
	case !c.server && !s.hasResponse:
		return streamError{ProtocolError, "body_without_head"}
	}
	s.windowLeft -= f.length
	s.windowOwed += f.length - len(p) // padding is not read
	s.received += int64(len(p))
	switch {
	case s.windowLeft < 0:
		return streamError{FlowControlError, "window"}
	case s.length >= 0 && s.received > s.length && !s.noBody:
		return streamError{ProtocolError, "content_length"}
	}
	if len(p) > 0 {
		s.body.add(p)
		s.settle()
		s.progress++
	}
	if f.has(flagEndStream) {
		return s.peerEnds()
	}
	if s.readWhole && s.windowLeft < s.windowSize/2 {
		s.grantWindow(s.doubleWindow(maxStreamWindow))
	}
	if len(p) > 0 {
		wake(&s.reader)
	}
	return nil
}

// peerEnds records that the peer has ended its side. conn.mu is held.
func (s *Stream) peerEnds() error {
	if s.length >= 0 && s.received != s.length && !s.noBody {
		return streamError{ProtocolError, "content_length"}
	}
	s.peerDone = true
	wake(&s.reader)
	if s.sendDone {
		s.conn.removeStream(s)
	}
	return nil
}

// handleHeaders handles the first frame of a header block.
func (c *Conn) handleHeaders(f frame, p []byte) error {
	p, err := unpad(f, p)
	if err != nil {
		return err
	}
	dependsOnItself := false
	if f.has(flagPriority) {
		if len(p) < 5 {
			return connError{FrameSizeError, "frame_size"}
		}
		dependsOnItself = binary.BigEndian.Uint32(p)&maxWindow == f.stream
		p = p[5:]
	}
	if !f.has(flagEndHeaders) {
		c.splitHead = f
		c.splitCost = max(len(p), minFrameCost)
		c.splitBlock = append(c.splitBlock[:0], p...)
		return nil
	}
	if err = c.handleHead(f, p); err == nil && dependsOnItself {
		err = streamError{ProtocolError, "priority"}
	}
	return err
}

// handleContinuation handles a further frame of a header block. A block far over the limit ends the
// connection, since it would have to be decoded to its end.
func (c *Conn) handleContinuation(f frame, p []byte) error {
	if c.splitHead.stream == 0 {
		return connError{ProtocolError, "continuation"}
	}
	c.splitCost += max(len(p), minFrameCost)
	if c.splitCost > 8*c.cfg.HeadLimit {
		return connError{EnhanceYourCalm, "head_too_large"}
	}
	c.splitBlock = append(c.splitBlock, p...)
	if !f.has(flagEndHeaders) {
		return nil
	}
	first := c.splitHead
	block := c.splitBlock
	c.splitHead = frame{}
	c.splitBlock = block[:0]
	if cap(block) > maxFrame {
		c.splitBlock = nil
	}
	return c.handleHead(first, block)
}

// handleHead handles a complete header block.
func (c *Conn) handleHead(f frame, block []byte) error {
	h, err := c.decoder.decode(block)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.streams[f.stream]
	switch {
	case s == nil && c.server:
		return c.handleRequest(f, h)
	case s == nil:
		return c.handleClosedStream(f.stream, true)
	case s.peerDone:
		return streamError{StreamClosed, "closed_stream"}
	case c.server || s.hasResponse:
		return c.handleTrailers(s, f, h)
	}
	return c.handleResponseHead(s, f, h)
}

// handleTrailers stores the trailer fields. c.mu is held.
func (c *Conn) handleTrailers(s *Stream, f frame, h *Head) error {
	isMalformed := c.decoder.malformed != "" || c.decoder.pseudoFields != 0
	if !f.has(flagEndStream) || isMalformed || h.TooLarge {
		return streamError{ProtocolError, "trailers"}
	}
	s.trailers = slices.Clone(h.Fields)
	return s.peerEnds()
}

// bodyLength returns the value of Content-Length; -1 if it is missing or malformed.
func bodyLength(fields []message.Field) int64 {
	digits, count := message.Find(fields, message.ContentLength)
	if n, err := message.ParseLength(digits); count == 1 && err == nil {
		return n
	}
	return -1
}

// handleReset ends a stream that the peer has reset.
func (c *Conn) handleReset(stream uint32, code Code) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.streams[stream]
	switch {
	case s == nil:
		return c.handleClosedStream(stream, false)
	case s.peerDone && !c.server: // the response is complete
		s.peerStopped = true
		wake(&s.writer)
	default:
		s.fail(&ResetError{Code: code, notBegun: !c.server && code == RefusedStream && !s.hasResponse})
	}
	s.peerReset = true
	c.removeStream(s)
	return nil
}

// resetStream resets a stream because the peer has violated the protocol.
func (c *Conn) resetStream(stream uint32, code Code) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.out.buf = appendReset(c.out.buf, stream, code)
	if s := c.streams[stream]; s != nil {
		s.fail(&ResetError{Code: code})
		c.removeStream(s)
	}
}
