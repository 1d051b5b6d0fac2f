package exchange

import (
	"errors"
	"io"
)

// ErrOutOfMemory is the error of ReadBody if the body does not fit into the memory budget.
var ErrOutOfMemory = errors.New("the body does not fit into the memory budget")

const (
	// bodyCopies is how often a body that is read whole is in memory: in the pieces that arrive, as a whole, decoded,
	// and as it is sent on.
	bodyCopies = 4
	smallBody  = 8 << 10 // a body up to this size is never refused, like a body that arrives with its head
)

// ReadBody returns the whole body of the request, or the first limit bytes of a streamed body that is longer.
// The bytes count against the memory budget as they arrive, until the request ends.
func (x *Exchange) ReadBody(limit int64) ([]byte, error) {
	if x.Body == nil {
		return x.Buffered, nil
	}
	return io.ReadAll(io.LimitReader(&chargedBody{x: x}, limit))
}

// chargedBody reads the body of x, and pays for it.
type chargedBody struct {
	x    *Exchange
	read int
}

// Read implements io.Reader.
func (b *chargedBody) Read(p []byte) (int, error) {
	n, err := b.x.Body.Read(p)
	cost := bodyCopies * int64(n)
	b.read += n
	if b.read <= smallBody {
		b.x.Memory.Add(cost)
	} else if !b.x.Memory.Take(cost, b.x.Priority) {
		return n, ErrOutOfMemory
	}
	return n, err
}
