package replica

import (
	"bytes"
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// Trace says whether an object has, or had, a given content.
type Trace struct {
	There   bool // the object exists
	Deleted bool // the object was deleted
	Holds   bool // the object has this content now
	Held    bool // the object had this content at some time in the history
	Whole   bool // the history is complete for this object
}

// Trace looks for content, in canonical JSON, in the current object and in the history.
func (s *Store) Trace(id routetable.ID, content []byte) (t Trace) {
	st := s.currentState()
	e := st.entries.get(id)
	if e == nil {
		return Trace{Whole: true}
	}
	isContent := func(stored []byte) bool {
		return stored != nil && bytes.Equal(routetable.PlainJSON(id.Kind, stored), content)
	}
	t.There = !e.deleted()
	t.Deleted = e.deleted()
	t.Holds = isContent(e.data)
	for _, c := range st.history {
		i, wrote := slices.BinarySearchFunc(c.writes, id, func(w write, id routetable.ID) int { return w.Compare(id) })
		if !wrote {
			continue
		}
		w := c.writes[i]
		t.Whole = t.Whole || w.before == nil
		t.Held = t.Held || isContent(w.data) || isContent(w.before)
	}
	return t
}

// Owned is an object that a route file owns.
type Owned struct {
	routetable.ID
	Content []byte // canonical JSON: what the file contained when it was last applied, or the current content if the history does not reach back
	Node    string // the node that applied the file
}

// Owned returns the objects that the file source owns, sorted by name. author is the author
// of its edits.
func (s *Store) Owned(source, author string) (all []Owned) {
	st := s.currentState()
	for _, e := range st.entries {
		if e.deleted() || e.source != source {
			continue
		}
		o := Owned{ID: e.ID, Content: e.data, Node: e.stamp.Node}
		for _, c := range slices.Backward(st.history) {
			i, wrote := slices.BinarySearchFunc(c.writes, e.ID, func(w write, id routetable.ID) int {
				return w.Compare(id)
			})
			if wrote && c.author == author && !c.writes[i].deleted() {
				o.Content = c.writes[i].data
				o.Node = c.stamp.Node
				break
			}
		}
		o.Content = routetable.PlainJSON(e.Kind, o.Content)
		all = append(all, o)
	}
	return all
}

// Author returns who makes the edit; empty if it changes nothing.
func (p *PreparedEdit) Author() string {
	if p.changeset == nil {
		return ""
	}
	return p.changeset.author
}

// Sources returns the files and programs that own the objects which p changes. Objects without an owner
// are left out.
func (p *PreparedEdit) Sources() map[routetable.ID]string {
	owners := map[routetable.ID]string{}
	if p.changeset == nil {
		return owners
	}
	for _, w := range p.changeset.writes {
		if e := p.base.entries.get(w.ID); e != nil && !e.deleted() && e.source != "" {
			owners[w.ID] = e.source
		}
	}
	return owners
}
