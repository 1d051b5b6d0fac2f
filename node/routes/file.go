package routes

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"sync"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/filesync"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// sourceFile holds the filesync.Record in the data directory.
const sourceFile = "source.json"

// routeFile is the route file of this node. Package filesync decides what to apply from it.
type routeFile struct {
	fileReader

	routes *Routes
	log    zerolog.Logger
	// recheck passes a request for a check, as the channel that waits for the result.
	recheck     chan chan<- error
	settled     chan struct{} // closed once this node serves the table of the mesh, or there is none
	markSettled func()

	record     filesync.Record
	isCompared bool // a plan of this process has confirmed record, so an equal checksum means that nothing has changed
	trials     fileTrials
	lookedAt   string // the table and the file that findDeleted has seen

	// mu guards the fields below. Only the goroutine that applies the file writes them, and it reads them without mu.
	mu      sync.Mutex
	status  fileStatus
	hidden  []filesync.Object // see filesync.Change
	kept    []filesync.Object
	deleted []filesync.Deletion
}

// newRouteFile returns the route file of the settings, without reading it.
func newRouteFile(cfg Config, r *Routes) (*routeFile, error) {
	f := &routeFile{
		routes:  r,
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
	// If the saved record is missing, the route file is applied again.
	f.record, _ = datadir.ReadJSON[filesync.Record](r.dir, sourceFile)
	f.record.Restored = f.record.Restored && r.Table().Version() > 0
	if f.path == "" {
		if err := f.saveIfChanged(f.record.WithoutFile()); err != nil { // a full disk keeps no node from serving
			f.log.Error().Err(err).Msg("could not save the state of the route file")
		}
	} else if !cfg.Alone && r.Table().Version() == 0 {
		f.status.state = fileAwaitingMesh
	}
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

// applyIfChanged takes one look at the file. It returns nil if the file is applied or on trial.
func (f *routeFile) applyIfChanged() error {
	read, err := f.readFinished()
	look := fileLook{sum: read.sum, version: f.routes.Table().Version(), err: err}
	if err == nil {
		look.err = f.apply(read)
	}
	f.advance(look)
	if errors.Is(look.err, ErrOnTrial) {
		return nil // a later look finds out what came of it
	}
	return look.err
}

// apply plans the changes since the file was last applied, commits them and saves the record.
func (f *routeFile) apply(read readFiles) error {
	table := f.table()
	if err := f.saveIfChanged(f.record.WithPromoted(table)); err != nil {
		return err
	}
	if f.isCompared && f.record.IsOf(f.path, read.sum) && !f.record.CanReplaceEarlier(table) {
		f.record.Waiting = nil
		return f.withdrawTrial()
	}
	if f.status.hasRefused(read.sum, f.routes.Table().Version()) {
		return f.status.err // parsing a large file again would be expensive
	}
	file, err := read.decode()
	if err != nil {
		return err
	}
	if err := refuseHidden(file); err != nil {
		return err
	}
	f.warnExposed(read, file)
	f.routes.store.AddTeamKeys(file.Spec) // so that the objects compare equal to the stored ones

	change := filesync.Plan(f.record, read.describe(file), table)
	if err := f.dropOverruled(change); err != nil {
		return err
	}
	p, err := f.commit(file, read.sum, change)
	if _, isRefused := errors.AsType[routetable.Problems](err); isRefused {
		f.revokeDespiteMistakes(file, change)
	}
	if err != nil {
		return cmp.Or(f.saveIfChanged(change.Pending(table, errors.Is(err, ErrOnTrial))), err)
	}
	f.showNotes(change)

	next := change.After
	if !p.NoChange() && f.record.Path != "" && !f.routes.mesh.Synced() {
		next.Alone = p.Stamp().String()
	}
	if err := f.save(next); err != nil {
		return err
	}
	err = f.withdrawTrial()
	f.isCompared = f.isCompared || err == nil
	return err
}

// table returns the route table for package filesync.
func (f *routeFile) table() filesync.Table {
	return filesync.Table{Store: f.routes.store.Store, Node: f.routes.cfg.Node, IsUnwatched: f.isUnwatched}
}

// isUnwatched implements filesync.Table.IsUnwatched.
func (f *routeFile) isUnwatched(path string) bool {
	if f.routes.cfg.Alone {
		return true
	}
	select {
	case <-f.routes.mesh.MemberSynced():
		return !f.routes.mesh.WatchedElsewhere(truncate(path))
	default:
		return false
	}
}

// dropOverruled switches to the record on which the change is based, and saves it if it drops waiting changes.
func (f *routeFile) dropOverruled(change *filesync.Change) error {
	if len(change.Overruled) == 0 {
		f.record = change.Before
		return nil
	}
	if err := f.save(change.Before); err != nil {
		return err
	}
	f.log.Warn().Str("file", f.path).Str("objects", summaryOfNames(change.Overruled)).
		Msg("waiting changes of the route file dropped, because a later edit has taken access away from these tenants")
	return nil
}

// commit writes the change to the table. If other routes need objects of an earlier file, these objects stay.
func (f *routeFile) commit(file *routefile.File, sum string, change *filesync.Change) (*replica.PreparedEdit, error) {
	p, err := f.edit(file, sum, change.Edit)
	if _, isInvalid := errors.AsType[routetable.Problems](err); isInvalid && len(change.Replaced) > 0 {
		change.KeepShared()
		return f.edit(file, sum, change.Edit)
	}
	return p, err
}

func (f *routeFile) save(next filesync.Record) error {
	if err := f.routes.dir.WriteJSON(sourceFile, next); err != nil {
		return fmt.Errorf("save what was applied from the route file: %w", err)
	}
	f.record = next
	return nil
}

func (f *routeFile) saveIfChanged(next filesync.Record) error {
	if reflect.DeepEqual(next, f.record) {
		return nil
	}
	return f.save(next)
}
