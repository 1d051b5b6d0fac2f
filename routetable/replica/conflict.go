package replica

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
)

// Conflict is a pair of different writes that replaced the same version of an object,
// because neither author had seen the other's write. Nodes with the same history find the
// same conflicts.
type Conflict struct {
	Kind, Name    string
	Winner, Loser crdt.Stamp
	WinnerData    json.RawMessage // nil = deleted
	LoserData     json.RawMessage // nil = deleted

	// Resolved means that the object was written again by an author who had seen both
	// writes. A partial repair does not count.
	Resolved bool
}

// Conflicts returns the conflicts in the history.
func (s *Store) Conflicts() []Conflict { return s.currentState().conflicts() }

// fork identifies writes that replaced the same version of an object.
type fork struct {
	routetable.ID
	replaced crdt.Stamp
}

// findConflicts returns the conflicts in the order of the history.
func (s *state) findConflicts() []Conflict {
	if s.isSequential() {
		return nil // the usual case: no edits were made concurrently
	}
	branches := map[fork][]write{}
	after := map[crdt.Stamp]map[string]uint64{}
	var parted []fork
	for _, c := range s.history {
		if !c.isPartialRepair() {
			after[c.stamp] = c.dependsOn
		}
		for _, w := range c.writes {
			f := fork{w.ID, w.replaced}
			branches[f] = append(branches[f], w)
			if len(branches[f]) == 2 {
				parted = append(parted, f)
			}
		}
	}
	var out []Conflict
	for _, f := range parted {
		winner := slices.MaxFunc(branches[f], func(a, b write) int {
			return newestDescendant(branches, a).Compare(newestDescendant(branches, b))
		})
		versions := map[string]uint64{}
		if e := s.entries.get(f.ID); e != nil {
			versions = after[e.stamp]
		}
		for _, loser := range branches[f] {
			haveSameContent := loser.deleted() == winner.deleted() && bytes.Equal(loser.data, winner.data)
			if loser.stamp == winner.stamp || haveSameContent {
				continue
			}
			out = append(out, Conflict{
				Kind:       f.Kind,
				Name:       f.Name,
				Winner:     winner.stamp,
				Loser:      loser.stamp,
				WinnerData: routetable.PlainJSON(winner.Kind, winner.data),
				LoserData:  routetable.PlainJSON(loser.Kind, loser.data),
				Resolved: versions[winner.stamp.Node] >= winner.stamp.Version &&
					versions[loser.stamp.Node] >= loser.stamp.Version,
			})
		}
	}
	return out
}

// isSequential reports whether each author had seen all earlier changesets, so that there can
// be no conflict.
func (s *state) isSequential() bool {
	earlier := map[string]uint64{} // the newest changeset of each node so far
	for _, c := range s.history {
		for node, version := range earlier {
			if c.dependsOn[node] < version {
				return false
			}
		}
		earlier[c.stamp.Node] = c.stamp.Version
	}
	return true
}

// newestDescendant returns the stamp of the newest write that is based on w. The branch with the newest
// write wins.
func newestDescendant(branches map[fork][]write, w write) crdt.Stamp {
	newest := w.stamp
	for _, next := range branches[fork{w.ID, w.stamp}] {
		if t := newestDescendant(branches, next); newest.Less(t) {
			newest = t
		}
	}
	return newest
}
