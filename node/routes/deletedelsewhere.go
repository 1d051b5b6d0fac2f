package routes

import (
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"

	"github.com/meshgw/meshgw/routetable/replica"
)

// deletedElsewhere are objects of this route file that the file of another node has deleted. Most
// likely someone moved them here, and they were removed there last.
type deletedElsewhere struct {
	node, path string
	at         time.Time
	objects    []sourceObject
}

// rolloutTime is how long the same change may take to reach the files of all nodes.
const rolloutTime = time.Minute

// findDeleted looks for deletedElsewhere if the table has changed.
func (f *routeFile) findDeleted() {
	digest := f.routes.store.Table().Digest() + f.applied.SHA256
	if f.lookedAt == digest {
		return
	}
	f.lookedAt = digest
	history := f.routes.store.History() // the newest first
	f.mu.Lock()
	defer f.mu.Unlock()
	f.deleted = nil
	if !slices.ContainsFunc(history, f.deletesElsewhere) {
		// This is the usual case. It returns early, because the file may have many objects.
		return
	}
	mine := map[string]sourceObject{}
	for _, o := range f.applied.Objects {
		if !o.Hidden {
			mine[o.ID] = o
		}
	}
	for _, o := range f.kept {
		delete(mine, o.ID)
	}
	for _, r := range history {
		d := deletedElsewhere{node: r.Stamp.Node, path: strings.TrimPrefix(r.Author, fileAuthor), at: r.At}
		deletes := f.deletesElsewhere(r)
		for _, c := range r.Changes {
			id := c.Kind + "/" + c.Name
			if o, ok := mine[id]; ok && c.After == nil && deletes {
				d.objects = append(d.objects, o)
			}
			delete(mine, id) // earlier changes do not matter
		}
		if len(d.objects) > 0 {
			f.deleted = append(f.deleted, d)
		}
	}
}

// deletesElsewhere reports whether the file of another node has deleted objects with r.
func (f *routeFile) deletesElsewhere(r replica.Revision) bool {
	return strings.HasPrefix(r.Author, fileAuthor) && r.Stamp.Node != f.routes.cfg.Node &&
		slices.ContainsFunc(r.Changes, func(c replica.Change) bool { return c.After == nil })
}

// deletedProblems returns what to do about deletedElsewhere. The caller holds mu.
func (f *routeFile) deletedProblems(now time.Time) (all []error) {
	for _, d := range f.deleted {
		left := slices.DeleteFunc(slices.Clone(d.objects), func(o sourceObject) bool {
			return f.routes.store.Trace(o.id(), nil).There
		})
		if len(left) > 0 && now.Sub(d.at) >= rolloutTime {
			const format = "%s was deleted from the mesh, because %s has removed it from its file %s. " +
				"If it was moved here, run `meshgw routes apply %s`; `meshgw routes diff %s` shows the difference. " +
				"Otherwise remove it from this file, too"
			all = append(
				all,
				PendingErrorf(api.PendingFileDiffers, format, summaryOfNames(left), d.node, d.path, f.path, f.path),
			)
		}
	}
	return all
}
