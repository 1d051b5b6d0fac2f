package exchange

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// A body is held in pieces, so that it is never copied while it grows.
const (
	firstPiece   = 8 << 10 // is granted even if memory is tight, because streaming the body would take more
	largestPiece = 64 << 10
)

// Hold says how much of a request's body HoldBody reads into memory.
type Hold struct {
	// Size is the largest body that is held whole, in bytes.
	Size int64
	// Required is how many bytes the caller cannot do without. They count like a large upload, and the request is
	// rejected if they do not fit into the memory budget. Further bytes are optional memory.
	Required int64
	// Deadline ends the wait for a body of unknown length. Zero means that only the limits on slow clients apply.
	Deadline time.Time
}

// HoldBody reads the request's body into memory, and returns the client's bytes in pieces that are valid until the
// request is forwarded. It is the only way to look at a body that an endpoint will get, so the body is held only once:
// another call continues where the earlier call has stopped, and may therefore return more than h.Size bytes.
//
// A whole body gets its length, and loses its trailers. Otherwise the endpoint gets the pieces, and then the rest as it
// arrives. gRPC calls and upgrades are not read, because their clients may wait for the response before they send more.
// After an error, the request must be rejected.
func (x *Exchange) HoldBody(h Hold) (pieces [][]byte, isWhole bool, err *problem.Error) {
	switch {
	case x.Body == nil:
		return [][]byte{x.Buffered}, true, nil
	case x.MayStaySilent() || x.Upgrade != nil:
		return nil, false, nil
	}
	b := x.HeldBody()
	if b == nil {
		b = &HeldBody{memory: &x.Memory, rest: x.Body}
		x.Body = b
	}
	if b.IsWhole() {
		return b.pieces, true, nil
	}
	began := time.Now()
	err = x.fill(b, h)
	x.BodyWait += time.Since(began)
	switch {
	case err != nil:
		x.Result.BytesIn = b.size
		return nil, false, err
	case b.IsWhole():
		x.Length = b.size
		x.Result.BytesIn = b.size
	}
	if b.IsWhole() && b.size == int64(len(b.pieces[0])) { // a small body goes with the head
		x.Body = nil
		x.Buffered = b.pieces[0]
	} else {
		b.Rewind()
	}
	return b.pieces, b.IsWhole(), nil
}

// fill reads until the body has ended or exceeds h.Size, the deadline has passed, or there is no more optional memory.
func (x *Exchange) fill(b *HeldBody, h Hold) *problem.Error {
	maxBody := x.Route.MaxBody
	if maxBody > 0 {
		h.Size = min(h.Size, maxBody)
	}
	if x.Length >= 0 {
		h.Size = min(h.Size, x.Length)
	}
	if withheld, ok := b.rest.(WithheldBody); ok {
		_ = withheld.SendContinue() // an error shows when the body is read
	}
	for !b.IsWhole() && b.size <= h.Size {
		if !b.hasRoom() && !x.addPiece(b, h) {
			if h.requires(b.size) {
				return new(OutOfMemory())
			}
			break
		}
		if !x.awaitBody(h.Deadline) {
			break
		}
		if err := b.readMore(); err != nil {
			return UnreadableBody(err)
		}
	}
	switch {
	case maxBody > 0 && b.size > maxBody:
		return new(problem.BodyTooLarge())
	case b.IsWhole() && x.Length >= 0 && b.size != x.Length:
		return UnreadableBody(io.ErrUnexpectedEOF)
	}
	return nil
}

// requires reports whether the caller cannot do without the read that follows the first size bytes. That includes the
// read which shows that a body has exactly the required size.
func (h Hold) requires(size int64) bool { return size <= h.Required }

// addPiece adds an empty piece to b, and reports whether the memory budget has room for it.
func (x *Exchange) addPiece(b *HeldBody, h Hold) (fits bool) {
	// One more byte shows whether the body ends at h.Size.
	capacity := min(max(firstPiece, b.size), largestPiece, h.Size+1-b.size)
	switch {
	case b.size == 0:
		x.Memory.Add(capacity)
		fits = true
	case h.requires(b.size):
		fits = x.Memory.Take(capacity, x.Priority)
	default:
		fits = x.Memory.TakeOptional(capacity)
	}
	if fits {
		b.pieces = append(b.pieces, make([]byte, 0, capacity))
		b.charged += capacity
	}
	return fits
}

// awaitBody reports whether the next read of the body will return before the deadline, if there is one.
func (x *Exchange) awaitBody(deadline time.Time) bool {
	if deadline.IsZero() || x.Length != message.Chunked {
		return true
	}
	client, ok := x.Downstream.(HTTPDownstream)
	left := time.Until(deadline)
	return ok && left > 0 && client.AwaitData(left)
}

// UnreadableBody returns the response to a request whose body could not be read because of err.
func UnreadableBody(err error) *problem.Error {
	switch {
	case errors.Is(err, ErrClientClosed):
		return new(ClientClosed())
	case errors.Is(err, os.ErrDeadlineExceeded):
		return problem.Invalid(408, "The request body did not arrive in time.")
	}
	return problem.Invalid(400, "The request body is malformed or incomplete.")
}

// HasGRPCType reports whether the request has the Content-Type of gRPC or of gRPC-Web, whatever its version of HTTP.
func (x *Exchange) HasGRPCType() bool {
	contentType, _ := x.Find(message.ContentType)
	return message.HasPrefixFold(contentType, "application/grpc")
}
