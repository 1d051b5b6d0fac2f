package quota

import (
	"iter"
	"sync/atomic"
)

// index is a hash table from keys to entries with open addressing and linear probing:
// a lookup costs one cache miss instead of the five of a map. get needs no lock. It may
// miss an entry that is being added or moved, but never returns the entry of another
// key. All other methods need the shard's lock; under it get is exact.
type index struct {
	cells atomic.Pointer[[]cell] // a power of two; at least an eighth is free
	count int
	// cursor is the position at which the method all continues.
	cursor int
}

// cell is free if entry is nil.
type cell struct {
	key   atomic.Uint64
	entry atomic.Pointer[entry]
}

func (s *cell) put(e *entry) {
	s.entry.Store(e)
	s.key.Store(uint64(e.key))
}

const minCells = 8

// firstCell is where the search for k begins. The low bits have selected the shard.
func firstCell(k Key, slots []cell) int { return int(uint64(k) >> 32 & uint64(len(slots)-1)) }

func (x *index) get(k Key) *entry {
	p := x.cells.Load()
	if p == nil {
		return nil
	}
	slots := *p
	for i := firstCell(k, slots); ; i = (i + 1) & (len(slots) - 1) {
		e := slots[i].entry.Load()
		if e == nil {
			return nil
		}
		if slots[i].key.Load() == uint64(k) && e.key == k {
			return e
		}
	}
}

// put adds e, whose key must be new.
func (x *index) put(e *entry) {
	x.grow()
	place(*x.cells.Load(), e)
	x.count++
}

func place(slots []cell, e *entry) {
	i := firstCell(e.key, slots)
	for slots[i].entry.Load() != nil {
		i = (i + 1) & (len(slots) - 1)
	}
	slots[i].put(e)
}

// grow makes room for one more entry.
func (x *index) grow() {
	var old []cell
	if p := x.cells.Load(); p != nil {
		old = *p
	}
	if x.count >= len(old)*7/8 {
		x.resize(old, max(minCells, 2*len(old)))
	}
}

// shrink frees memory if few entries are left.
func (x *index) shrink() {
	if p := x.cells.Load(); p != nil && len(*p) > minCells && x.count < len(*p)/16 {
		x.resize(*p, max(minCells, len(*p)/8))
	}
}

func (x *index) resize(old []cell, size int) {
	next := make([]cell, size)
	for i := range old {
		if e := old[i].entry.Load(); e != nil {
			place(next, e)
		}
	}
	x.cells.Store(&next)
}

// remove removes e, which must be there. Entries behind it move up if a search would
// otherwise stop at the gap.
func (x *index) remove(e *entry) {
	slots := *x.cells.Load()
	mask := len(slots) - 1
	free := firstCell(e.key, slots)
	for slots[free].entry.Load() != e {
		free = (free + 1) & mask
	}
	for i := (free + 1) & mask; ; i = (i + 1) & mask {
		next := slots[i].entry.Load()
		if next == nil {
			break
		}
		if (i-firstCell(next.key, slots))&mask >= (i-free)&mask {
			slots[free].put(next)
			free = i
		}
	}
	slots[free].entry.Store(nil)
	x.count--
}

// all yields every entry, each time from where the last walk ended. The index must not
// change meanwhile.
func (x *index) all() iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		p := x.cells.Load()
		if p == nil {
			return
		}
		slots := *p
		for range slots {
			x.cursor = (x.cursor + 1) & (len(slots) - 1)
			if e := slots[x.cursor].entry.Load(); e != nil && !yield(e) {
				return
			}
		}
	}
}
