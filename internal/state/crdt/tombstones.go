package crdt

import (
	"cmp"
	"container/heap"
)

// graves has the tombstones of a Map in the order in which they are dropped: by rank and key. Some of its keys
// have got a value since. It is a heap.
type graves []grave

type grave struct {
	key     string
	version uint64
	rank    uint64 // see Bounds.OldestGraveFirst
}

func (m *Map) addGrave(key string, version uint64) {
	rank := version
	m.buried++
	if m.bounds.OldestGraveFirst {
		rank = m.buried
	}
	heap.Push(&m.graves, grave{key, version, rank})
}

// dropTombstones drops the first tombstones if there are too many.
func (m *Map) dropTombstones() {
	for len(m.entries)-m.live > m.bounds.Graves {
		first := heap.Pop(&m.graves).(grave)
		if m.isTombstone(first) {
			m.remove(first.key, m.entries[first.key])
		}
	}
	if len(m.graves) > 2*(len(m.entries)-m.live)+64 { // most are of keys that have a value again
		m.keepGraves(m.isTombstone)
	}
}

// SweepTombstones drops the tombstones that were there at the last call, too. It is for maps that
// all nodes compare by Digest, which has no tombstones: the others may keep theirs for longer.
func (m *Map) SweepTombstones() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.keepGraves(func(g grave) bool {
		if !m.isTombstone(g) {
			return false
		}
		e := m.entries[g.key]
		if e.swept {
			m.remove(g.key, e)
			return false
		}
		e.swept = true
		m.entries[g.key] = e
		return true
	})
}

func (m *Map) isTombstone(g grave) bool {
	e, ok := m.entries[g.key]
	return ok && e.deleted && e.version == g.version
}

func (m *Map) keepGraves(keep func(grave) bool) {
	var kept graves
	for _, g := range m.graves {
		if keep(g) {
			kept = append(kept, g)
		}
	}
	heap.Init(&kept)
	m.graves = kept
}

// Len implements heap.Interface.
func (g graves) Len() int { return len(g) }

// Less implements heap.Interface.
func (g graves) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(g[i].rank, g[j].rank), cmp.Compare(g[i].key, g[j].key)) < 0
}

// Swap implements heap.Interface.
func (g graves) Swap(i, j int) { g[i], g[j] = g[j], g[i] }

// Push implements heap.Interface.
func (g *graves) Push(x any) { *g = append(*g, x.(grave)) }

// Pop implements heap.Interface.
func (g *graves) Pop() any {
	last := (*g)[len(*g)-1]
	(*g)[len(*g)-1] = grave{}
	*g = (*g)[:len(*g)-1]
	return last
}
