package exchange

import (
	"errors"
	"io"
	"sync"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// HeldBody is a request body that is in memory, wholly or with its beginning. Exchange.HoldBody makes it the request's
// Body. Reading returns the memory to the budget, unless Keep says otherwise.
type HeldBody struct {
	// IsReleased says that the endpoint should have got the body's length, but gets a stream.
	IsReleased bool

	memory *budget.Account
	rest   io.Reader // the part that the client has yet to send; nil if the body is whole
	size   int64     // bytes in pieces

	mu      sync.Mutex // guards changes of the rest once an upload has begun
	pieces  [][]byte   // the client's own bytes; nil once they are being freed
	edit    replacement
	unread  [][]byte // what is left to read of the edited pieces
	charged int64    // bytes of the memory budget
	isKept  bool
}

// HeldBody returns the request's body if it is held, and else nil. A small body is in Buffered instead.
func (x *Exchange) HeldBody() *HeldBody {
	b, _ := x.Body.(*HeldBody)
	return b
}

// IsWhole reports whether the whole body was read from the client. It is false if b is nil.
func (b *HeldBody) IsWhole() bool { return b != nil && b.rest == nil }

// IsKept reports whether the body can be read again after Rewind. It is false if b is nil.
func (b *HeldBody) IsKept() bool {
	if b == nil {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.isKept
}

// Keep says whether a whole body stays in memory when it has been read. Keep(true) must precede the first read.
// Keep(false) may be called during an upload, and frees what has been read.
func (b *HeldBody) Keep(isKept bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.isKept = isKept
	if !isKept {
		b.pieces = nil
		b.refund(b.charged - sizeOf(b.unread))
	}
}

// Rewind makes the next read begin at the first byte. No read may be in progress.
func (b *HeldBody) Rewind() {
	b.unread = appendRange(b.unread[:0], b.pieces, 0, b.edit.start)
	if len(b.edit.text) > 0 {
		b.unread = append(b.unread, b.edit.text)
	}
	b.unread = appendRange(b.unread, b.pieces, b.edit.end, b.size)
}

// Unread returns the held bytes that have not been read. They are valid until the next read.
func (b *HeldBody) Unread() [][]byte { return b.unread }

// Read implements io.Reader. The last bytes of a whole body come with io.EOF.
func (b *HeldBody) Read(p []byte) (int, error) {
	if len(b.unread) == 0 && b.rest != nil {
		return b.rest.Read(p)
	}
	n := b.readHeld(p)
	if len(b.unread) == 0 && b.rest == nil {
		return n, io.EOF
	}
	return n, nil
}

// ReadArrived implements message.ArrivedReader.
func (b *HeldBody) ReadArrived(p []byte) int {
	if rest, ok := b.rest.(message.ArrivedReader); ok && len(b.unread) == 0 {
		return rest.ReadArrived(p)
	}
	return b.readHeld(p)
}

func (b *HeldBody) readHeld(p []byte) (n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for len(b.unread) > 0 && n < len(p) {
		copied := copy(p[n:], b.unread[0])
		n += copied
		b.unread[0] = b.unread[0][copied:]
		if len(b.unread[0]) == 0 {
			b.unread[0] = nil
			b.unread = b.unread[1:]
		}
	}
	if !b.isKept {
		b.pieces = nil
		b.refund(int64(n))
	}
	return n
}

// refund returns up to n bytes to the memory budget, and everything if nothing is left to read.
func (b *HeldBody) refund(n int64) {
	if len(b.unread) == 0 {
		n = b.charged
	}
	n = max(0, min(n, b.charged))
	b.charged -= n
	b.memory.Add(-n)
}

// readMore reads once from the client into the last piece, which must have room.
func (b *HeldBody) readMore() error {
	last := &b.pieces[len(b.pieces)-1]
	n, err := b.rest.Read((*last)[len(*last):cap(*last)])
	*last = (*last)[:len(*last)+n]
	b.size += int64(n)
	if errors.Is(err, io.EOF) {
		b.rest = nil
		return nil
	}
	return err
}

// hasRoom reports whether the last piece can take another byte.
func (b *HeldBody) hasRoom() bool {
	if len(b.pieces) == 0 {
		return false
	}
	last := b.pieces[len(b.pieces)-1]
	return len(last) < cap(last)
}

// appendRange appends the parts of pieces that hold the bytes from start up to end, without copying the bytes.
func appendRange(dst, pieces [][]byte, start, end int64) [][]byte {
	for _, piece := range pieces {
		size := int64(len(piece))
		if from, to := max(0, start), min(end, size); from < to {
			dst = append(dst, piece[from:to])
		}
		start -= size
		end -= size
	}
	return dst
}

func sizeOf(pieces [][]byte) (size int64) {
	for _, piece := range pieces {
		size += int64(len(piece))
	}
	return size
}
