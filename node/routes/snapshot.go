package routes

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

const (
	tableFile = "routes.snapshot"
	saveDelay = time.Second     // collects a burst of changes in one snapshot
	saveRetry = 5 * time.Second // the pause after a failed write
)

// restore loads the snapshot of the table, or the previous one if it is damaged. If its table is
// set aside, the last one that served is in service afterwards.
func (r *Routes) restore() error {
	if err := r.restoreProven(); err != nil {
		return err
	}
	for _, name := range []string{tableFile, tableFile + datadir.Previous} {
		data, err := r.dir.Read(name)
		if err != nil {
			return err
		}
		if data == nil {
			continue
		}
		err = r.store.Restore(data)
		if err == nil {
			if name != tableFile {
				r.log.Warn().Uint64("routes_version", r.store.Table().Version()).
					Msg("using the snapshot before the damaged one; the mesh may have newer routes")
			}
			return nil
		}
		r.dir.SetAsideUnrecovered(name, err)
	}
	return nil
}

// saveLoop saves changes of the store until ctx ends. It runs by itself so that a slow disk
// delays no change.
func (r *Routes) saveLoop(ctx context.Context) {
	changed := r.store.Changed()
	// The first save covers the changes from before the start.
	save := time.After(saveDelay)
	for {
		select {
		case <-changed:
			changed = r.store.Changed() // read before the snapshot, so that no change is missed
			if save == nil {
				save = time.After(saveDelay)
			}
		case <-save:
			save = nil
			if err := r.save(); err != nil {
				r.log.Error().Err(err).Msg("route table not saved, will try again")
				save = time.After(saveRetry)
			}
		case <-ctx.Done():
			if err := r.save(); err != nil {
				r.log.Error().Err(err).Msg("route table not saved")
			}
			return
		}
	}
}

// savedEdit is an edit of this node with the snapshot that commitEdit has written for it.
type savedEdit struct {
	edit     *replica.PreparedEdit
	snapshot []byte
}

// save writes the table to disk until the previous file has it too. Damage to one of the files then does not undo the
// last change, which may have revoked a key.
func (r *Routes) save() error {
	r.saveMu.Lock()
	defer r.saveMu.Unlock()
	return r.saveLocked(true)
}

// Flush returns nil once the table in service, or a newer table, is on disk.
func (r *Routes) Flush() error {
	r.saveMu.Lock()
	defer r.saveMu.Unlock()
	if r.onDisk == versionOf(r.store.Table()) {
		return nil
	}
	return r.saveLocked(false)
}

func versionOf(t *routetable.Table) api.RoutesVersion {
	return api.RoutesVersion{Version: t.Version(), Digest: t.Digest()}
}

// saveLocked writes the table. After an edit of this node, it reuses the edit's snapshot.
func (r *Routes) saveLocked(toBothFiles bool) error {
	version := versionOf(r.store.Table()) // read before the snapshot, which may be newer
	data := r.saved.snapshot
	if data == nil || !r.store.IsResultOf(r.saved.edit) {
		data = r.store.Snapshot()
	}
	r.saved = savedEdit{} // the edit keeps the table before it in memory
	err := r.dir.WriteKeeping(tableFile, data)
	if err == nil && toBothFiles && r.onDisk != version {
		err = r.dir.WriteKeeping(tableFile, data)
	}
	if err == nil {
		r.onDisk = version
		r.saveError.Store(nil)
	} else {
		r.saveError.Store(new(err.Error()))
	}
	return err
}

// SaveError returns why the last changes are not on disk; empty if they are. Saving is tried again.
func (r *Routes) SaveError() string {
	if why := r.saveError.Load(); why != nil {
		return *why
	}
	return ""
}

// saveDropped writes objects to a file that a merge has removed, because other nodes deleted
// them long ago. The operator may want them back.
func (r *Routes) saveDropped() {
	lost := r.store.TakeDropped()
	if len(lost) == 0 {
		return
	}
	name := fmt.Sprintf("lost-%d.json", r.cfg.Now().UnixMilli())
	data, err := json.MarshalIndent(lost, "", "  ")
	if err == nil {
		err = r.dir.Write(name, data)
	}
	r.log.Error().
		Err(err).
		Int("removed", len(lost)).
		Str("kept_as", name).
		Msg("removed objects that other nodes deleted while this node was away; the data directory has a copy")
}
