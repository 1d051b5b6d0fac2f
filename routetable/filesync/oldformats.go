package filesync

import "slices"

// recoverObjects returns the objects that a record of an early release lacks. It takes them from the route file if that
// has not changed, and otherwise from the table.
func (t Table) recoverObjects(last Record, file File, isChanged bool) []Object {
	if !isChanged {
		return t.markHidden(file.Objects)
	}
	objects := slices.Clone(last.Objects) // the applied parts of a pending change
	isHere := idsOf(file.Objects)
	owned := map[string]bool{}
	for _, o := range t.Store.Owned(file.Path, Author(file.Path)) {
		id := o.String()
		owned[id] = true
		if o.Node == t.Node || isHere[id] { // an object from another node's file may only be deleted by that file
			objects = append(objects, Object{ID: id, File: file.Path, Data: o.Content})
		}
	}
	for _, o := range file.Objects {
		if !owned[o.ID] && t.trace(o).Held { // deleted by another edit since
			objects = append(objects, o)
		}
	}
	return objects
}
