package saved

import (
	"errors"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/owned"
)

// Map is a State whose entries users write and remove. An acknowledged write is on disk and is not lost, and a
// removed entry does not come back. It is safe for concurrent use.
type Map struct {
	*State
	values *owned.Map
	now    func() time.Time

	mu      sync.Mutex      // guards the rest
	behind  time.Time       // the last result of Mesh.BehindSince
	written map[string]bool // the keys that were written here since then
}

// MapConfig describes a Map.
type MapConfig struct {
	File    string // the name in the data directory
	Values  *owned.Map
	Now     func() time.Time
	Changed func() // called after each change, whether it was made here or on another node

	// Merge replaces Values.Merge for a state that also keeps decoded values. It may be nil.
	Merge func(data []byte) error

	// PartRecords, if not zero, has the entries saved in files of that many entries. Such a Map cannot be encrypted,
	// and it calls Changed after every merge.
	PartRecords int
}

// NewMap returns a Map. The node's table of states opens and runs its file.
func NewMap(cfg MapConfig) *Map {
	m := &Map{
		State:  New(cfg.File, mapReplica{cfg.Values, cfg.Merge}, cfg.Changed),
		values: cfg.Values,
		now:    cfg.Now,
	}
	if cfg.PartRecords > 0 {
		m.File = NewFile(Content{
			Name:        cfg.File,
			Merge:       m.apply,
			Interval:    time.Second,
			Records:     mapRecords{m},
			PartRecords: cfg.PartRecords,
			SeenWrites:  cfg.Values.SeenWrites,
			SameKey:     func(_, _ []byte) bool { return true },
		})
		cfg.Values.Watch(m.File.Changed)
	}
	return m
}

// mapRecords implements Records.
type mapRecords struct{ *Map }

func (r mapRecords) AppendRecord(snapshot []byte, key string) []byte {
	return r.values.AppendEntry(snapshot, key)
}

func (r mapRecords) RestoreRecords(snapshot []byte) (keys []string, err error) {
	if err := r.apply(snapshot); err != nil {
		return nil, err
	}
	for e, err := range crdt.Entries(snapshot) {
		if err != nil {
			return nil, err
		}
		keys = append(keys, e.Key)
	}
	return keys, nil
}

type mapReplica struct {
	*owned.Map
	merge func([]byte) error
}

// Merge implements Replica.
func (r mapReplica) Merge(data []byte) error {
	if r.merge != nil {
		return r.merge(data)
	}
	_, err := r.Map.Merge(data)
	return err
}

// BaseDigest implements gossip.ExtendedState.
func (m *Map) BaseDigest() []byte { return m.values.UntrackedDigest() }

// Values returns the entries, for reading.
func (m *Map) Values() *owned.Map { return m.values }

// Put writes a value. Its errors are those of owned.Map.PrepareWrite and File.Commit; Problem converts them.
//
// Writing the current value again usually changes nothing. But a node that may be behind cannot know that its
// value is the current value, so it writes each key once more. That write then beats the changes that the node
// has missed.
func (m *Map) Put(key string, v owned.Value) error {
	var behind time.Time
	err := m.Commit(key, func() ([]byte, error) {
		if since := m.File.mesh.BehindSince; since != nil {
			behind = since()
		}
		return m.values.PrepareWrite(m.now(), key, v, m.isInDoubt(key, behind))
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil && !behind.IsZero() && behind.Equal(m.behind) {
		m.written[key] = true
	}
	return err
}

// isInDoubt reports whether this node has not written key since it fell behind.
func (m *Map) isInDoubt(key string, behind time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !behind.Equal(m.behind) {
		m.behind = behind
		m.written = map[string]bool{}
	}
	return !behind.IsZero() && !m.written[key]
}

// Remove removes a value. source is the caller, as in owned.Value. Errors are as for Put.
func (m *Map) Remove(key, source string) error {
	prepare := func() ([]byte, error) { return m.values.PrepareRemove(m.now(), key, source) }
	err := m.Commit(key, prepare)
	if errors.Is(err, owned.ErrUnknown) { // the mesh may have the entry
		if err = m.File.AwaitStart(); err == nil {
			err = m.Commit(key, prepare)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.written, key)
	return err
}
