package dataplane

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/headers"
	"github.com/meshgw/meshgw/dataplane/protocol/http2"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// How long to wait for the beginning of a body. Many clients send it, or the end of the request,
// right after the head: then its length is known, and the request can be retried.
const (
	bodyBeginTimeout = 50 * time.Millisecond
	emptyBodyTimeout = 500 * time.Millisecond // replaces bodyBeginTimeout for methods that usually have no body
	bodyEndTimeout   = 20 * time.Millisecond  // many clients send the end in a frame of its own
	// smallBodyTimeout is the wait for the rest of a small body. The client may hold that back until it has the
	// response.
	smallBodyTimeout = 200 * time.Millisecond
)

// h2Body is the streamed body of an HTTP/2 request.
type h2Body struct{ h2 *downstreamH2 }

// prepareBody reads a small body, and sets Exchange.Body for others.
func (f *downstreamH2) prepareBody() *problem.Error {
	x := &f.x
	s := f.stream
	if x.Length == 0 {
		return nil
	}
	n, whole := s.Waiting()
	if n == 0 && !whole && !x.GRPC { // in a gRPC call the server may send first
		if headers.MayOmitLength(x.Method) {
			s.AwaitBody(emptyBodyTimeout)
		} else {
			s.AwaitBody(bodyBeginTimeout)
		}
		n, whole = s.Waiting()
	}
	isSmallSoFar := n > 0 && n <= maxBufferedBody
	if isSmallSoFar && !whole && !x.GRPC {
		if x.Length < 0 {
			s.AwaitEnd(maxBufferedBody, bodyEndTimeout)
		} else if x.Length <= maxBufferedBody {
			s.AwaitEnd(int(x.Length)-1, smallBodyTimeout)
		}
		n, whole = s.Waiting()
	}
	switch {
	case whole && len(s.Trailers()) == 0:
		x.Length = int64(n)
		if n <= maxBufferedBody {
			return x.ReadSmallBody(s)
		}
	case int64(n) == x.Length && n <= maxBufferedBody:
		return x.ReadSmallBody(s)
	}
	if x.GRPC { // a call may be silent for long; PING detects dead clients
		s.Limit(http2.Limits{Write: exchange.DefaultClientPause})
	}
	x.Body = &f.body
	return nil
}

// Read reads from the streamed body, and fails if it arrives too slowly. Once the endpoint has
// begun to respond, there is no time limit.
func (b *h2Body) Read(p []byte) (int, error) {
	f := b.h2
	_ = b.SendContinue()               // an error shows below
	if f.pace.read == 0 && !f.x.GRPC { // the route is known only now
		if u := f.x.Attempt.Upload; u != nil {
			u.IfNoResponse(func() { f.limitPauses(true) })
		} else {
			f.limitPauses(true)
		}
	}
	if !f.x.GRPC && f.pace.isTooSlow(&f.x) && !f.x.Attempt.ResponseBegan() {
		if _, complete := f.stream.Waiting(); !complete {
			return 0, os.ErrDeadlineExceeded
		}
	}
	n, err := f.pace.readStream(f.stream, p, &f.server.pauses)
	if errors.Is(err, io.ErrUnexpectedEOF) && f.stream.Failed() {
		err = errors.Join(exchange.ErrClientClosed, err)
	}
	return n, err
}

// ReadArrived implements message.ArrivedReader.
func (b *h2Body) ReadArrived(p []byte) int {
	n := b.h2.stream.ReadArrived(p)
	b.h2.pace.add(n, 0)
	return n
}

// AwaitData implements exchange.HTTPDownstream.
func (f *downstreamH2) AwaitData(d time.Duration) bool {
	f.stream.AwaitBody(d)
	return f.body.HasArrived() || f.stream.Failed()
}

// Trailers implements Downstream.
func (f *downstreamH2) Trailers(dst []message.Field) ([]message.Field, error) {
	return append(dst, f.stream.Trailers()...), nil
}
