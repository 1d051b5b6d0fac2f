package http3

import (
	"crypto/tls"
	"errors"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/meshgw/meshgw/dataplane/budget"
)

// Conn is a client's connection. It is safe for concurrent use.
type Conn struct {
	listener  *Listener
	quic      *quic.Conn
	control   *quic.SendStream
	hasStream [decoderStream + 1]atomic.Bool // by the type of the client's unidirectional streams
	running   sync.WaitGroup
	windows   atomic.Int64 // the sum of the windows of its requests

	mu          sync.Mutex // guards the rest, and writes to control
	streams     map[*Stream]struct{}
	nextStream  quic.StreamID
	idleSince   time.Time // when the last request ended
	leftAt      time.Time // when the first GOAWAY was sent; zero before that
	isRejecting bool      // the second GOAWAY was sent
	answeredAt  time.Time // see AnsweredAt
	delivery    delivery
}

// Peer returns the client's current address. It changes only after the client has proved that it has the new address.
func (c *Conn) Peer() netip.Addr { return addrOf(c.quic.RemoteAddr()) }

// TLS returns the result of the handshake.
func (c *Conn) TLS() tls.ConnectionState { return c.quic.ConnectionState().TLS }

// Abort closes the connection, even with requests in progress.
func (c *Conn) Abort() { c.close(requestCancelled) }

func (c *Conn) close(code Code) { _ = c.quic.CloseWithError(quic.ApplicationErrorCode(code), "") }

// closeAfter closes the connection if err is a violation that requires it.
func (c *Conn) closeAfter(err error) {
	if code, ok := errors.AsType[connError](err); ok {
		c.close(Code(code))
	}
}

// serve runs the connection to its end.
func (c *Conn) serve() {
	handler := c.open()
	if handler == nil {
		return
	}
	defer handler.Closed()
	c.running.Go(c.acceptUnidirectional)
	c.acceptRequests(handler)
	c.running.Wait()
}

// open ends the handshake. It returns nil if it has closed the connection.
func (c *Conn) open() Handler {
	h := handshakeOf(c.quic.Context())
	if c.sendSettings() != nil {
		c.close(streamCreationError)
		return nil
	}
	handler := h.acceptor.Open(c)
	if handler == nil {
		h.end(Refused)
		c.Abort()
		return nil
	}
	h.end(Completed)
	return handler
}

func (c *Conn) acceptRequests(handler Handler) {
	for {
		accepted, err := c.quic.AcceptStream(c.quic.Context())
		if err != nil {
			return
		}
		s := newStream(c, accepted)
		isAdded := c.add(s)
		if !isAdded {
			c.reject(s)
		}
		c.running.Go(func() {
			if isAdded {
				c.awaitMemory()
				s.serve(handler)
				c.remove(s)
			}
			s.window.close()
			accepted.ReleaseStreamCredit()
		})
	}
}

// reject tells the client that it may repeat a request. If there is no memory for what the client may still send on
// the stream, only the end of the connection is sure to free it.
func (c *Conn) reject(s *Stream) {
	s.Reset(requestRejected)
	if c.listener.cfg.Memory.IsExhausted() && !s.window.hasEnded() {
		c.close(excessiveLoad)
	}
}

// awaitMemory delays a request while the budget is crowded, so that slow clients can be reset first.
func (c *Conn) awaitMemory() {
	memory := c.listener.cfg.Memory
	for since := memory.Now(); memory.ShouldWait(since) && c.quic.Context().Err() == nil; {
		time.Sleep(budget.Poll)
	}
}

// add registers a request, unless the client was told that it will not be served, or there is no memory for it.
func (c *Conn) add(s *Stream) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isRejecting || c.listener.cfg.Memory.IsExhausted() {
		return false
	}
	c.streams[s] = struct{}{}
	c.nextStream = s.quic.StreamID() + 4 // the IDs of a client's requests are multiples of four
	c.listener.cfg.Memory.Add(streamCost)
	return true
}

func (c *Conn) remove(s *Stream) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.streams, s)
	c.idleSince = time.Now()
	c.listener.cfg.Memory.Add(-streamCost)
}
