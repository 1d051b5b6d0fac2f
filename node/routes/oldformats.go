package routes

// withRecoveredObjects completes a source.json of an early release, which has no objects. It takes them from the route
// file if that has not changed, and otherwise from the table.
func (f *routeFile) withRecoveredObjects(was appliedSource, now fileState) appliedSource {
	if !now.changed {
		was.Objects = f.markUnapplied(now.objects)
		return was
	}
	isHere := idsOf(now.objects)
	store := f.routes.store.Store
	owned := map[string]bool{}
	for _, o := range store.Owned(f.path, author(f.path)) {
		owned[o.String()] = true
		object := sourceObject{ID: o.String(), File: f.path, Data: o.Content}
		if o.Node == f.routes.cfg.Node || isHere[object.ID] {
			// An object from another node's file may only be deleted by that file.
			was.Objects = append(was.Objects, object)
		}
	}
	for _, o := range now.objects {
		if t := store.Trace(o.id(), o.Data); !owned[o.ID] && t.Held { // deleted by another edit since
			was.Objects = append(was.Objects, o)
		}
	}
	return was
}
