package routes

import (
	"context"
	"errors"
	"time"

	"github.com/meshgw/meshgw/routetable/filesync"
)

// StartTimeout is how long a node without peers waits for another one to start.
const StartTimeout = 5 * time.Second

// watch waits for changes of the file and applies them, until ctx ends.
func (f *routeFile) watch(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-f.routes.mesh.Known():
	}
	if f.path == "" {
		f.markSettled()
		return
	}
	if f.isAwaitingMesh() && !f.waitForMeshTable(ctx) {
		return
	}
	var err error
	if f.writers, err = watchWriters(); err != nil {
		f.log.Warn().Err(err).Str("file", f.path).
			Msg("could not watch for programs that write the route file; replace the file only by renaming another file")
	}
	defer f.writers.close()
	synced := f.routes.mesh.MemberSynced()
	var asked chan<- error
	look := time.NewTicker(lookInterval)
	defer look.Stop()
	for {
		// The files are watched before they are read, so that no change is missed.
		w := watchFiles(f.watchedPaths())
		err := f.applyIfChanged()
		if f.isAwaitingMesh() { // the table of the mesh has arrived during the look
			f.acceptMeshTable()
		}
		if asked != nil {
			asked <- err // the channel is buffered
			asked = nil
		}
		f.findDeleted()
		f.markSettled()
		for due := false; !due; {
			due = true
			select {
			case <-ctx.Done():
				return
			case <-synced:
				synced = nil
				f.reapplyLost()
			case asked = <-f.recheck:
				f.writers.forget()
			case <-look.C:
				f.writers.readEvents() // writes to other files in the directory could fill the kernel's queue
				due = w.isDue() || (errors.Is(err, errBeingWritten) && f.writers.unfinished(f.watchedPaths()) == "")
				if due {
					w.waitQuiet(ctx, f.hasShrunk)
				}
			}
		}
	}
}

// waitForMeshTable waits until the mesh has a table or this node may apply its file. If
// several nodes start together, the first by name applies its file, so that the same file on
// all nodes makes one version. It returns false if ctx ended first.
func (f *routeFile) waitForMeshTable(ctx context.Context) bool {
	deadline := time.After(StartTimeout)
	synced := f.routes.mesh.MemberSynced()
	look := time.NewTicker(20 * time.Millisecond)
	defer look.Stop()
	for f.routes.store.Table().Version() == 0 {
		changed := f.routes.store.Changed()
		select {
		case <-ctx.Done():
			return false
		case <-deadline:
			return true
		case <-synced:
			synced = nil
		case <-look.C:
			if synced == nil && f.routes.store.Table().Version() == 0 && f.routes.mesh.MayApplyFile() {
				return true
			}
		case <-changed:
		}
	}
	f.acceptMeshTable()
	return true
}

// acceptMeshTable records the content of the file as seen, without applying it, because the
// table of the mesh is used.
func (f *routeFile) acceptMeshTable() {
	f.advance(fileLook{})
	read, err := f.read()
	if err != nil {
		return // applyIfChanged reports the error
	}
	file, err := read.decode()
	if err != nil {
		return // applyIfChanged reports the error
	}
	record, hidden := filesync.Joined(read.describe(file), f.table())
	f.mu.Lock()
	f.hidden = hidden
	f.mu.Unlock()
	if len(hidden) > 0 {
		f.log.Warn().Str("file", f.path).Int("differences", len(hidden)).Str("objects", summaryOfNames(hidden)).
			Msg("using the routes of the mesh. This node's route file differs and will be applied after its next change")
	}
	if err := f.save(record); err != nil {
		f.log.Error().Err(err).Msg("could not save the state of the route file")
	}
}

// reapplyLost makes the next look repeat the changes of the file that were made without contact to other nodes, and
// that have lost against older edits of the mesh.
func (f *routeFile) reapplyLost() {
	if f.record.Alone == "" {
		return
	}
	f.routes.repairTenants() // a tenant is compared with its merged access
	f.record = f.record.WithoutLost(f.path, f.table())
	f.isCompared = false
}

// recheckTimeout is how long RecheckFile waits for a slow disk, or for the mesh at the start of the node.
const recheckTimeout = 2 * time.Second

// RecheckFile has the route file checked, and returns why it cannot be applied.
func (r *Routes) RecheckFile() error {
	result := make(chan error, 1)
	if r.file.path == "" {
		return nil
	}
	select {
	case r.file.recheck <- result:
	default:
		return nil // others wait already
	}
	select {
	case err := <-result:
		return err
	case <-time.After(recheckTimeout):
		return nil
	}
}
