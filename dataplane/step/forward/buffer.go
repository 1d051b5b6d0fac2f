package forward

import (
	"errors"
	"io"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// A buffered body is held in pieces, so that it is never copied while it grows.
const (
	firstPiece   = 8 << 10 // is granted even if memory is tight, because streaming the body would take more
	largestPiece = 64 << 10
)

// needsLength reports whether the route's buffer_body applies to a request whose length is unknown. gRPC calls and
// upgrades are never buffered, because their clients may wait for the response before they send more.
func needsLength(x *exchange.Exchange) bool {
	return x.Route.BufferBody != nil && *x.Route.BufferBody > 0 &&
		x.Body != nil &&
		!x.MayStaySilent() &&
		x.Upgrade == nil
}

// bufferBody reads a body of unknown length, so that the endpoint gets a Content-Length. If the body exceeds buffer_body,
// the endpoint gets what was read and then the rest, as a stream. If memory runs out first, the request is rejected,
// because the endpoint might read a stream as an empty body.
func bufferBody(x *exchange.Exchange) *problem.Error {
	began := time.Now()
	limit := int64(*x.Route.BufferBody)
	if x.Route.MaxBody > 0 {
		limit = min(limit, x.Route.MaxBody)
	}
	body := &bufferedBody{x: x, rest: x.Body, isRequired: true}
	size, err := body.fill(limit + 1)
	x.BodyWait += time.Since(began)
	switch {
	case x.Route.MaxBody > 0 && size > x.Route.MaxBody:
		x.Result.BytesIn = size
		return new(problem.BodyTooLarge())
	case err == nil && size <= limit:
		x.Result.BytesIn = size
		return new(exchange.OutOfMemory())
	case err == nil:
		x.Body = body
	case !errors.Is(err, io.EOF):
		x.Result.BytesIn = size
		return bodyError(errors.Join(errReadBody, err))
	case len(body.pieces) == 1: // a small body goes with the head, so the request can be retried
		x.Body = nil
		x.Buffered = body.pieces[0]
		x.Length = size
		x.Result.BytesIn = size
	default:
		body.rest = nil
		x.Body = body
		x.Length = size
	}
	return nil
}

// PeekBody returns up to limit bytes from the beginning of the request body, or fewer if memory is tight. The endpoint
// still gets the whole body. PeekBody rejects x if the body cannot be read.
func PeekBody(x *exchange.Exchange, limit int64) [][]byte {
	return (&bufferedBody{x: x, rest: x.Body}).peek(limit)
}

// RequireBody is like PeekBody, for a caller that cannot do without the bytes. They count like a large upload, and
// RequireBody rejects x if they do not fit into the memory budget.
func RequireBody(x *exchange.Exchange, limit int64) [][]byte {
	return (&bufferedBody{x: x, rest: x.Body, isRequired: true}).peek(limit)
}

func (b *bufferedBody) peek(limit int64) [][]byte {
	x := b.x
	if x.Body == nil || x.MayStaySilent() || x.Upgrade != nil {
		return [][]byte{x.Buffered}
	}
	if x.Route.MaxBody > 0 {
		limit = min(limit-1, x.Route.MaxBody) + 1 // one more byte shows whether the body ends at max_body
	}
	began := time.Now()
	size, err := b.fill(limit)
	x.BodyWait += time.Since(began)
	switch {
	case x.Route.MaxBody > 0 && size > x.Route.MaxBody:
		x.Result.Reject(problem.BodyTooLarge())
	case errors.Is(err, io.EOF):
		b.rest = nil
	case err != nil:
		x.Result.Reject(*bodyError(errors.Join(errReadBody, err)))
	case b.isRequired && size < limit:
		x.Result.Reject(exchange.OutOfMemory())
	}
	if x.Result.Problem != nil {
		x.Result.BytesIn = size
		return nil
	}
	x.Body = b
	return b.pieces
}

// EditBody replaces the bytes from start up to end of the request body with text. It changes nothing and returns false
// unless the whole body is in memory.
func EditBody(x *exchange.Exchange, start, end int64, text string) bool {
	switch body, isPeeked := x.Body.(*bufferedBody); {
	case x.Body == nil:
		x.Buffered = slices.Concat(x.Buffered[:start], []byte(text), x.Buffered[end:])
		x.Memory.Add(int64(cap(x.Buffered)))
	case isPeeked && body.rest == nil:
		body.replace(start, end, text)
	default:
		return false
	}
	if x.Length != message.Chunked {
		x.Length += int64(len(text)) - (end - start)
	}
	return true
}

// bufferedBody is a request body whose beginning is in memory. It returns each piece to the memory budget once the piece
// has been read.
type bufferedBody struct {
	x      *exchange.Exchange
	pieces [][]byte
	offset int       // the bytes of the first piece that have been read
	rest   io.Reader // nil if the pieces hold the whole body

	isRequired bool // the pieces are not optional memory
}

// fill reads until it has limit bytes, or until the memory budget has no room. The error is io.EOF if the body has ended.
func (b *bufferedBody) fill(limit int64) (size int64, err error) {
	for size < limit && err == nil {
		capacity := min(max(firstPiece, size), largestPiece, limit-size)
		if size == 0 {
			b.x.Memory.Add(capacity)
		} else if !b.take(capacity) {
			break
		}
		piece := make([]byte, 0, capacity)
		for len(piece) < cap(piece) && err == nil {
			var n int
			n, err = b.rest.Read(piece[len(piece):cap(piece)])
			piece = piece[:len(piece)+n]
		}
		b.pieces = append(b.pieces, piece)
		size += int64(len(piece))
	}
	return size, err
}

func (b *bufferedBody) take(size int64) bool {
	if b.isRequired {
		return b.x.Memory.Take(size, b.x.Priority)
	}
	return b.x.Memory.TakeOptional(size)
}

// replace replaces a range of a body that has not been read yet. It copies only the pieces that the range touches.
func (b *bufferedBody) replace(start, end int64, text string) {
	for i, piece := range b.pieces {
		size := int64(len(piece))
		if start <= size && end >= 0 {
			b.pieces[i] = slices.Concat(piece[:max(0, start)], []byte(text), piece[min(end, size):])
			b.x.Memory.Add(int64(cap(b.pieces[i]) - cap(piece)))
			text = ""
		}
		start -= size
		end -= size
	}
}

// Read implements io.Reader.
func (b *bufferedBody) Read(p []byte) (int, error) {
	if len(b.pieces) == 0 && b.rest != nil {
		return b.rest.Read(p)
	}
	n := b.readPieces(p)
	if len(b.pieces) == 0 && b.rest == nil {
		return n, io.EOF
	}
	return n, nil
}

// ReadArrived implements message.ArrivedReader.
func (b *bufferedBody) ReadArrived(p []byte) int {
	if rest, ok := b.rest.(message.ArrivedReader); ok && len(b.pieces) == 0 {
		return rest.ReadArrived(p)
	}
	return b.readPieces(p)
}

func (b *bufferedBody) readPieces(p []byte) (n int) {
	for len(b.pieces) > 0 && n < len(p) {
		piece := b.pieces[0]
		copied := copy(p[n:], piece[b.offset:])
		n += copied
		b.offset += copied
		if b.offset == len(piece) {
			b.x.Memory.Add(-int64(cap(piece)))
			b.pieces[0] = nil
			b.pieces = b.pieces[1:]
			b.offset = 0
		}
	}
	return n
}
