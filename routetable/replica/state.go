package replica

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
	"sync"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
)

// state is everything that a Store replicates. It is immutable once it is published. It has many
// methods: each reads or prepares a part of the next state, which is published as a whole.
type state struct {
	entries  entries
	floor    crdt.Stamp        // tombstones up to it are dropped
	versions map[string]uint64 // version vector: the newest changeset applied from each node
	history  []*changeset      // the oldest first

	blocked map[crdt.Stamp]*changeset // changesets that arrived before one they depend on; not replicated

	derived // computed from the fields above
}

// derived has values that are computed once, when the state is complete.
type derived struct {
	digest        []byte
	contentDigest string // Table.Digest

	conflicts func() []Conflict // computed on first use
	programs  func() []Source   // computed on first use
	deltas    *deltaCache
}

// finish computes the derived values.
func (s *state) finish() *state {
	s.digest = s.encodeDigest()
	s.contentDigest = routetable.Digest(s.contents)
	s.conflicts = sync.OnceValue(s.findConflicts)
	s.programs = sync.OnceValue(s.findPrograms)
	s.deltas = new(deltaCache)
	return s
}

func newState() *state {
	return &state{versions: map[string]uint64{}, blocked: map[crdt.Stamp]*changeset{}}
}

func (s *state) clone() *state {
	return &state{
		entries:  s.entries,
		floor:    s.floor,
		versions: maps.Clone(s.versions),
		history:  slices.Clone(s.history),
		blocked:  maps.Clone(s.blocked),
	}
}

// put adds those of some entries that are newer than the present ones. It reports whether there were any.
func (s *state) put(some entries) bool {
	newer := some.filter(func(e *entry) bool {
		if old := s.entries.get(e.ID); old != nil {
			return e.newer(old)
		}
		return !s.forgot(e.stamp)
	})
	s.entries = s.entries.with(newer)
	return len(newer) > 0
}

// join merges another state. whole means that o is a complete state and not a delta. It
// reports whether anything changed, and returns the live objects that were removed because
// the other node has deleted them and dropped the tombstones.
func (s *state) join(o *state, whole bool) (changed bool, dropped []*entry) {
	if whole {
		gone := s.entries.filter(func(e *entry) bool { return o.forgot(e.stamp) && o.entries.get(e.ID) == nil })
		s.entries = s.entries.without(gone)
		changed = len(gone) > 0
		dropped = gone.filter(func(e *entry) bool { return !e.deleted() })
	}
	changed = s.put(o.entries) || changed
	if whole {
		changed = s.raise(o.floor) || changed
	}
	for node, version := range o.versions {
		changed = s.advance(crdt.Stamp{Version: version, Node: node}) || changed
	}
	for _, c := range o.history {
		changed = s.raise(c.floor) || changed
	}
	changed = s.addToHistory(o.history...) || changed
	s.trim()
	return changed, dropped
}

// apply applies a changeset. All changesets that it depends on must be applied already.
func (s *state) apply(c *changeset) (changed bool) {
	written := make(entries, len(c.writes))
	for i, w := range c.writes {
		written[i] = w.entry
	}
	changed = s.put(written)
	changed = s.raise(c.floor) || changed
	changed = s.advance(c.stamp) || changed
	changed = s.addToHistory(c) || changed
	s.trim()
	return changed
}

// canBuffer reports whether there is capacity to keep a changeset until its dependencies
// arrive.
func (s *state) canBuffer(c *changeset) bool {
	size := len(c.raw)
	for _, w := range s.blocked {
		size += len(w.raw)
	}
	return len(s.blocked) < maxBlocked && size <= maxBlockedBytes
}

// applyReady applies the waiting changesets whose dependencies have arrived.
func (s *state) applyReady() (changed bool) {
	for again := true; again; {
		again = false
		for stamp, c := range s.blocked {
			if s.includesAll(c.dependsOn) {
				delete(s.blocked, stamp)
				s.apply(c)
				again = true
				changed = true
			}
		}
	}
	return changed
}

func (s *state) advance(stamp crdt.Stamp) bool {
	if stamp.Version <= s.versions[stamp.Node] {
		return false
	}
	s.versions[stamp.Node] = stamp.Version
	return true
}

// includes reports whether a changeset is applied already.
func (s *state) includes(stamp crdt.Stamp) bool { return stamp.Version <= s.versions[stamp.Node] }

func (s *state) includesAll(versions map[string]uint64) bool {
	for node, version := range versions {
		if !s.includes(crdt.Stamp{Version: version, Node: node}) && !s.maybeTrimmed(version) {
			return false
		}
	}
	return true
}

// recent returns the part of the version vector that a new changeset depends on: the authors in the
// history. What is older came before these.
func (s *state) recent() map[string]uint64 {
	recent := map[string]uint64{}
	for _, c := range s.history {
		if version, ok := s.versions[c.stamp.Node]; ok {
			recent[c.stamp.Node] = version
		}
	}
	return recent
}

// newest returns the stamp of the newest changeset.
func (s *state) newest() crdt.Stamp {
	var newest crdt.Stamp
	for node, version := range s.versions {
		if stamp := (crdt.Stamp{Version: version, Node: node}); newest.Less(stamp) {
			newest = stamp
		}
	}
	return newest
}

// sum returns a hash of the whole state. Equal states have equal hashes.
func (s *state) sum() [sha256.Size]byte {
	h := sha256.New()
	var content []byte
	for _, e := range s.entries {
		content = binary.BigEndian.AppendUint64(append(content[:0], e.sum[:]...), e.stamp.Version)
		content = routetable.AppendContent(content, e.stamp.Node, "", nil)
		h.Write(content)
	}
	h.Write(routetable.AppendContent(nil, "floor", s.floor.String(), nil))
	for _, c := range s.history {
		h.Write(c.sum[:])
	}
	return [sha256.Size]byte(h.Sum(nil))
}

// contents yields all objects that are not deleted, in the order of Table.Digest. Unknown
// kinds come last.
func (s *state) contents(yield func(routetable.ID, []byte) bool) {
	kinds := routetable.Kinds()
	var parts []entries
	for _, kind := range kinds {
		parts = append(parts, s.entries.ofKind(kind))
	}
	unknown := s.entries.filter(func(e *entry) bool { return !slices.Contains(kinds, e.Kind) })
	for _, part := range append(parts, unknown) {
		for _, e := range part {
			if !e.deleted() && !yield(e.ID, e.data) {
				return
			}
		}
	}
}

// servable returns the objects that this version can serve, and what stands in for the other routes.
func (s *state) servable() (all routetable.Objects) {
	all.ProgramOf = s.programOf
	all.Routes = make([]*routetable.Route, 0, len(s.entries))
	all.Stamps = make([]crdt.Stamp, 0, len(s.entries))
	isBare := map[string]bool{}
	for _, e := range s.entries.ofKind(routetable.KindTeam) {
		if e.bare != nil {
			isBare[e.Name] = true
		}
	}
	for _, e := range s.entries {
		switch {
		case e.bare != nil:
			all.Add(e.bare)
		case e.fault == "" && e.Kind == routetable.KindRoute && isBare[routetable.TeamOf(e.object)]:
			refusing, err := routetable.RefusingRoute(e.data)
			if err != nil {
				continue // its area still keeps the requests from other routes
			}
			all.Add(refusing)
		case e.fault == "":
			all.Add(e.object)
		case e.refusing != nil:
			all.Add(e.refusing)
		default:
			continue
		}
		if e.Kind == routetable.KindRoute && !e.deleted() {
			all.Stamps = append(all.Stamps, e.stamp)
		}
	}
	return all
}

// table compiles the table to serve. It reuses the compiled objects of the old table. The
// digest covers all objects, also those that this version cannot serve, so that nodes of
// different versions have the same digest.
func (s *state) table(old *routetable.Table) *routetable.Table {
	return old.Recompile(s.servable(), s.newest(), s.contentDigest)
}

// canReplace reports whether the table of s may be served in place of old. With a route whose requests this version
// does not know, the old table stays: another route, which may be open, would get them.
func (s *state) canReplace(old *routetable.Table) bool {
	return old.Version() == 0 || !slices.ContainsFunc(s.entries, func(e *entry) bool { return e.isUnclear })
}
