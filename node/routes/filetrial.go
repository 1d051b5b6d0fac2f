package routes

import (
	"reflect"
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// triedChange is the change that the route file has given to a trial. Any node may apply it, even while this node is
// down. If the file takes such a change back, that must count as a change again.
type triedChange struct {
	Write  []sourceObject `json:"write,omitempty"`
	Remove []string       `json:"remove,omitempty"`

	isRecent bool // the node has not restarted since
}

// recordTried saves the change that is on trial.
func (f *routeFile) recordTried(now []sourceObject, c sourceChange) error {
	if f.applied.Path != f.path {
		return nil
	}
	tried := &triedChange{Remove: c.remove, isRecent: true}
	for _, o := range now {
		if c.write[o.id()] {
			tried.Write = append(tried.Write, o)
		}
	}
	if !reflect.DeepEqual(tried, f.applied.Tried) {
		next := f.applied
		next.Tried = tried
		if err := f.saveApplied(next); err != nil {
			return err
		}
	}
	return f.recordPromoted() // changes of keys are applied beside the trial
}

// recordPromoted records the parts of the tried change that the route table has by now as applied.
func (f *routeFile) recordPromoted() error {
	tried := f.applied.Tried
	if tried == nil {
		return nil
	}
	var written []sourceObject
	rest := &triedChange{isRecent: tried.isRecent}
	isApplied := map[string]bool{}
	for _, o := range tried.Write {
		if f.routes.store.Trace(o.id(), o.Data).Holds {
			written = append(written, o)
			isApplied[o.ID] = true
		} else {
			rest.Write = append(rest.Write, o)
		}
	}
	for _, object := range tried.Remove {
		if f.routes.store.Trace(routetable.ParseID(object), nil).There {
			rest.Remove = append(rest.Remove, object)
		} else {
			isApplied[object] = true
		}
	}
	if len(isApplied) == 0 {
		return nil
	}
	next := f.applied.replacing(isApplied, written)
	next.Tried = rest
	return f.saveApplied(next)
}

// replacing returns a copy of s after a part of a change was applied. isApplied has the IDs of the objects that this
// part has written or removed.
func (s appliedSource) replacing(isApplied map[string]bool, written []sourceObject) appliedSource {
	s.Objects = slices.DeleteFunc(slices.Clone(s.Objects), func(o sourceObject) bool { return isApplied[o.ID] })
	s.Objects = append(s.Objects, written...)
	s.SHA256 = "" // the file has to be compared again
	return s
}

// withdrawTrial ends a trial of changes that the file no longer has. Otherwise they would reach all clients, and stay.
func (f *routeFile) withdrawTrial() error {
	if !f.routes.started {
		return nil // the node has not joined the mesh yet
	}
	f.routes.trials.Withdraw(author(f.path))
	if f.applied.Tried == nil {
		return nil
	}
	if !f.applied.Tried.isRecent && !f.routes.mesh.Synced() {
		return nil // the mesh may have promoted the change while this node was down
	}
	if err := f.recordPromoted(); err != nil {
		return err
	}
	next := f.applied
	next.Tried = nil
	return f.saveApplied(next)
}
