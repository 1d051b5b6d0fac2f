package replica

import (
	"maps"
	"slices"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

// Limits of the history. Each one drops the oldest items first. So it does not matter
// whether nodes drop before or after they merge, and replicas stay equal.
const (
	maxTombstones   = 10_000
	maxHistory      = 50
	maxHistoryBytes = 16 << 20
	maxAuthors      = 1024
)

// Limits of the teams' history. With the bounds for all teams together, a full table with all its history still fits
// in one gossip message. At these two bounds, a node may drop a changeset for which a later change makes room again.
// It then gets that changeset back when it compares its state with a node that has kept it.
const (
	maxTeamHistory         = 10
	maxTeamHistoryBytes    = 128 << 10
	maxHistoryOfTeams      = 2500
	maxHistoryBytesOfTeams = 8 << 20
)

// Limits of the table. After a partition both sides may have reached them, so a merged
// table may be twice as large. With its history it still fits in one gossip message, in
// which a new node gets it.
const (
	MaxObjects    = 100_000  // including tombstones
	maxTableBytes = 20 << 20 // sum of the JSON of all objects
)

// checkSize returns an error if the state exceeds the limits multiplied by times.
func (s *state) checkSize(times int) error {
	size := s.size()
	if len(s.entries) > times*MaxObjects || size > times*maxTableBytes {
		return wireErrorf("too_big", "a table of %d objects, %d bytes", len(s.entries), size)
	}
	return nil
}

// size returns the total size of all objects.
func (s *state) size() (bytes int) {
	for _, e := range s.entries {
		bytes += len(e.data) + len(e.unknown)
	}
	return bytes
}

// maybeTrimmed reports whether the entry for an author with this version may have been dropped
// from the version vector.
func (s *state) maybeTrimmed(version uint64) bool {
	if len(s.versions) < maxAuthors {
		return false
	}
	for _, v := range s.versions {
		if v < version {
			return false
		}
	}
	return true
}

// addToHistory adds changesets to the history, unless they are too old. It reports whether the
// history changed.
func (s *state) addToHistory(all ...*changeset) bool {
	before := slices.Clone(s.history)
	for _, c := range all {
		if i, found := slices.BinarySearchFunc(s.history, c, (*changeset).compare); !found {
			s.history = slices.Insert(s.history, i, c)
		}
	}
	s.trimHistory()
	return !slices.Equal(s.history, before)
}

// trim drops the oldest tombstones and the oldest entries of the version vector.
func (s *state) trim() {
	tombs := s.entries.filter((*entry).deleted)
	if n := len(tombs) - maxTombstones; n > 0 {
		byAge := slices.SortedFunc(slices.Values(tombs), func(a, b *entry) int { return a.stamp.Compare(b.stamp) })
		s.raise(byAge[n-1].stamp)
	}
	s.entries = s.entries.without(tombs.filter(func(e *entry) bool { return e.stamp.Compare(s.floor) <= 0 }))
	if n := len(s.versions) - maxAuthors; n > 0 {
		oldest := slices.SortedFunc(maps.Keys(s.versions), func(a, b string) int {
			return crdt.Stamp{Version: s.versions[a], Node: a}.Compare(crdt.Stamp{Version: s.versions[b], Node: b})
		})
		for _, node := range oldest[:n] {
			delete(s.versions, node)
		}
	}
}
