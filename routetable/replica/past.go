package replica

import (
	"fmt"
	"slices"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
)

// The table of a version is the result of all changesets up to that version, in the order of their stamps. It is
// computed backwards from the current table. The history may have gaps, because the changesets of people and of
// programs are trimmed separately. So the earlier content of an object counts as known only if the history has
// the write that replaced that content.

// pastObject is what an object was at an earlier version.
type pastObject struct {
	data   []byte     // nil if the object did not exist
	stamp  crdt.Stamp // the write that stored data
	source string     // the owner at that time
}

// past is the difference between the current table and the table of an earlier version.
type past struct {
	changed map[routetable.ID]pastObject // the objects that were written since
	unknown entries                      // current entries whose earlier content the history does not have

	// mayLackDeleted means that deleted objects may be missing in both fields, because neither their
	// tombstones nor their changesets are left.
	mayLackDeleted bool
}

// pastAt returns what has changed since the changeset target.
func (s *state) pastAt(target *changeset) past {
	p := past{changed: map[routetable.ID]pastObject{}}
	gaps := s.gaps()
	at, _ := slices.BinarySearchFunc(s.history, target, (*changeset).compare)
	for _, c := range s.history[at+1:] {
		unseen := newestUnseen(gaps, target, c)
		for _, w := range c.writes {
			if target.stamp.Less(w.replaced) || w.replaced.Less(unseen) {
				continue // what w replaced is newer than target, or may have been overwritten before target
			}
			if known, ok := p.changed[w.ID]; !ok || known.stamp.Less(w.replaced) {
				p.changed[w.ID] = pastObject{data: w.before, stamp: w.replaced, source: w.source}
			}
		}
	}
	for _, c := range s.history[:at+1] { // the author of a later write may not have seen these writes
		for _, w := range c.writes {
			if known, ok := p.changed[w.ID]; ok && !w.stamp.Less(known.stamp) {
				p.changed[w.ID] = pastObject{data: w.data, stamp: w.stamp, source: w.source}
			}
		}
	}
	p.unknown = s.entries.filter(func(e *entry) bool {
		_, known := p.changed[e.ID]
		return !known && target.stamp.Less(e.stamp)
	})
	p.mayLackDeleted = target.stamp.Less(s.floor) && slices.ContainsFunc(gaps, target.stamp.Less)
	return p
}

// gaps returns the changesets that are known to exist but are no longer in the history. Each changeset names the
// previous changeset of its node, so the result has the newest changeset of each gap.
func (s *state) gaps() (gaps []crdt.Stamp) {
	listed := make(map[crdt.Stamp]bool, len(s.history))
	vectors := []map[string]uint64{s.versions}
	for _, c := range s.history {
		listed[c.stamp] = true
		vectors = append(vectors, c.dependsOn)
	}
	for _, versions := range vectors {
		for node, version := range versions {
			if stamp := (crdt.Stamp{Version: version, Node: node}); !listed[stamp] {
				listed[stamp] = true
				gaps = append(gaps, stamp)
			}
		}
	}
	return gaps
}

// newestUnseen returns the newest of the gaps that the author of target had seen and the author of the later
// changeset c had not. It is zero unless the two changesets were made on different sides of a partition.
func newestUnseen(gaps []crdt.Stamp, target, c *changeset) (newest crdt.Stamp) {
	if c.dependsOn[target.stamp.Node] >= target.stamp.Version {
		return newest
	}
	for _, gap := range gaps {
		if target.dependsOn[gap.Node] >= gap.Version && c.dependsOn[gap.Node] < gap.Version && newest.Less(gap) {
			newest = gap
		}
	}
	return newest
}

// tooOld returns the error for a version whose table cannot be computed.
func tooOld(target *changeset) error {
	return fmt.Errorf("version %s is %w", target.stamp, ErrTooOld)
}
