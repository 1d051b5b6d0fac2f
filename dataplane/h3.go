package dataplane

import (
	"errors"
	"net/netip"
	"os"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/headers"
	"github.com/meshgw/meshgw/dataplane/protocol/grpc"

	"github.com/meshgw/meshgw/dataplane/protocol/http3"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// arrivalTimeout is the wait for data that may have arrived already. QUIC streams have no read that never waits.
const arrivalTimeout = time.Millisecond

// downstreamH3 is the Downstream of one HTTP/3 request. It is also the request's streamed body.
type downstreamH3 struct {
	server          *Server
	conn            *h3Conn
	stream          *http3.Stream
	disconnect      exchange.DisconnectWatcher
	setClosed       func() // disconnect.SetClosed, made once
	pace            bodyPace
	grpcMessages    grpc.MessageBuffer // buffers the response messages of a gRPC call
	expectsContinue atomic.Bool        // 100 Continue must be sent before the body is read
	x               exchange.Exchange
}

func newDownstreamH3(s *Server) *downstreamH3 {
	f := &downstreamH3{server: s}
	f.setClosed = f.disconnect.SetClosed
	f.reset()
	return f
}

// reset prepares f for the next request.
func (f *downstreamH3) reset() {
	f.conn = nil
	f.stream = nil
	f.pace = bodyPace{}
	f.grpcMessages = grpc.MessageBuffer{}
	f.expectsContinue.Store(false)
	f.disconnect.Reset()
	f.x.Reset()
}

// serve serves the request of a client that is at the address peer now.
func (f *downstreamH3) serve(conn *h3Conn, stream *http3.Stream, peer netip.Addr) {
	f.conn = conn
	f.stream = stream
	stream.Watch(f.setClosed)
	stream.LimitWrites(exchange.DefaultClientPause)
	f.initExchange(peer)
	s := f.server
	x := &f.x
	if r := f.parseRequest(); r != nil {
		x.Result.Problem = r
		s.sendParseError(x)
		return
	}
	s.chargeHead(x, headSize(&stream.Head))
	s.handle(x)
}

func (f *downstreamH3) initExchange(peer netip.Addr) {
	x := &f.x
	f.server.metrics.http3.begin(x, f, &f.disconnect)
	x.Listener = f.conn.port.Name
	x.Peer = peer
	x.PeerHeaders = headers.ForwardedPeer(peer, true)
	x.Secure = true
	x.SNI = f.conn.serverName
	x.ClientCert = f.conn.clientCert
}

// parseRequest checks the head as for HTTP/2, and prepares the body.
func (f *downstreamH3) parseRequest() *problem.Error {
	s := f.server
	x := &f.x
	head := &f.stream.Head
	if r := s.useFields(x, head); r != nil {
		return r
	}
	digits, count := x.Find(message.ContentLength)
	x.Length = message.Chunked
	if count > 0 {
		declared, err := message.ParseLength(digits)
		if count > 1 || err != nil {
			return wrongLength()
		}
		x.Length = declared
		f.stream.DeclareLength(declared)
	}
	expectsContinue, r := s.checkRequest(x, head)
	switch {
	case r != nil:
		return r
	case expectsContinue:
		x.Body = f.WithheldBody() // 100 Continue is sent with the first read, if the request is admitted
		return nil
	}
	return f.prepareBody()
}

// prepareBody reads a small body, and sets Exchange.Body for others. It waits as long as for HTTP/2.
func (f *downstreamH3) prepareBody() *problem.Error {
	x := &f.x
	stream := f.stream
	if x.Length == 0 {
		stream.Prefetch(0, arrivalTimeout)
		return f.bodyProblem()
	}
	if x.GRPC { // the server may send first
		return f.useBody(stream.Prefetch(maxBufferedBody, arrivalTimeout))
	}
	begin := bodyBeginTimeout
	if headers.MayOmitLength(x.Method) {
		begin = emptyBodyTimeout
	}
	n, hasEnded := stream.Prefetch(0, begin)
	switch {
	case n == 0:
	case x.Length < 0:
		n, hasEnded = stream.Prefetch(maxBufferedBody, bodyEndTimeout)
	case x.Length <= maxBufferedBody:
		n, hasEnded = stream.Prefetch(int(x.Length)-1, smallBodyTimeout)
		if int64(n) == x.Length {
			n, hasEnded = stream.Prefetch(n, arrivalTimeout) // trailers, or more than was declared
		}
	}
	return f.useBody(n, hasEnded)
}

// useBody takes the n bytes that have arrived as the whole body if it can, and streams the body otherwise.
func (f *downstreamH3) useBody(n int, hasEnded bool) *problem.Error {
	x := &f.x
	switch {
	case f.stream.BodyError() != nil:
		return f.bodyProblem()
	case n > maxBufferedBody:
	case hasEnded && len(f.stream.Trailers()) == 0, int64(n) == x.Length && !hasEnded:
		x.Length = int64(n)
		if n == 0 {
			return nil
		}
		return x.ReadSmallBody(f.stream)
	}
	x.Body = f
	return nil
}

// bodyProblem returns the error for a body that is known to be cancelled, malformed or incomplete, and nil for other bodies.
func (f *downstreamH3) bodyProblem() *problem.Error {
	switch err := f.stream.BodyError(); {
	case err == nil:
		return nil
	case http3.IsCancellation(err):
		return new(exchange.ClientClosed())
	}
	return wrongLength()
}

// Read reads from the streamed body, and fails if it arrives too slowly. Once the endpoint has begun to respond, there
// is no time limit.
func (f *downstreamH3) Read(p []byte) (int, error) {
	x := &f.x
	_ = f.SendContinue()             // an error shows below
	if f.pace.read == 0 && !x.GRPC { // the route is known only now
		limit := func() { f.stream.LimitReads(x.ClientPause()) }
		if u := x.Attempt.Upload; u != nil {
			u.IfNoResponse(limit)
		} else {
			limit()
		}
	}
	if !x.GRPC && f.pace.isTooSlow(x) && !x.Attempt.ResponseBegan() {
		return 0, os.ErrDeadlineExceeded
	}
	n, err := f.pace.readStream(f.stream, p, &f.server.pauses)
	if err != nil && http3.IsCancellation(err) {
		err = errors.Join(exchange.ErrClientClosed, err)
	}
	return n, err
}

// WithheldBody implements exchange.HTTPDownstream.
func (f *downstreamH3) WithheldBody() exchange.WithheldBody {
	f.expectsContinue.Store(true)
	return f
}

// SendContinue implements forward.ContinueSender.
func (f *downstreamH3) SendContinue() error {
	if !f.expectsContinue.Swap(false) {
		return nil
	}
	return f.stream.Inform(100, eachField(nil))
}

// AwaitBody implements forward.WithheldBody.
func (f *downstreamH3) AwaitBody(d time.Duration) bool {
	_ = f.SendContinue() // an error shows when the body is read
	return f.AwaitData(d)
}

// AwaitData implements exchange.HTTPDownstream.
func (f *downstreamH3) AwaitData(d time.Duration) bool {
	n, hasEnded := f.stream.Prefetch(0, d)
	return n > 0 || hasEnded
}

// HasArrived implements forward.WithheldBody.
func (f *downstreamH3) HasArrived() bool {
	n, hasEnded := f.stream.Prefetch(0, arrivalTimeout)
	return n > 0 || hasEnded
}

// Trailers implements Downstream.
func (f *downstreamH3) Trailers(dst []message.Field) ([]message.Field, error) {
	return append(dst, f.stream.Trailers()...), nil
}

// Gone implements Downstream.
func (f *downstreamH3) Gone() bool { return f.disconnect.HasClosed() }

// StopBody implements Downstream.
func (f *downstreamH3) StopBody() { f.stream.StopReading() }
