package replica

import (
	"maps"
	"slices"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
)

// History returns the latest changesets, the newest first.
func (s *Store) History() []Revision { return s.historyWith((*write).change) }

// Outline is like History, but leaves out Before and After of each change, which are costly to decode.
func (s *Store) Outline() []Revision { return s.historyWith((*write).outline) }

func (s *Store) historyWith(describe func(*write) Change) []Revision {
	history := s.currentState().history
	out := make([]Revision, 0, len(history))
	for _, c := range slices.Backward(history) {
		out = append(out, c.revisionWith(describe))
	}
	return out
}

// Show returns a changeset from the history. A version without a node must be unambiguous.
func (s *Store) Show(version crdt.Stamp) (Revision, error) {
	c, err := s.currentState().resolve(version)
	if err != nil {
		return Revision{}, err
	}
	return c.revision(), nil
}

// Diff returns the changes from one version to another, in either direction. The zero stamp
// is the current version.
func (s *Store) Diff(from, to crdt.Stamp) ([]Change, error) {
	st := s.currentState()
	before, err := st.contentAt(from)
	if err != nil {
		return nil, err
	}
	after, err := st.contentAt(to)
	if err != nil {
		return nil, err
	}
	var out []Change
	keys := maps.Clone(before)
	maps.Copy(keys, after)
	for _, k := range slices.SortedFunc(maps.Keys(keys), routetable.ID.Compare) {
		if string(before[k]) != string(after[k]) {
			out = append(out, change(k, before[k], after[k], crdt.Stamp{}))
		}
	}
	return out, nil
}

// SpecAt returns all objects of an earlier version, sorted by name. A version without a
// node is resolved as in Show. Objects that this version of the program cannot parse are
// left out. If the history no longer has the later changes, the error wraps ErrTooOld.
func (s *Store) SpecAt(version crdt.Stamp) (*routetable.Spec, error) {
	content, err := s.currentState().contentAt(version)
	if err != nil {
		return nil, err
	}
	return specOf(content), nil
}

// specOf parses objects, and sorts them by name.
func specOf(content map[routetable.ID][]byte) *routetable.Spec {
	spec := new(routetable.Spec)
	var objects objectReader
	for _, k := range slices.SortedFunc(maps.Keys(content), routetable.ID.Compare) {
		if o, err := objects.read(k.Kind, content[k]); err == nil {
			spec.Add(o)
		}
	}
	return spec
}

// contentAt returns the data of all objects at a version. The zero stamp is the current
// version.
func (s *state) contentAt(version crdt.Stamp) (map[routetable.ID][]byte, error) {
	return s.selectedContentAt(version, func(routetable.ID) bool { return true })
}

// selectedContentAt is like contentAt, but returns only some objects, and needs only their history.
func (s *state) selectedContentAt(
	version crdt.Stamp, selects func(routetable.ID) bool,
) (map[routetable.ID][]byte, error) {
	content := map[routetable.ID][]byte{}
	for _, e := range s.entries {
		if !e.deleted() && selects(e.ID) {
			content[e.ID] = e.data
		}
	}
	if version.IsZero() {
		return content, nil
	}
	c, err := s.resolve(version)
	if err != nil {
		return nil, err
	}
	then := s.pastAt(c)
	if slices.ContainsFunc(then.unknown, func(e *entry) bool { return selects(e.ID) }) || then.mayLackDeleted {
		return nil, tooOld(c)
	}
	for id, old := range then.changed {
		if old.data == nil {
			delete(content, id)
		} else if selects(id) {
			content[id] = old.data
		}
	}
	return content, nil
}

// resolve finds a changeset by VERSION@NODE. VERSION alone works if all changesets with
// this number have the same content.
func (s *state) resolve(version crdt.Stamp) (*changeset, error) {
	var found *changeset
	for _, c := range s.history {
		if c.stamp.Version != version.Version || (version.Node != "" && c.stamp.Node != version.Node) {
			continue
		}
		if found != nil && !found.sameWrites(c) {
			return nil, ErrAmbiguousVersion
		}
		found = c
	}
	if found == nil {
		return nil, ErrUnknownVersion
	}
	return found, nil
}

// sameWrites reports whether two changesets have the same content. This happens when
// several nodes apply the same file at the same time.
func (c *changeset) sameWrites(o *changeset) bool {
	return slices.EqualFunc(c.writes, o.writes, func(a, b write) bool {
		return a.ID == b.ID && a.deleted() == b.deleted() && string(a.data) == string(b.data)
	})
}
