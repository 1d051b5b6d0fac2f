package routes

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/filesync"
	"github.com/meshgw/meshgw/routetable/replica"
)

// This file has the states of the watched route file, and what the operator is shown about it.

// fileState says what has become of the file's current content.
type fileState int

const (
	fileApplied      fileState = iota // no change is known to be pending
	fileAwaitingMesh                  // the node has no table yet, and applies the file only if the mesh has none
	fileInvalid                       // the file has mistakes, by itself or together with the table
	fileBlocked                       // something else prevents the change, such as a disk or another node
	fileOnTrial                       // some clients try the change
	fileTakenBack                     // the trial of the change was rolled back
)

// fileLook is the result of one attempt to apply the file.
type fileLook struct {
	sum     string // the checksum of the content
	version uint64 // the version of the table
	err     error
}

// fileStatus is the state of the file, and the look that has led to it.
type fileStatus struct {
	state fileState
	fileLook
}

// after returns the status that follows s. No transition leads back to fileAwaitingMesh.
func (s fileStatus) after(look fileLook) fileStatus {
	_, hasMistakes := errors.AsType[routetable.Problems](look.err)
	switch {
	case look.err == nil:
		return fileStatus{fileApplied, look}
	case errors.Is(look.err, ErrOnTrial):
		return fileStatus{fileOnTrial, look}
	case errors.Is(look.err, replica.ErrStale):
		return s // the table has changed during the look, which therefore says nothing about the file
	case hasMistakes:
		return fileStatus{fileInvalid, look}
	case errors.Is(look.err, ErrTakenBack):
		return fileStatus{fileTakenBack, look}
	}
	return fileStatus{fileBlocked, look}
}

// hasRefused reports whether this content is known to fail with this version of the table.
func (s fileStatus) hasRefused(sum string, version uint64) bool {
	return (s.state == fileInvalid || s.state == fileTakenBack) && s.sum == sum && s.version == version
}

// problem returns why the file is not applied, without secrets. It returns nil if the operator has nothing to do.
func (s fileStatus) problem() error {
	switch s.state {
	case fileInvalid:
		mistakes, _ := errors.AsType[routetable.Problems](s.err)
		return errors.New(printable.RedactProblems(mistakes.Brief()))
	case fileBlocked, fileTakenBack:
		return PendingErrorf(pendingCode(s.err), "%s", printable.RedactProblems(s.err.Error()))
	}
	return nil
}

// advance changes the state after a look. It logs a new problem, and reports the end of the wait to the mesh.
func (f *routeFile) advance(look fileLook) {
	last := f.status
	next := last.after(look)
	f.mu.Lock()
	f.status = next
	f.mu.Unlock()
	if next.problem() != nil && (last.err == nil || last.err.Error() != next.err.Error()) {
		f.log.Error().
			Str(zerolog.ErrorFieldName, printable.RedactProblems(next.err.Error())).
			Str("file", f.path).
			Msg("route file not applied; the current routes stay in use")
	}
	if last.state == fileAwaitingMesh && next.state != fileAwaitingMesh {
		f.routes.mesh.ReportChanged()
	}
}

func (f *routeFile) isAwaitingMesh() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.status.state == fileAwaitingMesh
}

// showNotes logs the notes of a committed change, and keeps the lasting ones for problems.
func (f *routeFile) showNotes(change *filesync.Change) {
	f.mu.Lock()
	f.hidden = change.Hidden
	f.kept = change.Kept
	f.mu.Unlock()
	if len(change.Replaced) > 0 {
		f.log.Warn().Str("file", f.path).Str("objects", summaryOfNames(change.Replaced)).
			Msg("deleted what only the route file of an earlier start had; meshgw routes history shows it, and meshgw routes rollback restores it")
	}
	for _, e := range change.Spared {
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
	if len(change.Kept) > 0 {
		f.log.Warn().
			Str("file", f.path).
			Str("objects", summaryOfNames(change.Kept)).
			Str("reason", whyKept(change.Kept)).
			Msg("removed from the route file but not deleted")
	}
}

// findDeleted looks for objects that the files of other nodes have deleted, if the table or the record has changed.
func (f *routeFile) findDeleted() {
	digest := f.routes.store.Table().Digest() + f.record.SHA256
	if f.lookedAt == digest {
		return
	}
	f.lookedAt = digest
	deleted := f.record.DeletedElsewhere(f.kept, f.table())
	f.mu.Lock()
	defer f.mu.Unlock()
	f.deleted = deleted
}

// rolloutTime is how long the same change may take to reach the files of all nodes.
const rolloutTime = time.Minute

// problems returns what prevents the file, or a part of it, from being applied.
func (f *routeFile) problems() (all []error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.status.problem(); err != nil {
		all = append(all, err)
	}
	table := f.table()
	var hidden []filesync.Object
	for _, o := range f.hidden {
		if len(hidden) < maxDiffs && !table.Holds(o) {
			hidden = append(hidden, o)
		}
	}
	if len(hidden) > 0 {
		const format = "the mesh already had routes, and the file differs in: %s. " +
			"`meshgw routes diff %s` shows the difference, `meshgw routes apply %s` applies the file"
		all = append(all, PendingErrorf(api.PendingFileDiffers, format, summaryOfNames(hidden), f.path, f.path))
	}
	if len(f.kept) > 0 {
		all = append(all, PendingErrorf(api.PendingNotDeleted, "%s: removed from the file but not deleted, because %s",
			summaryOfNames(f.kept), whyKept(f.kept)))
	}
	for _, d := range f.deleted {
		left := slices.DeleteFunc(slices.Clone(d.Objects), func(o filesync.Object) bool { return table.Has(o.ID) })
		if len(left) > 0 && f.routes.cfg.Now().Sub(d.At) >= rolloutTime {
			const format = "%s was deleted from the mesh, because %s has removed it from its file %s. " +
				"If it was moved here, run `meshgw routes apply %s`; `meshgw routes diff %s` shows the difference. " +
				"Otherwise remove it from this file, too"
			names := summaryOfNames(left)
			all = append(all, PendingErrorf(api.PendingFileDiffers, format, names, d.Node, d.Path, f.path, f.path))
		}
	}
	return all
}

// whyKept says why objects that are no longer in the files were not deleted, and what to do about it.
func whyKept(kept []filesync.Object) string {
	for _, o := range kept {
		if len(o.Awaits) > 0 {
			return fmt.Sprintf("the include pattern %s matches no file. "+
				"Correct the pattern, or remove it to delete the objects", o.Awaits[0])
		}
	}
	return "the file has no empty list. To delete all of a kind, write for example `routes: []`"
}

// summaryOfNames lists the first names and counts the rest.
func summaryOfNames(objects []filesync.Object) string {
	const most = 3
	var all []string
	for _, o := range objects[:min(len(objects), most)] {
		all = append(all, strings.Replace(o.ID, "/", " ", 1))
	}
	return prose.ListOf(all, len(objects))
}
