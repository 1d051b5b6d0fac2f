package forward

import (
	"errors"
	"io"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/dataplane/socket/bulk"
	"github.com/meshgw/meshgw/dataplane/upstream"
)

// isBodyTooLarge reports whether the body is larger than the rule allows. piece is the last part
// that was read. For a gRPC call the limit applies to each message, since a stream may be endless.
func (fw *Forwarder) isBodyTooLarge(x *exchange.Exchange, piece []byte) bool {
	limit := x.Route.MaxBody
	if limit <= 0 {
		limit = math.MaxInt64
	}
	if x.GRPC {
		return x.Attempt.GRPCMessages.Longest(piece) > limit
	}
	return x.Result.BytesIn > limit
}

// ReadBuffer is how many bytes of a request body or of a tunnel are read at once.
const ReadBuffer = 16 << 10

var errBodyTooLarge = errors.New("body larger than the route allows")

// startUpload begins to send x.Body over x.conn. After that, only a wholly held body can be sent again.
// responded says that the endpoint has begun to respond.
func (fw *Forwarder) startUpload(x *exchange.Exchange, responded bool) {
	u := newUpload(x)
	to := x.Attempt.Conn
	if responded {
		u.SetResponseBegan()
	}
	x.Attempt.Upload = u
	x.Disconnect.WatchAfter(u)
	fw.Spawn(func() {
		err := fw.copyBody(x, to)
		x.Memory.Add(-uploadCost)
		u.Complete = err == nil
		u.EndedAt = time.Now()
		u.BodyErr = bodyError(err)
		if u.Complete {
			fw.sendMirrors(x)
		}
		if u.BodyErr == nil { // else no response is awaited
			u.IfNoResponse(func() { _ = to.SetReadTimeout(time.Now(), x.AttemptTimeout()) })
		}
		close(u.Done)
		if u.BodyErr != nil {
			_ = to.Close() // the endpoint must not process an incomplete body
		}
	})
}

// bodyError returns the error response after a failed upload. It is nil if the endpoint stopped
// reading, since it may have sent a response.
func bodyError(err error) *problem.Error {
	switch {
	case errors.Is(err, errBodyTooLarge):
		return new(problem.BodyTooLarge())
	case errors.Is(err, exchange.ErrClientClosed), errors.Is(err, errReadBody):
		return exchange.UnreadableBody(err)
	}
	return nil
}

var errReadBody = errors.New("read body")

const (
	chunkHead = 8                  // bytes before a chunk, for its size and CRLF
	copySize  = ReadBuffer - 2 - 8 // leaves space for the CRLF behind the chunk
)

// readPiece reads the next piece of x.Body into p. After the last one, which may have no bytes, the error is io.EOF, and
// trailers are those of the request.
func (fw *Forwarder) readPiece(x *exchange.Exchange, p []byte) (n int, trailers []message.Field, err error) {
	n, err = x.Body.Read(p)
	trailers, err = fw.checkPiece(x, p[:n], err)
	return n, trailers, err
}

// checkPiece counts and checks a piece of x.Body whose read has returned readErr. Its results are those of readPiece.
func (fw *Forwarder) checkPiece(
	x *exchange.Exchange,
	piece []byte,
	readErr error,
) (trailers []message.Field, err error) {
	if upload := x.Attempt.Upload; upload.IsFromMemory { // the body has been counted, checked and mirrored
		upload.BodyRead.Store(len(x.HeldBody().Unread()) == 0)
		return nil, readErr
	}
	x.Result.BytesIn += int64(len(piece))
	x.Attempt.Mirror.Add(piece)
	ended := errors.Is(readErr, io.EOF)
	switch {
	case fw.isBodyTooLarge(x, piece):
		return nil, errBodyTooLarge
	case readErr != nil && !ended:
		return nil, errors.Join(errReadBody, readErr)
	case ended && x.Length >= 0 && x.Result.BytesIn != x.Length:
		return nil, errors.Join(errReadBody, io.ErrUnexpectedEOF)
	case ended:
		if trailers, err = x.Downstream.Trailers(nil); err != nil {
			return nil, errors.Join(errReadBody, err)
		}
		// Some servers merge trailers into the headers, where they would pass for values that the gateway has set
		// or verified.
		trailers = slices.DeleteFunc(trailers, func(f message.Field) bool {
			return live.IsWithheld(x.Route.RequestHeaders, &f) ||
				x.IsReplacedByAuth(f.Name) ||
				credentials.IsHeader(x.Route.CompiledRoute, f.Name)
		})
		err = io.EOF
	}
	if ended || x.Result.BytesIn == x.Length {
		x.Attempt.Upload.BodyRead.Store(true)
	}
	return trailers, err
}

// copyBody writes the body with the framing it had. Each read becomes a chunk, so that no byte is
// delayed.
func (fw *Forwarder) copyBody(x *exchange.Exchange, to *upstream.Conn) error {
	buf := fw.CopyBuffers.Get().(*[]byte)
	defer fw.CopyBuffers.Put(buf)
	b := *buf
	for {
		n, trailers, err := fw.readPiece(x, b[chunkHead:chunkHead+copySize])
		ended := errors.Is(err, io.EOF)
		if err != nil && !ended {
			return err
		}
		if n > 0 {
			if err := fw.sendPiece(x, to, b, n); err != nil {
				return err
			}
			renewResponseTimeout(x, to)
		}
		if n == copySize { // more of the body may have arrived
			if err := fw.spliceBody(x, to); err != nil {
				return err
			}
		}
		if ended && x.Length == message.Chunked {
			return writeEnd(to, trailers, x.Target.Timeouts.Idle)
		}
		if ended {
			return nil
		}
	}
}

// renewResponseTimeout is called when the endpoint has got more of the body. Its response may pause while the client sends.
func renewResponseTimeout(x *exchange.Exchange, to *upstream.Conn) {
	if x.Attempt.ResponseBegan() {
		_ = to.SetReadTimeout(time.Now(), x.Target.Timeouts.Idle) // an error shows in the next write
	}
}

// sendPiece writes the n bytes at b[chunkHead:] to the endpoint. A full buffer suggests that more of the body has
// arrived, which is then sent with the same write.
func (fw *Forwarder) sendPiece(x *exchange.Exchange, to *upstream.Conn, b []byte, n int) error {
	if body, ok := x.Body.(message.ArrivedReader); ok && n == copySize {
		if large, ok := bulk.Take(to.Conn, 2*ReadBuffer, &x.Memory); ok {
			defer large.Release()
			more := large.Bytes[chunkHead+n : len(large.Bytes)-len("\r\n")]
			more = more[:body.ReadArrived(more)]
			if _, err := fw.checkPiece(x, more, nil); err != nil {
				return err
			}
			copy(large.Bytes, b[:chunkHead+n])
			b = large.Bytes
			n += len(more)
		}
	}
	return x.Attempt.Upload.TimeWrite(func() error {
		return writePiece(to, b, n, x.Length == message.Chunked, x.Target.Timeouts.Idle)
	})
}

// writePiece writes the n bytes at b[chunkHead:] to an endpoint, as a chunk if chunk is set.
func writePiece(to *upstream.Conn, b []byte, n int, chunk bool, idle time.Duration) error {
	piece := b[chunkHead : chunkHead+n]
	if chunk {
		var size [chunkHead]byte
		head := append(strconv.AppendInt(size[:0], int64(n), 16), "\r\n"...)
		start := chunkHead - len(head)
		copy(b[start:], head)
		piece = append(b[start:chunkHead+n], "\r\n"...)
	}
	if err := to.RenewWriteTimeout(idle); err != nil {
		return err
	}
	_, err := to.Write(piece)
	return err
}

// writeEnd writes the end of a chunked body.
func writeEnd(to *upstream.Conn, trailers []message.Field, idle time.Duration) error {
	if err := to.RenewWriteTimeout(idle); err != nil {
		return err
	}
	end := message.AppendTrailers([]byte("0\r\n"), trailers)
	_, err := to.Write(append(end, "\r\n"...))
	return err
}
