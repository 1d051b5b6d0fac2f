package crdt

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"maps"
	"runtime"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"
)

// A Refusal is an error of Merge or Delta: the reason why their input was rejected.
type Refusal struct{ kind, text string }

// Error implements error.
func (r *Refusal) Error() string { return r.text }

// Kind returns the reason as one word, to label metrics.
func (r *Refusal) Kind() string { return r.kind }

// Errors of Merge and Delta.
var (
	ErrMalformed   = &Refusal{"malformed", "malformed"}
	ErrTooMany     = &Refusal{"too_many", "more entries than allowed"}
	ErrTooLarge    = &Refusal{"too_big", "larger than allowed"}
	ErrTooFarAhead = &Refusal{"too_far_ahead", "version too far ahead"}
)

// ErrEnded is returned by the check of a Map for a value whose time is over. Merge skips it and
// reports no error: another replica just drops it later.
var ErrEnded = &Refusal{"ended", "its time is over"}

// LeftOut is returned by Merge if some entries were rejected and the others merged. It
// wraps the reason for the first one.
type LeftOut struct {
	Entries int
	err     error
}

// Error implements error.
func (l *LeftOut) Error() string {
	return fmt.Sprintf("%d entries rejected, the first one: %v", l.Entries, l.err)
}

// Unwrap returns why the first entry was rejected.
func (l *LeftOut) Unwrap() error { return l.err }

// Partial reports that the other entries were merged.
func (l *LeftOut) Partial() bool { return true }

func (l *LeftOut) add(err error) {
	l.Entries++
	if l.err == nil {
		l.err = err
	}
}

// Bounds limit the size of a Map, so that other nodes cannot make it grow without end.
type Bounds struct {
	Entries int // keys with a value

	// Graves is the number of tombstones: deleted keys, remembered so that an old value does not
	// return. 0 = keys are only dropped, and deletions by other replicas are ignored.
	Graves int

	// OldestGraveFirst drops tombstones in the order in which they arrived here. It is for maps that are
	// compared by Digest, which has no tombstones. By default tombstones with low versions are dropped first,
	// so that all replicas keep the same tombstones and have the same Summary.
	OldestGraveFirst bool

	Key   int // bytes
	Value int // bytes
	// Bytes bounds the total size of all values. Zero means no limit.
	Bytes int

	// MinGroups is the fewest groups that a Summary has. It is zero or a power of two. A peer can divide its answer only
	// between groups, so without MinGroups an empty replica gets all entries in one message.
	MinGroups int
}

// A forged entry with the highest possible version could never be overwritten by its
// owner. So a version may be at most versionJump above the newest one seen, or
// maxFirstVersion if that is more. A node that has just started accepts more, so that it
// can still join a mesh with such entries. Owners start at incarnation << 32.
const (
	maxFirstVersion = 1 << 56
	versionJump     = 1 << 32
)

// A Map is a replicated map of opaque values. Each key has one writer, its owner, which
// increments the version with each write. The highest version of a key wins. If two nodes
// write the same version, because both take themselves for the owner, the greater bytes
// win, so that all replicas agree. Any node may delete a key: that removes its current
// value, but no newer one. What ends by itself, at the same time on all nodes, is dropped instead.
//
// A Map implements gossip.State except for Merge, which also returns the changed keys. Its
// methods may be called from several goroutines at once.
type Map struct {
	bounds Bounds
	check  func(key string, value []byte) error

	watch func(key string) // may be nil

	mu      sync.Mutex // guards the rest
	entries map[string]entry
	most    int    // entries since the map was last made anew
	graves  graves // the tombstones in entries
	live    int
	// bytes is the total size of all values.
	bytes    int
	newest   uint64              // highest version seen
	merged   bool                // Merge has succeeded once
	unsent   []string            // keys whose entry Changes has not returned yet, oldest first
	isUnsent map[string]struct{} // the same keys as a set
	digest   []byte              // nil if entries have changed since it was computed
	groups   []uint64            // hashes for Summary; nil until it is called

	shortDigest []byte // nil if entries have changed since it was computed
	nextPart    int    // the group with which the next partial Delta begins

	buried uint64     // counts the tombstones that were ever added
	seen   seenWrites // nil unless the Map is tracked
	// lastID identifies the last write that was made here.
	lastID writeID

	// These fields are zero unless the Map is expiring.
	expiry  Expiry
	horizon uint64 // the latest end of a forgotten writer
	cutoff  uint64 // the horizon, as far as it has passed by the clock of this replica
}

type entry struct {
	id      writeID // zero unless the Map is tracked
	version uint64
	deleted bool
	swept   bool   // a tombstone that SweepTombstones has seen
	sum     uint32 // hash of value, to distinguish two values with the same version
	value   []byte // never modified
}

func newEntry(version uint64, value []byte) entry {
	return entry{version: version, value: value, sum: uint32(xxhash.Sum64(value))} // the lower half will do
}

// supersedes reports whether e replaces o. This is a total order, so replicas agree in
// whatever order they merge.
func (e entry) supersedes(o entry) bool {
	if c := cmp.Compare(e.version, o.version); c != 0 {
		return c > 0
	}
	if e.deleted != o.deleted {
		return e.deleted
	}
	return bytes.Compare(e.value, o.value) > 0
}

// sameWrite reports whether two entries are equal except for their IDs, which differ if both replicas received
// the entry without an ID.
func (e entry) sameWrite(o entry) bool {
	return e.version == o.version && e.deleted == o.deleted && e.sum == o.sum
}

// NewMap returns an empty Map. check returns an error for values that this node cannot
// decode. It is called for values from other nodes only.
func NewMap(bounds Bounds, check func(key string, value []byte) error) *Map {
	return &Map{bounds: bounds, check: check, entries: map[string]entry{}, isUnsent: map[string]struct{}{}}
}

// Watch has changed called with each key whose value or tombstone is written or dropped. It must be called before the
// Map is used. changed must not use the Map.
func (m *Map) Watch(changed func(key string)) { m.watch = changed }

func (m *Map) notify(key string) {
	if m.watch != nil {
		m.watch(key)
	}
}

// Put writes value with a version above floor and above all versions of the key seen so
// far. It reports whether the value has changed; writing the same value again changes
// nothing. Put keeps value.
func (m *Map) Put(key string, floor uint64, value []byte) (changed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	old, ok := m.entries[key]
	isCurrent := ok && !old.deleted && old.version > floor
	if isCurrent && bytes.Equal(old.value, value) {
		return false
	}
	m.write(key, newEntry(m.nextVersion(key, floor), value))
	return true
}

// Delete deletes the current value of key on all nodes. If the owner has written a newer
// version elsewhere, that version stays.
func (m *Map) Delete(key string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if old, ok := m.entries[key]; ok && !old.deleted {
		version := old.version
		if m.seen != nil {
			version = m.nextVersion(key, 0)
		}
		m.write(key, entry{version: version, deleted: true})
		m.dropTombstones()
	}
}

// write stores an entry that was made here.
func (m *Map) write(key string, e entry) {
	e.id = m.nextID()
	m.set(key, e)
	m.markSeen(e, e.version)
}

// Get returns the value of key. It must not be modified.
func (m *Map) Get(key string) (value []byte, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e, ok := m.entries[key]
	return e.value, ok && !e.deleted
}

// Version returns the version of key, even if it is deleted; 0 if the key is unknown.
func (m *Map) Version(key string) uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.entries[key].version
}

// All yields the keys in order with their values. It is a snapshot of the moment of the
// call.
func (m *Map) All() iter.Seq2[string, []byte] {
	m.mu.Lock()
	snapshot := maps.Clone(m.entries)
	m.mu.Unlock()
	return func(yield func(string, []byte) bool) {
		for _, key := range slices.Sorted(maps.Keys(snapshot)) {
			if e := snapshot[key]; !e.deleted && !yield(key, e.value) {
				return
			}
		}
	}
}

// Each calls do for each key with a value, in any order. If do returns false, the key is dropped.
// do must not use the Map.
func (m *Map) Each(do func(key string, value []byte) (keep bool)) {
	m.each(func(key string, e entry) {
		if !e.deleted && !do(key, e.value) {
			m.remove(key, e)
		}
	})
}

// Snapshot returns all entries, encoded for Merge, in any order.
func (m *Map) Snapshot() (data []byte) {
	m.mu.Lock()
	if m.seen != nil {
		data, _ = m.encodeSeen(nil)
		data = appendGroups(data, []byte{1})
	}
	m.mu.Unlock()
	size := 0 // a slice that grows step by step would leave four times its size as garbage
	m.each(func(key string, e entry) { size += len(key) + len(e.value) + recordOverhead })
	data = slices.Grow(data, size)
	m.each(func(key string, e entry) { data = appendRecord(data, e.record(key)) })
	return data
}

// AppendEntry appends the value or the tombstone of key to data, encoded for Merge. It appends nothing if the key is
// unknown.
func (m *Map) AppendEntry(data []byte, key string) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e, ok := m.entries[key]; ok {
		return appendRecord(data, e.record(key))
	}
	return data
}

// letOthersIn is called in each step of a loop over many entries, which is allowed while they change. Other
// calls get the lock now and then: a node that does not send its messages in time would count as failed.
func (m *Map) letOthersIn(steps *int) {
	*steps++
	if *steps%1000 == 0 {
		m.mu.Unlock()
		runtime.Gosched()
		m.mu.Lock()
	}
}

// each calls do for each entry, with m.mu locked. Entries that come or go meanwhile may be left out.
func (m *Map) each(do func(key string, e entry)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	steps := 0
	for key := range m.entries {
		m.letOthersIn(&steps)
		if e, ok := m.entries[key]; ok {
			do(key, e)
		}
	}
}

// Drop removes key here and leaves no tombstone. Other replicas keep it until they drop it too, so
// the check must reject it from then on.
func (m *Map) Drop(key string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e, ok := m.entries[key]; ok {
		m.remove(key, e)
	}
}

// set stores e, which supersedes the current entry, and marks it as unsent.
func (m *Map) set(key string, e entry) {
	if old, ok := m.entries[key]; ok {
		m.discount(key, old)
	}
	m.flip(key, e)
	if e.deleted {
		m.addGrave(key, e.version)
	} else {
		m.live++
		m.bytes += len(e.value)
	}
	m.entries[key] = e
	m.notify(key)
	m.most = max(m.most, len(m.entries))
	m.digest = nil
	m.shortDigest = nil
	m.newest = max(m.newest, e.version)
	if _, ok := m.isUnsent[key]; !ok {
		m.isUnsent[key] = struct{}{}
		m.unsent = append(m.unsent, key)
	}
}

// remove removes e, the entry of key.
func (m *Map) remove(key string, e entry) {
	m.discount(key, e)
	delete(m.entries, key)
	m.notify(key)
	m.digest = nil
	m.shortDigest = nil
	if len(m.entries) < m.most/8 { // a Go map never shrinks
		m.most = 0
		m.entries = maps.Collect(maps.All(m.entries))
	}
}

func (m *Map) discount(key string, e entry) {
	m.flip(key, e)
	m.markSeen(e, m.newest) // in case the bounds of the set have pushed it out
	if !e.deleted {
		m.live--
		m.bytes -= len(e.value)
	}
}

// Digest returns all keys that have a value, with their versions. Replicas with equal values have
// equal digests.
func (m *Map) Digest() []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.digest == nil {
		b := []byte{}
		for _, key := range slices.Sorted(maps.Keys(m.entries)) {
			if e := m.entries[key]; !e.deleted {
				b = appendRecord(b, record{key: key, version: e.version, sum: e.sum})
			}
		}
		m.digest = b
	}
	return m.digest
}

// Delta returns the entries that the replica with this digest lacks or has an older
// version of; nil if there are none. A nil digest returns all entries. digest may also be a
// ShortDigest: then the result may have more entries than necessary, and ends after about
// PartSize bytes.
func (m *Map) Delta(digest []byte) ([]byte, error) {
	if summary, ok := summaryIn(digest); ok {
		return m.deltaFor(digest, summary)
	}
	theirs := map[string]record{}
	for r, err := range records(digest) {
		if err != nil {
			return nil, fmt.Errorf("read digest: %w", err)
		}
		if len(theirs) >= 2*(m.bounds.Entries+m.bounds.Graves) { // a peer may have higher limits
			return nil, fmt.Errorf("read digest: %w", ErrTooMany)
		}
		theirs[r.key] = r
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var b []byte
	for _, key := range slices.Sorted(maps.Keys(m.entries)) {
		e := m.entries[key]
		t, ok := theirs[key]
		same := t.version == e.version && t.deleted == e.deleted && t.sum == e.sum
		isMissing := !ok && (!e.deleted || digest == nil)
		isOutdated := ok && e.version >= t.version && !same
		if isMissing || isOutdated {
			b = appendRecord(b, e.record(key))
		}
	}
	return b, nil
}

// Changes returns the entries that changed since the last call, oldest first, in at most
// limit bytes; nil if none is left. An entry larger than limit is skipped and oversized is
// true.
func (m *Map) Changes(limit int) (data []byte, oversized bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(m.unsent) > 0 {
		key := m.unsent[0]
		if e, ok := m.entries[key]; ok {
			grown := appendRecord(data, e.record(key))
			switch {
			case len(grown) <= limit:
				data = grown
			case len(data) > 0:
				return data, oversized
			default:
				oversized = true
			}
		}
		m.unsent = m.unsent[1:]
		delete(m.isUnsent, key)
	}
	// Both may have been large, so their memory is released.
	m.unsent = nil
	m.isUnsent = map[string]struct{}{}
	return data, oversized
}

func (e entry) record(key string) record {
	return record{key: key, version: e.version, deleted: e.deleted, value: e.value, id: e.id}
}
