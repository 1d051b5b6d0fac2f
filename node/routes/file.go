package routes

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/files"

	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// routeFile is the route file of this node. It is one source of edits, like the API: only
// changes of the file are applied, so that a restart does not undo later edits.
type routeFile struct {
	path    string   // empty if there is none
	content []byte   // instead of a file on disk, if the node was started with --upstream
	paths   []string // the file and its includes, as last read
	size    int64    // the total size of these files
	routes  *Routes
	dir     *datadir.Dir
	log     zerolog.Logger
	// recheck passes a request for a check, as the channel that waits for the result.
	recheck     chan chan<- error
	settled     chan struct{} // closed once this node serves the table of the mesh, or there is none
	markSettled func()
	applied     appliedSource
	compared    bool // the file has been compared with the last applied content since this process started
	rejected    rejectedFile
	takenBack   rejectedFile // the trial of this content was taken back
	sum         string       // the checksum of the content that is being applied
	lookedAt    string       // the table and the file that findDeleted has seen

	writers   *writers // nil until the files are watched
	unmatched []string // the include patterns without a file, as last read

	warnedOfTrial string // the sum of the content whose trial's warnings were logged

	mu         sync.Mutex // guards the fields below
	err        error
	awaitsMesh bool           // the file is applied only if the mesh has no table
	hidden     []sourceObject // objects of the file that were not applied, because the mesh already had a table
	kept       []sourceObject // objects that are gone from the file but not deleted; see whyKept
	deleted    []deletedElsewhere
}

// rejectedFile is content that cannot be applied, and the version of the table that it was
// checked against.
type rejectedFile struct {
	sum     string
	version uint64
	err     error // nil = there is none
}

// newRouteFile returns the route file of the settings, without reading it.
func newRouteFile(cfg Config, r *Routes) (*routeFile, error) {
	f := &routeFile{
		routes:  r,
		dir:     r.dir,
		log:     r.log,
		recheck: make(chan chan<- error, 1),
		settled: make(chan struct{}),
	}
	f.markSettled = sync.OnceFunc(func() {
		r.serve()
		close(f.settled)
	})
	if len(cfg.Upstream) > 0 {
		f.path = upstreamFlag
		f.content = upstreamRoutes(cfg.Upstream)
	} else if cfg.File != "" {
		path, err := filepath.Abs(cfg.File)
		if err != nil {
			return nil, fmt.Errorf("route file: %w", err)
		}
		f.path = path
	}
	// If the saved state is missing, the route file is applied again.
	f.applied, _ = datadir.ReadJSON[appliedSource](r.dir, sourceFile)
	f.applied.Restored = f.applied.Restored && r.Table().Version() > 0
	if f.path == "" {
		f.release()
		return f, nil
	}
	f.awaitsMesh = !cfg.Alone && r.Table().Version() == 0
	return f, nil
}

// ApplyFile applies the route file if there is no mesh to ask first. An invalid file is then an
// error if the node has no other table. It has to be called once, before Start, and only when
// nothing else can prevent the node from starting: the mesh that it joins later gets this edit.
func (r *Routes) ApplyFile() error {
	if !r.cfg.Alone {
		return nil // watch asks the mesh first
	}
	if r.file.path != "" {
		if err := r.file.applyIfChanged(); err != nil && r.Table().Version() == 0 {
			return fmt.Errorf("no routes to serve: %w", err)
		}
	} else {
		r.file.dropWelcome()
	}
	r.file.markSettled()
	return nil
}

// problems returns what prevents the file, or a part of it, from being applied.
func (f *routeFile) problems() (all []error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if mistakes, ok := errors.AsType[routetable.Problems](f.err); ok {
		all = append(all, errors.New(printable.RedactProblems(mistakes.Brief())))
	} else if f.err != nil {
		all = append(all, PendingErrorf(pendingCode(f.err), "%s", printable.RedactProblems(f.err.Error())))
	}
	var hidden []sourceObject
	for _, o := range f.hidden {
		if len(hidden) < maxDiffs && !f.routes.store.Trace(o.id(), o.Data).Holds {
			hidden = append(hidden, o)
		}
	}
	if len(hidden) > 0 {
		const format = "the mesh already had routes, and the file differs in: %s. `meshgw routes diff %s` shows the difference, `meshgw routes apply %s` applies the file"
		all = append(all, PendingErrorf(api.PendingFileDiffers, format, summaryOfNames(hidden), f.path, f.path))
	}
	if len(f.kept) > 0 {
		all = append(all, PendingErrorf(api.PendingNotDeleted, "%s: removed from the file but not deleted, because %s",
			summaryOfNames(f.kept), whyKept(f.kept)))
	}
	return append(all, f.deletedProblems(f.routes.cfg.Now())...)
}

// whyKept says why objects that are no longer in the files were not deleted, and what to do about it.
func whyKept(kept []sourceObject) string {
	for _, o := range kept {
		if len(o.Awaits) > 0 {
			return fmt.Sprintf("the include pattern %s matches no file. "+
				"Correct the pattern, or remove it to delete the objects", o.Awaits[0])
		}
	}
	return "the file has no empty list. To delete all of a kind, write for example `routes: []`"
}

// summaryOfNames lists the first names and counts the rest.
func summaryOfNames(objects []sourceObject) string {
	const most = 3
	var all []string
	for _, o := range objects[:min(len(objects), most)] {
		all = append(all, strings.Replace(o.ID, "/", " ", 1))
	}
	text := strings.Join(all, ", ")
	if more := len(objects) - most; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

func (f *routeFile) setError(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil && (f.err == nil || f.err.Error() != err.Error()) {
		f.log.Error().
			Str(zerolog.ErrorFieldName, printable.RedactProblems(err.Error())).
			Str("file", f.path).
			Msg("route file not applied; the current routes stay in use")
	}
	f.err = err
}

// readFiles is the content of a route file and its includes.
type readFiles struct {
	sources []routefile.Source
	paths   []string
	nothing []string // patterns without a matching file
	sum     string
}

// read reads the file and its includes.
func (f *routeFile) read() (r readFiles, err error) {
	disk := routefile.FileReader{
		Glob: func(pattern string) ([]string, error) {
			paths, err := filepath.Glob(pattern)
			if len(paths) == 0 {
				r.nothing = append(r.nothing, pattern)
			}
			return paths, err
		},
		Open: func(path string) (io.ReadCloser, error) {
			if f.content != nil {
				return io.NopCloser(bytes.NewReader(f.content)), nil
			}
			return files.Open(path)
		},
	}
	file, err := disk.File(f.path)
	if err != nil {
		return r, fmt.Errorf("read route file: %w", err)
	}
	r.sources, err = disk.Include(files.Lookup, file)
	sum := sha256.New()
	size := int64(0)
	for i, s := range r.sources {
		size += int64(len(s.Data))
		r.paths = append(r.paths, s.Name)
		if i > 0 { // the first file is hashed without a separator, as in older versions
			sum.Write(fmt.Appendf(nil, "\x00%s\x00%d\x00", s.Name, len(s.Data)))
		}
		sum.Write(s.Data)
	}
	f.paths = slices.Clone(r.paths)
	for _, path := range routefile.FilesIn(r.sources) { // a new password is a change of the file
		value, _ := files.Lookup("file:" + path) // Decode reports the error
		size += int64(len(value))
		f.paths = append(f.paths, path)
		sum.Write(fmt.Appendf(nil, "\x00%s\x00%d\x00%s", path, len(value), value))
	}
	r.sum = hex.EncodeToString(sum.Sum(nil))
	f.size = size
	return r, err
}

// hasShrunk reports whether the file and its includes are smaller than when they were last read.
func (f *routeFile) hasShrunk() bool {
	var size int64
	for _, path := range f.paths {
		if info, err := os.Stat(path); err == nil {
			size += info.Size()
		}
	}
	return size < f.size
}

// applyIfChanged applies the changes since the file was last applied.
func (f *routeFile) applyIfChanged() error {
	read, err := f.readFinished()
	if err == nil {
		err = f.recordPromoted()
	}
	isApplied := err == nil && f.compared && f.applied.Path == f.path && f.applied.SHA256 == read.sum
	if isApplied && !f.replacesEarlier() {
		f.setError(nil)
		f.applied.Waiting = nil
		return f.withdrawTrial()
	}
	wasRejected := err == nil && f.rejected.err != nil && f.rejected.sum == read.sum
	if wasRejected && f.rejected.version == f.routes.Table().Version() {
		return f.rejected.err // parsing a large file again would be expensive
	}
	f.sum = read.sum
	var file *routefile.File
	version := f.routes.Table().Version()
	if err == nil {
		file, err = routefile.Decode(files.Lookup, read.sources...)
	}
	if err == nil {
		err = refuseHidden(file)
	}
	if err == nil {
		f.warnExposed(read, file)
		err = f.applyChanges(read, file)
	}
	if errors.Is(err, ErrOnTrial) {
		f.setError(nil)
		return nil // the next look at the file finds out what came of it
	}
	if err == nil {
		err = f.withdrawTrial()
	}
	if !errors.Is(err, replica.ErrStale) {
		f.setError(err)
	}
	f.compared = f.compared || err == nil
	f.rejected = rejectedFile{sum: read.sum, version: version}
	if _, invalid := errors.AsType[routetable.Problems](err); invalid || errors.Is(err, ErrTakenBack) {
		f.rejected.err = err
	}
	return err
}

func (f *routeFile) applyChanges(read readFiles, file *routefile.File) error {
	now := fileState{
		objects: sourceObjects(file),
		read:    read.paths,
		nothing: read.nothing,
		changed: !f.applied.Restored && (f.applied.Path != f.path || f.applied.SHA256 != read.sum),
		omits: func(name, kind string) bool {
			i := slices.IndexFunc(read.sources, func(s routefile.Source) bool { return s.Name == name })
			if i < 0 {
				return false
			}
			return routefile.DeclaresNone(files.Lookup, kind, read.sources[i]) ||
				(read.sources[i].HasIncluded() && routefile.DeclaresNone(files.Lookup, kind, read.sources...))
		},
	}
	table := f.routes.store.Table()
	if err := f.dropOverruled(now.objects, table); err != nil {
		return err
	}
	c := diffSource(f.lastApplied(now), now, f.routes.store.Trace)
	earlier := f.replaceEarlier(f.earlierFiles(now.objects), &c)
	p, err := f.edit(file, c)
	if _, wrong := errors.AsType[routetable.Problems](err); wrong && len(c.earlier) > 0 {
		c.keepNeeded()
		p, err = f.edit(file, c)
	}
	if err != nil {
		unsaved := cmp.Or(f.recordAccess(now.objects, c), f.recordWaiting(now.objects, c, table))
		if errors.Is(err, ErrOnTrial) {
			return cmp.Or(unsaved, f.recordTried(now.objects, c), err)
		}
		return cmp.Or(unsaved, err)
	}
	f.logEarlier(c.earlier, earlier)
	next := appliedSource{
		Path:    f.path,
		SHA256:  read.sum,
		Files:   read.paths,
		Objects: now.objects,
		Alone:   f.applied.Alone,
		Earlier: earlier,
	}
	next.Unmatched = read.nothing
	next.Tried = f.applied.Tried
	if !p.NoChange() && f.applied.Path != "" && !f.routes.mesh.Synced() {
		next.Alone = p.Stamp().String()
	}
	f.setHidden(next.Objects, c.hidden)
	next.Objects = append(next.Objects, c.kept...)
	f.mu.Lock()
	f.kept = c.kept
	if len(c.kept) > 0 {
		f.log.Warn().
			Str("file", f.path).
			Str("objects", summaryOfNames(c.kept)).
			Str("reason", whyKept(c.kept)).
			Msg("removed from the route file but not deleted")
	}
	f.mu.Unlock()
	return f.saveApplied(next)
}

// sourceObjects returns the objects of a file in the form that is compared.
func sourceObjects(file *routefile.File) []sourceObject {
	from := file.Origins()
	all := []sourceObject{}
	objects := file.Spec.Objects()
	for o := range objects.All {
		if data, err := json.Marshal(o); err == nil { // the edit reports the error
			all = append(all, sourceObject{ID: o.ID().String(), File: from[o.ID()], Data: data})
		}
	}
	return all
}

// lastApplied returns what was last applied from the file, as far as it is known.
func (f *routeFile) lastApplied(now fileState) appliedSource {
	was := f.applied
	if was.Restored { // the file must not undo the edits that the backup has
		was.Objects = f.markUnapplied(now.objects)
		return was
	}
	isHere := idsOf(now.objects)
	if was.Path == "" || was.Files != nil {
		if was.Path != f.path { // the other file never contained the objects that are missing here
			was.Objects = slices.DeleteFunc(slices.Clone(was.Objects), func(o sourceObject) bool {
				return !isHere[o.ID]
			})
		}
		return was
	}
	return f.withRecoveredObjects(was, now)
}

// idsOf returns the set of the ids of objects.
func idsOf(objects []sourceObject) map[string]bool {
	ids := make(map[string]bool, len(objects))
	for _, o := range objects {
		ids[o.ID] = true
	}
	return ids
}

// markUnapplied returns a copy of objects in which those that the mesh never had are marked as
// hidden.
func (f *routeFile) markUnapplied(objects []sourceObject) []sourceObject {
	marked := make([]sourceObject, len(objects))
	for i, o := range objects {
		t := f.routes.store.Trace(o.id(), o.Data)
		o.Hidden = t.Whole && !t.Holds && !t.Held
		marked[i] = o
	}
	return marked
}

// fileAuthor begins the author of edits that come from a route file.
const fileAuthor = "file "

func author(path string) string { return fileAuthor + path }

// edit writes the changes to the table. If a changed route needs an upstream that was deleted
// by another edit, the upstream is created again.
func (f *routeFile) edit(file *routefile.File, c sourceChange) (*replica.PreparedEdit, error) {
	if err := f.checkClashes(file, c); err != nil {
		return nil, err
	}
	ifDigest := ""
	if f.isAwaitingMesh() { // the table of the mesh may arrive at any moment
		ifDigest = replica.NewStore("").Table().Digest()
	}
	apply := func(keep func(routetable.ID) bool) (*replica.PreparedEdit, routetable.Problems, error) {
		edit := replica.Edit{
			Source:   f.path,
			Part:     true,
			Delete:   c.remove,
			Author:   author(f.path),
			Message:  "route file changed",
			At:       f.routes.cfg.Now(),
			IfDigest: ifDigest,
		}
		if err := f.check(file.Part(keep), edit); err != nil {
			return nil, nil, err
		}
		return f.routes.prepare(file.Part(keep), edit, false)
	}
	p, warnings, err := apply(func(id routetable.ID) bool { return c.write[id] })
	if _, wrong := errors.AsType[routetable.Problems](err); wrong {
		needed := func(id routetable.ID) bool {
			return c.write[id] || (id.Kind != routetable.KindRoute && !f.routes.store.Trace(id, nil).There)
		}
		if again, more, failed := apply(needed); failed == nil {
			p = again
			warnings = more
			err = nil
		}
	}
	if err != nil || p.NoChange() {
		return p, err
	}
	f.log.Info().
		Str("file", f.path).
		Uint64("routes_version", p.Stamp().Version).
		Int("changes", len(p.Diff())).
		Msg("route file applied")
	for _, w := range sharedUpstreams(file, p) {
		f.log.Warn().Str("file", f.path).Msg(w.Message)
	}
	// With --upstream, the operator has no file in which to act on the warnings.
	if len(warnings) > 0 && f.path != upstreamFlag {
		f.log.Warn().
			Str("file", f.path).
			Int("warnings", len(warnings)).
			Str("reason", printable.RedactProblems(warnings[0].Error())).
			Msg("route file applied with warnings; meshgw routes validate lists them")
	}
	return p, nil
}

func (f *routeFile) saveApplied(now appliedSource) error {
	if err := f.dir.WriteJSON(sourceFile, now); err != nil {
		return fmt.Errorf("save what was applied from the route file: %w", err)
	}
	f.applied = now
	return nil
}

// setHidden marks the objects with these names and keeps them for problems.
func (f *routeFile) setHidden(objects []sourceObject, hidden map[string]bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.hidden = nil
	for i := range objects {
		if o := &objects[i]; hidden[o.ID] {
			o.Hidden = true
			f.hidden = append(f.hidden, *o)
		}
	}
}
