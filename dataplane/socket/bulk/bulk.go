// Package bulk lends large buffers and pipes to bodies that arrive fast, so that they need fewer system calls and copies.
//
// A buffer is lent for a single write. The caller fills it only with data that has already arrived, and the
// buffer is no longer than the free space of the receiving socket. A slow sender or receiver therefore does
// not hold a buffer while it stalls. A receiver that is known to be slow gets no buffer at all.
package bulk

import (
	"net"
	"sync"

	"github.com/meshgw/meshgw/dataplane/socket"
)

// Size is the length of the longest buffer, and what every buffer counts for in the memory budget.
const Size = 256 << 10

var buffers = sync.Pool{New: func() any { return new([Size]byte) }}

// Memory is the memory budget, or the account of a request.
type Memory interface {
	TakeOptional(n int64) bool
	Add(n int64)
}

// Buffer is a borrowed buffer.
type Buffer struct {
	Bytes  []byte
	memory Memory
}

// Take borrows a buffer of at least the given length for a write to the connection to. It reports false if the
// socket or the memory budget has no room. Otherwise the caller must call Release after the write.
func Take(to net.Conn, least int, memory Memory) (Buffer, bool) {
	n := min(Size, room(socket.Unwrap(to)))
	if n < least || !memory.TakeOptional(Size) {
		return Buffer{}, false
	}
	return Buffer{Bytes: buffers.Get().(*[Size]byte)[:n], memory: memory}, true // the pool holds nothing else
}

// room returns how much a single write to the socket may carry.
func room(to net.Conn) int {
	if tcp, ok := to.(*socket.Conn); ok {
		return tcp.BulkRoom()
	}
	return socket.SendRoom(socket.Raw(to))
}

// Release gives the buffer back.
func (b Buffer) Release() {
	buffers.Put((*[Size]byte)(b.Bytes[:Size]))
	b.memory.Add(-Size)
}
