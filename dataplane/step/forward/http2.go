package forward

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/http2"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
)

// http2Exchange is an exchange over HTTP/2. As a message.Stream it is the response body.
type http2Exchange struct {
	x           *exchange.Exchange
	conn        *upstream.HTTP2Conn
	stream      *http2.Stream
	readsBefore uint64 // conn.Reads when the request was sent
	length      int64  // body length; -1 if it is unknown
	isNewConn   bool   // conn was opened for this request
	gotInterim  bool   // an interim response has arrived
	hasRead     bool   // part of the body has been read
	done        bool   // the body has ended

	mu     sync.Mutex // guards the rest, and changes of stream
	endErr error      // why abort was called; nil = it was not
	cancel context.CancelFunc
}

// connect reserves a stream on a connection, and opens one if there is none.
func (c *http2Exchange) connect(_ *Forwarder, begun time.Time, timeout time.Duration) error {
	x := c.x
	e := c.x.Attempt.Endpoint
	x.Attempt.HTTP2 = c
	x.Disconnect.CloseOnDisconnect(c)
	c.conn = e.HTTP2.Available(time.Now())
	if c.conn != nil {
		return nil
	}
	ctx, cancel := context.WithCancel(context.Background())
	if timeout > 0 {
		ctx, cancel = context.WithDeadline(context.Background(), begun.Add(timeout))
	}
	defer cancel()
	c.mu.Lock()
	c.cancel = cancel
	err := c.endErr
	c.mu.Unlock()
	if err == nil {
		c.conn, c.isNewConn, err = e.ReserveHTTP2(ctx, x.Target.Upstream.OtherAddresses(e, x.Scratch.Tried))
	}
	if err != nil {
		return c.cause(err)
	}
	return nil // setStream notices if abort was called
}

func (c *http2Exchange) send(_ *Forwarder, begun time.Time, timeout time.Duration) error {
	x := c.x
	protocol := ""
	if x.Upgrade != nil {
		protocol = "websocket"
	}
	block := requestBlock(x.Scratch.Request[:len(x.Scratch.Request)-len(x.Buffered)], x.Attempt.Endpoint, protocol)
	limits := c.bodyLimits()
	if x.Body == nil {
		limits = http2.Limits{WriteBy: exchange.DeadlineAfter(begun, timeout)}
	}
	c.readsBefore = c.conn.Reads()
	stream, err := c.conn.Open(block, x.Body == nil && len(x.Buffered) == 0 && protocol == "", x.IsHead(), limits)
	if err != nil {
		return err
	}
	if x.Attempt.Endpoint.Gateway != "" {
		stream.SetGroup(x.Target.Upstream.Name)
	}
	if err = c.setStream(stream); err != nil || len(x.Buffered) == 0 {
		return err
	}
	if err = stream.WriteLast(x.Buffered); errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	return nil // other errors show in the response
}

// bodyLimits returns the limits while the body is sent. A gRPC call may be silent for long before the response begins.
func (c *http2Exchange) bodyLimits() http2.Limits {
	idle := c.x.Target.Timeouts.Idle
	if c.x.GRPC {
		return http2.Limits{Read: idle, Write: idle, ReadBy: c.x.GRPCDeadline, WriteBy: c.x.GRPCDeadline}
	}
	return http2.Limits{Write: idle}
}

// setStream sets the stream, unless abort was called meanwhile.
func (c *http2Exchange) setStream(stream *http2.Stream) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stream = stream
	if c.endErr != nil {
		stream.Reset(http2.Cancel)
	}
	return c.endErr
}

func (c *http2Exchange) sendBody(fw *Forwarder, responded bool) error {
	if c.x.Attempt.ContinueSent { // awaitContinue has set another limit
		c.stream.Limit(c.bodyLimits())
	}
	fw.sendBodyHTTP2(c, responded)
	return nil
}

func (c *http2Exchange) setReadTimeout(from time.Time, timeout time.Duration) error {
	c.stream.Limit(http2.Limits{Write: c.x.Target.Timeouts.Idle, ReadBy: exchange.DeadlineAfter(from, timeout)})
	return nil
}

func (c *http2Exchange) readHead() error {
	h, err := c.stream.Answer()
	if err != nil {
		return c.cause(err)
	}
	if h.Status < 200 {
		c.gotInterim = true
		c.x.Attempt.Response = upstream.Response{Status: h.Status, Fields: h.Fields}
		return nil
	}
	digits, count := message.Find(h.Fields, message.ContentLength)
	length, err := message.ParseLength(digits)
	if count == 0 {
		length = message.Chunked
		err = nil
	}
	if count > 1 || err != nil || h.Status > 999 {
		return message.ErrResponse
	}
	arrived, whole := c.stream.Waiting()
	whole = whole && len(c.stream.Trailers()) == 0
	switch {
	case c.x.IsHead() || !message.HasBody(h.Status):
		length = 0
		c.done = true
	case whole:
		length = int64(arrived)
		c.done = arrived == 0
	}
	c.length = length
	c.x.Attempt.Response = upstream.Response{Status: h.Status, Fields: h.Fields, Length: length}
	c.x.Attempt.Body = c
	return nil
}

func (c *http2Exchange) hasEnded() bool {
	_, whole := c.stream.Waiting()
	return whole
}

// checkConn closes a connection over which nothing arrives any more. All its exchanges end with an error then.
func (c *http2Exchange) checkConn() error {
	c.conn.CloseIfForgotten()
	return nil
}

// maxClosingConns is how many connections in one attempt may turn out to be closing: connections
// that other requests have opened may be at their end.
const maxClosingConns = 3

func (c *http2Exchange) mayResend(err error, _ time.Time, times int) bool {
	if errors.Is(err, os.ErrDeadlineExceeded) && !errors.Is(err, errStalled) && c.conn.Reads() == c.readsBefore {
		c.conn.StopReuse()
	}
	if _, lost := errors.AsType[*http2.LostError](err); !lost || times == maxClosingConns {
		return false
	}
	upload := c.x.Attempt.Upload
	if isUnprocessed(err) {
		if upload != nil {
			upload.AllowRetry()
		}
		return c.x.HasBodyForRetry() || upload.CanResend()
	}
	mayHaveBeenStale := !c.isNewConn && !c.gotInterim
	return mayHaveBeenStale && c.x.HasBodyForRetry() && c.x.IsIdempotent()
}

// cause returns the error of abort if that was called: err may only be its consequence.
func (c *http2Exchange) cause(err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.endErr != nil {
		return c.endErr
	}
	return err
}

// abort ends the exchange, whatever it is waiting for.
func (c *http2Exchange) abort(why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.endErr == nil {
		c.endErr = why
	}
	if c.cancel != nil {
		c.cancel()
	}
	if c.stream != nil {
		c.stream.Reset(http2.Cancel)
	}
}

// Close ends the exchange because the client has disconnected.
func (c *http2Exchange) Close() error {
	c.abort(exchange.ErrClientClosed)
	return nil
}

// requestBlock converts a head that BuildRequest has made. protocol is that of an extended CONNECT,
// else empty.
func requestBlock(head []byte, e *endpoint.Endpoint, protocol string) []byte {
	line, rest := message.CutByte(head, '\n')
	method, target := message.CutByte(line, ' ')
	target = target[:len(target)-len(" HTTP/1.1\r")]
	host, fields := message.CutByte(rest, '\n') // BuildRequest writes Host first
	host = host[len("Host: ") : len(host)-1]
	if protocol != "" {
		method = []byte("CONNECT")
	}
	b := http2.AppendRequest(make([]byte, 0, len(head)+64), string(method), e.Scheme(), host, target, protocol)
	for {
		line, after := message.CutByte(fields, '\n')
		if len(line) <= 1 {
			return b
		}
		fields = after
		name, value := message.CutByte(line[:len(line)-1], ':')
		switch message.Identify(name) {
		case message.Connection, message.Upgrade, message.TransferEncoding: // only HTTP/1.1 has them
			continue
		}
		if protocol != "" && message.EqualFold(name, "sec-websocket-key") { // has no use there
			continue
		}
		b = http2.AppendField(b, name, bytes.TrimSpace(value))
	}
}

// Whole implements exchange.ResponseBody.
func (c *http2Exchange) Whole() ([]byte, bool) { return nil, c.done }

// Next implements message.Stream.
func (c *http2Exchange) Next() ([]byte, error) {
	if c.done {
		return nil, io.EOF
	}
	if !c.hasRead {
		c.hasRead = true
		idle := c.x.Target.Timeouts.Idle
		c.stream.Limit(http2.Limits{Read: idle, Write: idle, ReadBy: c.x.GRPCDeadline, WriteBy: c.x.GRPCDeadline})
	}
	b, err := c.stream.Next()
	if err == nil {
		return b, nil
	}
	c.done = errors.Is(err, io.EOF)
	if c.done {
		return nil, io.EOF
	}
	return nil, c.cause(err)
}

// Ready implements message.Stream. A body of known length is sure to follow its head.
func (c *http2Exchange) Ready() bool {
	if c.done || (c.length >= 0 && !c.hasRead) {
		return true
	}
	n, all := c.stream.Waiting()
	return n > 0 || all
}

// Trailers implements message.Stream.
func (c *http2Exchange) Trailers() []message.Field { return c.stream.Trailers() }

// Release releases stream and connection, whatever the state.
func (c *http2Exchange) Release() {
	if c.stream != nil {
		if c.conn.Reads() == c.readsBefore {
			c.conn.DropUnsent()
		}
		c.stream.Close(http2.Cancel)
	}
	if c.conn == nil {
		return
	}
	if c.wasCanceledInSilence() {
		c.conn.StopReuse()
	}
	c.conn.Release()
}

// wasCanceledInSilence reports whether the client gave up after a wait in which nothing arrived over the connection.
// As after a timeout, later requests then open a new connection, whose handshake fails if the endpoint hangs.
func (c *http2Exchange) wasCanceledInSilence() bool {
	wasSilent := c.stream != nil && c.conn.Reads() == c.readsBefore
	return wasSilent && c.x.Attempt.Duration >= lateAfter && errors.Is(c.cause(nil), exchange.ErrClientClosed)
}

// isUnprocessed reports whether err means that the endpoint has not begun to process the request.
func isUnprocessed(err error) bool { return errors.Is(err, http2.ErrNotBegun) }

// isCrowdedOut reports whether err means that the endpoint has closed the connection after accepting other requests.
func isCrowdedOut(err error) bool {
	lost, ok := errors.AsType[*http2.LostError](err)
	return ok && lost.AcceptedOthers
}
