package filesync

import (
	"slices"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// File is the current content of a route file and its includes.
type File struct {
	Path      string
	SHA256    string
	Files     []string // the file and its includes
	Unmatched []string // the include patterns that match no file
	Objects   []Object

	// DeclaresNone reports whether one of Files leaves out objects of a kind on purpose. See routefile.DeclaresNone.
	DeclaresNone func(file, kind string) bool
}

// Table is the route table, as one node knows it.
type Table struct {
	Store *replica.Store
	Node  string

	// IsUnwatched reports whether it is certain that no other node watches the route file at path.
	IsUnwatched func(path string) bool
}

// Edit names the objects to write from the file, and the objects to delete.
type Edit struct {
	Write  map[routetable.ID]bool
	Remove []string // kind/name
}

// Change is what a node does to bring the table in line with its route file.
type Change struct {
	Edit Edit

	// Before is the record until the edit is committed, and After is the record from then on. If the edit cannot be
	// committed now, Pending returns the record.
	Before, After Record

	// The remaining fields are notes for the operator.
	Hidden    []Object      // not applied, because the mesh already had a table
	Kept      []Object      // gone from the files but not deleted, because that may be a mistake
	Overruled []Object      // tenants whose pending changes are dropped; Before has them as applied
	Replaced  []Object      // deleted, because only the file of an earlier start had them
	Spared    []EarlierFile // files of earlier starts whose objects stay, unless the last record said so already

	file    File
	planned *routetable.Table // the table for which the change was planned
}

// Plan returns the change that applies what has changed in file since last was recorded.
func Plan(last Record, file File, table Table) *Change {
	c := &Change{Edit: Edit{Write: map[routetable.ID]bool{}}, file: file, planned: table.Store.Table()}
	isChanged := !last.Restored && !last.IsOf(file.Path, file.SHA256)
	c.Before, c.Overruled = last.withoutOverruled(file, c.planned)
	c.After = Record{Path: file.Path, SHA256: file.SHA256, Files: file.Files, Unmatched: file.Unmatched}
	c.After.Tried = last.Tried
	c.After.Alone = last.Alone

	applied := table.appliedObjects(c.Before, file, isChanged)
	c.planWrites(applied, isChanged, table)
	c.planRemovals(applied, table)
	c.planEarlier(table)
	return c
}

// IsOf reports whether the record is that of the file with this path and checksum.
func (r Record) IsOf(path, sha256 string) bool { return r.Path == path && r.SHA256 == sha256 }

// appliedObjects returns the objects that count as applied from the file.
func (t Table) appliedObjects(last Record, file File, isChanged bool) []Object {
	switch {
	case last.Restored: // the file must not undo the edits that the backup has
		return t.markHidden(file.Objects)
	case last.Path != "" && last.Files == nil:
		return t.recoverObjects(last, file, isChanged)
	case last.Path != file.Path: // this file never contained the objects that only the other file had
		isHere := idsOf(file.Objects)
		return slices.DeleteFunc(slices.Clone(last.Objects), func(o Object) bool { return !isHere[o.ID] })
	}
	return last.Objects
}

// planWrites decides about the objects that the file has.
func (c *Change) planWrites(applied []Object, isChanged bool, table Table) {
	was := byID(applied)
	c.After.Objects = slices.Clone(c.file.Objects)
	for i, o := range c.file.Objects {
		switch old, isKnown := was[o.ID]; {
		case !isKnown || !old.hasContentOf(o):
			c.Edit.Write[o.id()] = true
		case old.Hidden:
			// If the name is still unused, the object is applied with the next change.
			if t := table.trace(o); isChanged && !t.There && !t.Deleted {
				c.Edit.Write[o.id()] = true
			} else if !t.Holds {
				c.After.Objects[i].Hidden = true
				c.Hidden = append(c.Hidden, c.After.Objects[i])
			}
		}
	}
}

// planRemovals decides about the objects that the file no longer has.
func (c *Change) planRemovals(applied []Object, table Table) {
	isHere := idsOf(c.file.Objects)
	for _, o := range applied {
		if isHere[o.ID] {
			continue
		}
		o.Awaits = c.file.awaitedPatterns(o, c.Before.Unmatched)
		switch {
		case !c.file.hasRemoved(o):
			c.Kept = append(c.Kept, o)
		case !o.Hidden || table.trace(o).Holds: // the file may have been applied by hand since
			c.Edit.Remove = append(c.Edit.Remove, o.ID)
		}
	}
	c.After.Objects = append(c.After.Objects, c.Kept...)
}

// awaitedPatterns returns the include patterns that may explain why the file of an object is no longer read. Such a
// pattern may be mistyped, or its directory may not be mounted. A pattern that already matched nothing while the file
// was read explains nothing.
func (f File) awaitedPatterns(o Object, unmatchedBefore []string) (patterns []string) {
	if slices.Contains(f.Files, o.File) {
		return nil
	}
	for _, pattern := range f.Unmatched {
		if !slices.Contains(unmatchedBefore, pattern) || slices.Contains(o.Awaits, pattern) {
			patterns = append(patterns, pattern)
		}
	}
	return patterns
}

// hasRemoved reports whether a missing object was removed from the files on purpose.
func (f File) hasRemoved(o Object) bool {
	if !slices.Contains(f.Files, o.File) {
		return len(o.Awaits) == 0
	}
	return f.DeclaresNone(o.File, o.id().Kind)
}

// Holds reports whether the table has the object with this content.
func (t Table) Holds(o Object) bool { return t.trace(o).Holds }

// Has reports whether the table has an object with this kind/name.
func (t Table) Has(id string) bool { return t.Store.Trace(routetable.ParseID(id), nil).There }

func (t Table) trace(o Object) replica.Trace { return t.Store.Trace(o.id(), o.Data) }
