package routes

import (
	"context"
	"errors"
	"time"

	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// StartTimeout is how long a node without peers waits for another one to start.
const StartTimeout = 5 * time.Second

// watch applies changes of the file until ctx ends.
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
		if f.isAwaitingMesh() && errors.Is(err, replica.ErrStale) {
			f.acceptMeshTable()
		}
		if asked != nil {
			asked <- err // the channel is buffered
			asked = nil
		}
		f.findDeleted()
		f.endWait()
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

func (f *routeFile) isAwaitingMesh() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.awaitsMesh
}

// endWait unsets awaitsMesh and reports that to the mesh.
func (f *routeFile) endWait() {
	f.mu.Lock()
	waited := f.awaitsMesh
	f.awaitsMesh = false
	f.mu.Unlock()
	if waited {
		f.routes.mesh.ReportChanged()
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
	f.endWait()
	f.setError(nil)
	read, err := f.read()
	if err != nil {
		return // applyIfChanged reports the error
	}
	file, err := routefile.Decode(files.Lookup, read.sources...)
	if err != nil {
		return // applyIfChanged reports the error
	}
	objects := f.markUnapplied(sourceObjects(file))
	hidden := map[string]bool{}
	var new []sourceObject
	for _, o := range objects {
		hidden[o.ID] = o.Hidden
		if o.Hidden {
			new = append(new, o)
		}
	}
	f.setHidden(objects, hidden)
	if len(new) > 0 {
		f.log.Warn().Str("file", f.path).Int("differences", len(new)).Str("objects", summaryOfNames(new)).
			Msg("using the routes of the mesh. This node's route file differs and will be applied after its next change")
	}
	applied := appliedSource{Path: f.path, SHA256: read.sum, Files: read.paths, Objects: objects}
	if err := f.saveApplied(applied); err != nil {
		f.log.Error().Err(err).Msg("could not save the state of the route file")
	}
}

// reapplyLost repeats changes of the file that were made without contact to other nodes and
// lost against older edits of the mesh. It repeats a tenant only if that leaves its access as repairTenants has merged
// it, because the file may have keys that those edits have revoked.
func (f *routeFile) reapplyLost() {
	alone := f.applied.Alone
	if alone == "" {
		return
	}
	f.routes.repairTenants()
	lost := map[string]bool{}
	for _, c := range f.routes.store.Conflicts() {
		if c.Loser.String() == alone && !c.Resolved && (c.Kind != routetable.KindTenant || f.keepsAccess(c)) {
			lost[c.Kind+"/"+c.Name] = true
		}
	}
	next := f.applied
	next.Alone = ""
	next.Objects = nil
	for _, o := range f.applied.Objects {
		if !lost[o.ID] {
			next.Objects = append(next.Objects, o)
		}
		delete(lost, o.ID)
	}
	for id := range lost { // deleted from the file
		next.Objects = append(next.Objects, sourceObject{ID: id, File: f.path})
	}
	f.applied = next
	f.compared = false
}

// keepsAccess reports whether the tenant that has lost a conflict has the access that the route table gives it.
func (f *routeFile) keepsAccess(c replica.Conflict) bool {
	loser := tenantOf(c.Kind, c.LoserData)
	current := f.routes.store.Table().Tenant(c.Name)
	return loser != nil && current != nil && haveSameAccess(loser, current.Spec)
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
