package tcpproxy

import (
	"io"
	"sync"

	"github.com/meshgw/meshgw/dataplane/budget"
)

const (
	smallSize  = 4 << 10
	largeSize  = 128 << 10
	recordSize = 16 << 10 // the largest TLS record
)

var (
	smallBuffers = sync.Pool{New: func() any { return new([smallSize]byte) }}
	largeBuffers = sync.Pool{New: func() any { return new([largeSize]byte) }}
)

// buffer is the buffer of one direction. It is large only while data arrives in bulk and the memory budget has room.
type buffer struct {
	small      *[smallSize]byte
	large      *[largeSize]byte // nil while the buffer is small
	memory     *budget.Account
	owesRecord *bool // see Side.OwesRecord
}

func newBuffer(memory *budget.Account, owesRecord *bool) buffer {
	small := smallBuffers.Get().(*[smallSize]byte) // the pool holds nothing else
	return buffer{small: small, memory: memory, owesRecord: owesRecord}
}

// readFrom returns the next piece of src, which is valid until the next call.
func (b *buffer) readFrom(src io.Reader) ([]byte, error) {
	if b.large != nil {
		n, err := src.Read(b.large[:])
		return b.large[:n], err
	}
	n, err := src.Read(b.small[:])
	if n == smallSize && *b.owesRecord {
		*b.owesRecord = false
		b.memory.Add(recordSize)
	}
	if n == smallSize && b.memory.TakeOptional(largeSize) {
		b.large = largeBuffers.Get().(*[largeSize]byte) // the pool holds nothing else
	}
	return b.small[:n], err
}

func (b *buffer) shrink() {
	if b.large != nil {
		largeBuffers.Put(b.large)
		b.large = nil
		b.memory.Add(-largeSize)
	}
}

func (b *buffer) release() {
	b.shrink()
	smallBuffers.Put(b.small)
}
