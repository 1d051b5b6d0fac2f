package routes

import (
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// earlierFile is a route file, or --upstream, with which this node was started before. Objects that
// only this file had are deleted once no other node watches it.
type earlierFile struct {
	Path    string         `json:"path"`
	Objects []sourceObject `json:"objects"`

	// Released means that the node has run without any route file since. The objects stay, because
	// they may be managed by other means now.
	Released bool `json:"released,omitempty"`
}

// earlierFiles returns the earlier files of this node, with the objects that the current file lacks
// and that nobody has changed since.
func (f *routeFile) earlierFiles(current []sourceObject) (all []earlierFile) {
	files := slices.Clone(f.applied.Earlier)
	last := &f.applied
	isHere := idsOf(current)
	if last.Path != "" {
		files = append(files, earlierFile{last.Path, last.Objects, last.Released})
	}
	for _, e := range files {
		if e.Path == f.path {
			continue
		}
		var left []sourceObject
		for _, o := range e.Objects {
			if !o.Hidden && !isHere[o.ID] && f.routes.store.Trace(o.id(), o.Data).Holds {
				left = append(left, o)
			}
		}
		if len(left) > 0 {
			all = append(all, earlierFile{e.Path, left, e.Released})
		}
	}
	return all
}

// replaceEarlier adds the objects of earlier files to those that c deletes. It returns the files that
// other nodes still watch, or may watch.
func (f *routeFile) replaceEarlier(all []earlierFile, c *sourceChange) (kept []earlierFile) {
	for _, e := range all {
		if !f.mayReplace(e) {
			kept = append(kept, e)
			continue
		}
		for _, o := range e.Objects {
			c.remove = append(c.remove, o.ID)
			c.earlier = append(c.earlier, o)
		}
	}
	return kept
}

// mayReplace reports whether the objects of e belong to nobody else.
func (f *routeFile) mayReplace(e earlierFile) bool {
	if f.routes.cfg.Alone || e.Released {
		return !e.Released
	}
	select {
	case <-f.routes.mesh.MemberSynced():
		return !f.routes.mesh.WatchedElsewhere(truncate(e.Path))
	default:
		return false
	}
}

// replacesEarlier reports whether the objects of an earlier file can be deleted now.
func (f *routeFile) replacesEarlier() bool {
	return slices.ContainsFunc(f.applied.Earlier, f.mayReplace)
}

// keepNeeded takes all objects of earlier files but routes out of what c deletes: routes of others may
// use them.
func (c *sourceChange) keepNeeded() {
	isEarlier := idsOf(c.earlier)
	c.remove = slices.DeleteFunc(c.remove, func(id string) bool {
		return routetable.ParseID(id).Kind != routetable.KindRoute && isEarlier[id]
	})
}

// logEarlier logs what became of the routes of earlier files.
func (f *routeFile) logEarlier(deleted []sourceObject, kept []earlierFile) {
	if len(deleted) > 0 {
		f.log.Warn().Str("file", f.path).Str("objects", summaryOfNames(deleted)).
			Msg("deleted what only the route file of an earlier start had; meshgw routes history shows it, and meshgw routes rollback restores it")
	}
	for _, e := range kept {
		if slices.ContainsFunc(f.applied.Earlier, func(o earlierFile) bool { return o.Path == e.Path }) {
			continue
		}
		why := "other nodes may watch it"
		if e.Released {
			why = "this node has run without a route file since"
		}
		f.log.Warn().
			Str("file", f.path).
			Str("earlier_file", e.Path).
			Str("objects", summaryOfNames(e.Objects)).
			Str("reason", why).
			Msg("routes of an earlier route file stay; meshgw routes apply --prune FILE deletes what FILE does not have")
	}
}

// release records that this node runs without a route file.
func (f *routeFile) release() {
	if f.applied.Path == "" || f.applied.Released {
		return
	}
	last := f.applied
	last.Released = true
	last.Earlier = slices.Clone(last.Earlier)
	for i := range last.Earlier {
		last.Earlier[i].Released = true
	}
	if err := f.saveApplied(last); err != nil { // a full disk keeps no node from serving
		f.log.Error().Err(err).Msg("could not save the state of the route file")
	}
}
