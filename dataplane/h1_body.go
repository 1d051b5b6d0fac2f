package dataplane

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// h1Body is the streamed body of an HTTP/1.1 request.
type h1Body struct{ h1 *downstreamH1 }

// prepareBody reads a small body, and sets Exchange.Body for others.
func (f *downstreamH1) prepareBody() *problem.Error {
	x := &f.x
	switch {
	case x.Length == 0:
		return nil
	case x.Length > 0 && x.Length <= int64(min(maxBufferedBody, f.in.Size())): // readSmallBody waits for it in the buffer
		if whole, r := f.readSmallBody(); whole || r != nil {
			return r
		}
	case x.Length == message.Chunked:
		f.chunks.reset(f.in)
	}
	f.conn.inMessage.Store(true)
	x.Body = &f.body
	return nil
}

// readSmallBody reads a small body, unless it takes longer than smallBodyTimeout to arrive.
func (f *downstreamH1) readSmallBody() (whole bool, r *problem.Error) {
	x := &f.x
	if int64(f.in.Buffered()) < x.Length {
		if !f.conn.extendRead(x.Start.Add(smallBodyTimeout)) {
			return false, exchange.IncompleteBody()
		}
		_, err := f.in.Peek(int(x.Length))
		f.conn.clearWaiting()
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return false, nil
		}
	}
	return true, x.ReadSmallBody(f.in)
}

// Read reads from the streamed body, and fails if it arrives too slowly. Once the endpoint has
// begun to respond, there is no time limit.
func (b *h1Body) Read(p []byte) (int, error) {
	f := b.h1
	now := time.Now()
	answering := f.x.Attempt.ResponseBegan()
	if !answering && !f.awaitBody(now) {
		return 0, os.ErrDeadlineExceeded
	}
	if (answering || f.x.Attempt.ResponseBegan()) && !f.conn.extendRead(time.Time{}) {
		return 0, os.ErrDeadlineExceeded
	}
	n, err := f.readBody(p)
	if errors.Is(err, io.EOF) {
		f.conn.inMessage.Store(false) // a tunnel may follow
	}
	f.conn.clearWaiting()
	f.pace.add(n, f.server.pauses.Running(now))
	return n, err
}

// awaitBody sets the deadline for the next read of the body. It returns false if the body is not to be read.
func (f *downstreamH1) awaitBody(now time.Time) bool {
	limit := f.x.ClientPause()
	f.conn.allowPause(limit)
	complete := f.pace.read == f.x.Length // only the end is left to report
	if (!complete && f.pace.isTooSlow(&f.x)) || !f.conn.extendRead(now.Add(limit)) {
		return false
	}
	if lag := f.pace.lag(); lag > slowAfter { // to the evictor, a trickle is as slow as a pause
		f.conn.waitingSince.Store(moment(now.Add(-lag)))
	}
	return true
}

func (f *downstreamH1) readBody(p []byte) (int, error) {
	if f.x.Length == message.Chunked {
		return f.chunks.Read(p)
	}
	left := f.x.Length - f.pace.read
	if left == 0 {
		return 0, io.EOF
	}
	return f.in.Read(p[:min(int64(len(p)), left)])
}

// AwaitData implements exchange.HTTPDownstream.
func (f *downstreamH1) AwaitData(d time.Duration) bool {
	defer f.conn.clearWaiting()
	return !f.conn.extendRead(time.Now().Add(d)) || f.chunks.await()
}

// StopBody implements Downstream.
func (f *downstreamH1) StopBody() {
	f.conn.stopReading()
}

// Trailers implements Downstream.
func (f *downstreamH1) Trailers(dst []message.Field) ([]message.Field, error) {
	if f.x.Length != message.Chunked {
		return dst, nil // chunks has those of an earlier request, perhaps of another client
	}
	return append(dst, f.chunks.Trailers...), nil
}
