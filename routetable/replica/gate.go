package replica

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

// Gate decides whether a Store serves a new table. While it does not, the old table stays in
// service and the state is replicated as usual. The methods are called under the lock of the
// Store and must not call it.
type Gate interface {
	// Waits reports whether the table is not to be served yet.
	Waits(t NewTable) bool
	// Taking is called before the table is compiled and served.
	Taking(t NewTable)
	// IsSetAside reports whether a node is known to have set the table with this newest changeset
	// aside, because it ended its process. Others are told so together with the table.
	IsSetAside(newest crdt.Stamp) bool
	// Warned is called before Waits if the sender of the table says that it is set aside.
	Warned(t NewTable)
}

// SetGate sets the gate for later changes.
func (s *Store) SetGate(g Gate) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.gate = g
}

// waits reports whether the table of next is not to be served yet. The caller holds mu.
func (s *Store) waits(next *state) bool {
	return s.gate != nil && s.gate.Waits(NewTable{next, s.served})
}

// warn passes on that the sender of next has said that a table is set aside, if next is that
// table and not in service. The caller holds mu.
func (s *Store) warn(next *state, setAside crdt.Stamp) {
	if s.gate != nil && setAside == next.newest() && !s.served.includes(setAside) {
		s.gate.Warned(NewTable{next, s.served})
	}
}

// Waiting returns the table that is not served yet, if there is one.
func (s *Store) Waiting() (t NewTable, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return NewTable{s.state, s.served}, s.state != s.served
}

// Reconsider serves the table that waits, if the gate now allows it.
func (s *Store) Reconsider() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state != s.served && !s.waits(s.state) {
		s.publish(s.state, nil)
	}
}

// Newest returns the newest changeset and the digest of the replicated content. They are those
// of Table unless that table waits.
func (s *Store) Newest() (stamp crdt.Stamp, digest string) {
	st := s.currentState()
	return st.newest(), st.contentDigest
}

// Checkpoint is the state of a table in service. Equal ones are of the same table.
type Checkpoint struct{ state *state }

// Served returns the state of the table in service.
func (s *Store) Served() Checkpoint {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Checkpoint{s.served}
}

// Snapshot encodes the state for Restore.
func (c Checkpoint) Snapshot() []byte { return c.state.snapshot() }

// Version returns the version of the table.
func (c Checkpoint) Version() uint64 { return c.state.newest().Version }

// Changesets returns the version of the newest changeset of each node. It must not be modified.
func (c Checkpoint) Changesets() map[string]uint64 { return c.state.versions }

// WritesSince returns the writes of the table that are newer than these changesets.
func (c Checkpoint) WritesSince(changesets map[string]uint64) Writes {
	return c.state.writesSince(changesets)
}

// NewTable is a table that a Store is about to serve.
type NewTable struct{ next, served *state }

// Digest returns the digest of the table.
func (t NewTable) Digest() string { return t.next.contentDigest }

// Newest returns the stamp of the newest changeset.
func (t NewTable) Newest() crdt.Stamp { return t.next.newest() }

// Served returns the state of the table that is still in service.
func (t NewTable) Served() Checkpoint { return Checkpoint{t.served} }

// WritesSince returns the writes of the table that are newer than these changesets.
func (t NewTable) WritesSince(changesets map[string]uint64) Writes {
	return t.next.writesSince(changesets)
}

// Brings reports whether the table has all of these writes, and the one in service has not.
func (t NewTable) Brings(w Writes) bool {
	return t.next.has(w) && (t.served == nil || !t.served.has(w))
}

// Replaces reports whether an object of these writes has been written again since.
func (t NewTable) Replaces(w Writes) bool {
	return !t.next.has(w) && !slices.ContainsFunc(w, func(c Write) bool { return !t.next.includes(c.Stamp) })
}

// Writes are the writes that one table has and another has not, by changeset, the newest first.
type Writes []Write

// Write counts the objects whose last write is from a changeset.
type Write struct {
	Stamp   crdt.Stamp
	Objects int
}

// maxWrites limits Writes to the newest changesets. A table can be recognized by a part of them.
const maxWrites = 32

func (s *state) writesSince(changesets map[string]uint64) (all Writes) {
	objects := map[crdt.Stamp]int{}
	for _, e := range s.entries {
		if e.stamp.Version > changesets[e.stamp.Node] {
			objects[e.stamp]++
		}
	}
	for stamp, n := range objects {
		all = append(all, Write{stamp, n})
	}
	slices.SortFunc(all, func(a, b Write) int { return b.Stamp.Compare(a.Stamp) })
	return all[:min(len(all), maxWrites)]
}

// has reports whether s has all of the writes: no object was written again.
func (s *state) has(w Writes) bool {
	objects := make(map[crdt.Stamp]int, len(w))
	for _, c := range w {
		objects[c.Stamp] = 0
	}
	for _, e := range s.entries {
		if n, ok := objects[e.stamp]; ok {
			objects[e.stamp] = n + 1
		}
	}
	return len(w) > 0 && !slices.ContainsFunc(w, func(c Write) bool { return objects[c.Stamp] != c.Objects })
}

// String returns the writes for ParseWrites, as OBJECTS:VERSION@NODE, separated by spaces.
func (w Writes) String() string {
	all := make([]string, len(w))
	for i, c := range w {
		all[i] = strconv.Itoa(c.Objects) + ":" + c.Stamp.String()
	}
	return strings.Join(all, " ")
}

// ParseWrites parses what String returns.
func ParseWrites(text string) (all Writes, err error) {
	for part := range strings.FieldsSeq(text) {
		objects, changeset, _ := strings.Cut(part, ":")
		n, err := strconv.Atoi(objects)
		if err != nil || n < 1 {
			return nil, fmt.Errorf("%q is not OBJECTS:VERSION@NODE", part)
		}
		stamp, err := crdt.ParseStamp(changeset)
		if err != nil {
			return nil, err
		}
		all = append(all, Write{stamp, n})
	}
	return all, nil
}
