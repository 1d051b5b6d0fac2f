package forward

import (
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/http2"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// maxResend is how much of a body is kept until the endpoint responds: if it has not begun to
// process the request, it is sent to another endpoint.
const maxResend = 64 << 10

// freeResend is the part of maxResend that the basic cost of a request covers.
const freeResend = 4 << 10

// http2Upload sends a streamed request body to an endpoint over HTTP/2.
type http2Upload struct {
	*exchange.Upload
	forwarder       *Forwarder
	x               *exchange.Exchange
	responseTimeout time.Duration // from the end of the body; 0 = no limit

	sendMu       sync.Mutex // guards the rest
	upstream     *http2Exchange
	stream       *http2.Stream // nil = the endpoint did not process the request: wait for resumeOn
	resend       []byte        // what was sent so far
	charged      int64         // bytes of the memory budget that resend holds
	cannotResend bool          // resend is incomplete, or the upload has failed
	ended        bool          // the whole body was sent
	trailers     []byte
}

// sendBodyHTTP2 begins to send x.Body over the stream of c, concurrently with the response. If an earlier
// endpoint has not processed the request, the upload continues on this stream. responded says that
// the endpoint has begun to respond.
func (fw *Forwarder) sendBodyHTTP2(c *http2Exchange, responded bool) {
	x := c.x
	if x.Attempt.Upload != nil {
		x.Attempt.Upload.Resender.(*http2Upload).resumeOn(c) // nothing else resends
		return
	}
	b := &http2Upload{
		Upload:    newUpload(x),
		forwarder: fw,
		x:         x,
		upstream:  c,
		stream:    c.stream,
	}
	b.cannotResend = b.IsFromMemory // another attempt reads the held body again, so it needs no copy
	if !x.GRPC {
		b.responseTimeout = x.AttemptTimeout()
	}
	if responded {
		b.SetResponseBegan()
	}
	b.Resender = b
	x.Attempt.Upload = b.Upload
	x.Disconnect.WatchAfter(b.Upload)
	fw.Spawn(b.run)
}

// run sends the body to its end.
func (b *http2Upload) run() {
	buf := b.forwarder.CopyBuffers.Get().(*[]byte) // the pool holds nothing else
	defer b.forwarder.CopyBuffers.Put(buf)
	for {
		n, trailers, err := b.forwarder.readPiece(b.x, *buf)
		final := errors.Is(err, io.EOF)
		if err != nil && !final {
			b.abort(err)
			return
		}
		if final {
			b.setTrailers(trailers)
			b.forwarder.sendMirrors(b.x)
		}
		if err = b.send((*buf)[:n], final); err != nil || final {
			b.Complete = final && err == nil
			b.EndedAt = time.Now()
			close(b.Done)
			return
		}
	}
}

func (b *http2Upload) setTrailers(trailers []message.Field) {
	for i := range trailers {
		if trailers[i].AllowedInTrailer() || (b.x.GRPC && trailers[i].ID == message.Underscored) {
			b.trailers = http2.AppendField(b.trailers, trailers[i].Name, trailers[i].Value)
		}
	}
}

// abort ends the upload because of an error in the body. It resets the stream, so that the endpoint
// does not process an incomplete body.
func (b *http2Upload) abort(err error) {
	b.BodyErr = bodyError(err)
	close(b.Done)
	b.sendMu.Lock()
	defer b.sendMu.Unlock()
	b.cannotResend = true
	if b.stream != nil {
		b.stream.Reset(http2.Cancel)
	}
}

// send sends a piece, and keeps it for resumeOn.
func (b *http2Upload) send(piece []byte, final bool) error {
	b.sendMu.Lock()
	defer b.sendMu.Unlock()
	switch {
	case b.cannotResend:
	case b.ResponseBegan(), !b.makeRoom(len(b.resend) + len(piece)):
		b.x.Memory.Add(-b.charged)
		b.resend = nil
		b.cannotResend = true
		b.charged = 0
	default:
		b.resend = append(b.resend, piece...)
	}
	b.ended = final
	if b.stream == nil {
		if b.cannotResend {
			return http2.ErrNotBegun
		}
		return nil // resumeOn sends it
	}
	return b.TimeWrite(func() error { return b.write(piece) })
}

// makeRoom reports whether size bytes may be kept for resumeOn. b.sendMu is held.
func (b *http2Upload) makeRoom(size int) bool {
	needsCharge := size > freeResend && size <= maxResend && b.charged == 0
	if needsCharge && b.x.Memory.TakeOptional(maxResend) {
		b.charged = maxResend
	}
	return size <= max(freeResend, int(b.charged))
}

// write sends a piece, and the end if it has come. b.sendMu is held.
func (b *http2Upload) write(piece []byte) (err error) {
	switch {
	case !b.ended:
		_, err = b.stream.Write(piece)
	case len(b.trailers) == 0:
		err = b.stream.WriteLast(piece)
	default:
		if _, err = b.stream.Write(piece); err == nil {
			err = b.stream.SendTrailers(b.trailers)
		}
	}
	switch {
	case isUnprocessed(err) && !b.cannotResend:
		b.stream = nil
		err = nil
	case errors.Is(err, os.ErrDeadlineExceeded): // the endpoint accepts nothing
		b.cannotResend = true
		b.upstream.abort(err)
	case err == nil && b.ended && b.responseTimeout > 0:
		b.IfNoResponse(func() { b.stream.Limit(http2.Limits{Read: b.responseTimeout}) })
	}
	return err
}

// resumeOn sends over another stream what was sent before, and continues there.
func (b *http2Upload) resumeOn(c *http2Exchange) {
	b.sendMu.Lock()
	defer b.sendMu.Unlock()
	b.upstream = c
	b.stream = c.stream
	if b.cannotResend { // the upload failed or outgrew the buffer after the retry was decided
		c.abort(http2.ErrNotBegun)
		return
	}
	_ = b.write(b.resend) // an error shows in the response
}

// CanResend implements resender.
func (b *http2Upload) CanResend() bool {
	b.sendMu.Lock()
	defer b.sendMu.Unlock()
	return !b.cannotResend
}
