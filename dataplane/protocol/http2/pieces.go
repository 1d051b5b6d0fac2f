package http2

import "sync"

const (
	smallPiece = 1 << 10 // most gRPC messages fit, and most waiting streams have little data
	largePiece = maxFrame
)

// piece is a part of a received body.
type piece struct {
	next *piece
	r, w int // unread bytes: mem[r:w]
	mem  []byte
}

var (
	smallPieces = sync.Pool{New: func() any { return &piece{mem: make([]byte, smallPiece)} }}
	largePieces = sync.Pool{New: func() any { return &piece{mem: make([]byte, largePiece)} }}
)

// pieces is a queue of bytes.
type pieces struct {
	first, last *piece
	size        int
	taken       int // bytes of the first piece that next has returned, and that are still in use
}

// add appends a copy of b.
func (q *pieces) add(b []byte) {
	q.size += len(b)
	for len(b) > 0 {
		if q.last == nil || q.last.w == len(q.last.mem) {
			q.grow(len(b))
		}
		n := copy(q.last.mem[q.last.w:], b)
		q.last.w += n
		b = b[n:]
	}
}

func (q *pieces) grow(n int) {
	pool := &largePieces
	if n <= smallPiece {
		pool = &smallPieces
	}
	p := pool.Get().(*piece)
	p.next = nil
	p.r = 0
	p.w = 0
	if q.last == nil {
		q.first = p
	} else {
		q.last.next = p
	}
	q.last = p
}

// next returns up to n bytes. They are valid until the next call of next or drop.
func (q *pieces) next(n int) []byte {
	q.done()
	p := q.first
	b := p.mem[p.r:min(p.w, p.r+n)]
	q.taken = len(b)
	q.size -= len(b)
	return b
}

// done frees what next has returned last.
func (q *pieces) done() {
	if q.taken == 0 {
		return
	}
	p := q.first
	p.r += q.taken
	q.taken = 0
	if p.r < p.w {
		return
	}
	q.first = p.next
	if q.first == nil {
		q.last = nil
	}
	p.free()
}

// drop empties the queue.
func (q *pieces) drop() {
	for p := q.first; p != nil; {
		next := p.next
		p.free()
		p = next
	}
	*q = pieces{}
}

func (p *piece) free() {
	p.next = nil
	if len(p.mem) == smallPiece {
		smallPieces.Put(p)
	} else {
		largePieces.Put(p)
	}
}
