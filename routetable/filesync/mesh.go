package filesync

import (
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// Joined returns the record of a node that has joined a mesh with a table. Its file counts as seen, and is not applied.
// hidden has the objects of the file that the table never had.
func Joined(file File, table Table) (r Record, hidden []Object) {
	r = Record{Path: file.Path, SHA256: file.SHA256, Files: file.Files, Objects: table.markHidden(file.Objects)}
	return r, slices.DeleteFunc(slices.Clone(r.Objects), func(o Object) bool { return !o.Hidden })
}

// markHidden returns a copy of objects in which the objects that the table never had are marked as hidden.
func (t Table) markHidden(objects []Object) []Object {
	marked := make([]Object, len(objects))
	for i, o := range objects {
		trace := t.trace(o)
		o.Hidden = trace.Whole && !trace.Holds && !trace.Held
		marked[i] = o
	}
	return marked
}

// WithoutLost forgets the changes of r.Alone that have lost against older edits of the mesh, so that the next plan for
// the file at path repeats them. A tenant is repeated only if that leaves its access as it is in the table, because the
// file may have keys that those edits have revoked.
func (r Record) WithoutLost(path string, table Table) Record {
	lost := map[string]bool{}
	for _, c := range table.Store.Conflicts() {
		if c.Loser.String() == r.Alone && !c.Resolved && (c.Kind != routetable.KindTenant || table.keepsAccess(c)) {
			lost[c.Kind+"/"+c.Name] = true
		}
	}
	var objects []Object
	for _, o := range r.Objects {
		if !lost[o.ID] {
			objects = append(objects, o)
		}
		delete(lost, o.ID)
	}
	for id := range lost { // deleted from the file
		objects = append(objects, Object{ID: id, File: path})
	}
	r.Objects = objects
	r.Alone = ""
	return r
}

// keepsAccess reports whether the tenant that has lost a conflict has the access that the table gives it.
func (t Table) keepsAccess(c replica.Conflict) bool {
	loser := routetable.ParseTenant(c.Kind, c.LoserData)
	current := t.Store.Table().Tenant(c.Name)
	return loser != nil && current != nil && loser.HasAccessOf(current.Spec)
}

// Deletion has objects of this node's route file that the file of another node has deleted. Most likely they were moved
// here, and were removed there last.
type Deletion struct {
	Node, Path string
	At         time.Time
	Objects    []Object
}

// DeletedElsewhere finds the deletions in the history. It ignores the objects in kept, which the file no longer has.
func (r Record) DeletedElsewhere(kept []Object, table Table) (all []Deletion) {
	history := table.Store.History() // the newest first
	if !slices.ContainsFunc(history, table.deletesElsewhere) {
		// This is the usual case. It returns early, because the file may have many objects.
		return nil
	}
	mine := byID(r.Objects)
	for _, o := range kept {
		delete(mine, o.ID)
	}
	for _, revision := range history {
		path := strings.TrimPrefix(revision.Author, AuthorPrefix)
		d := Deletion{Node: revision.Stamp.Node, Path: path, At: revision.At}
		deletes := table.deletesElsewhere(revision)
		for _, c := range revision.Changes {
			id := c.Kind + "/" + c.Name
			if o, ok := mine[id]; ok && !o.Hidden && c.After == nil && deletes {
				d.Objects = append(d.Objects, o)
			}
			delete(mine, id) // earlier changes do not matter
		}
		if len(d.Objects) > 0 {
			all = append(all, d)
		}
	}
	return all
}

// deletesElsewhere reports whether the file of another node has deleted objects with r.
func (t Table) deletesElsewhere(r replica.Revision) bool {
	return strings.HasPrefix(r.Author, AuthorPrefix) && r.Stamp.Node != t.Node &&
		slices.ContainsFunc(r.Changes, func(c replica.Change) bool { return c.After == nil })
}
