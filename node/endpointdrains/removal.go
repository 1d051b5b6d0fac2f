package endpointdrains

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/routetable"
)

// retryPause is the time between two attempts to delete a drain, as on a full disk.
const retryPause = 5 * time.Second

// removals has the drains whose endpoints were removed, until they are deleted.
type removals struct {
	wake chan struct{}

	mu    sync.Mutex        // guards the rest
	table *routetable.Table // the table of the last call of FollowTable
	ended map[scope]uint64  // the version of each drain when its endpoint was removed
}

// FollowTable ends the drains whose endpoints have left the route table since the last call. It does not block.
//
// A table that merely lacks an endpoint ends nothing, because a drain can reach a node before the table that has its
// endpoint. For the same reason, a table that is older than the drain ends nothing.
func (d *Drains) FollowTable() {
	r := &d.removals
	r.mu.Lock()
	defer r.mu.Unlock()
	previous := r.table
	r.table = d.cfg.Table()
	drains := *d.index.Load()
	if len(drains) == 0 || previous == r.table {
		return
	}
	had := scopesOf(previous.CompiledUpstreams())
	has := scopesOf(r.table.CompiledUpstreams())
	var unserved []*routetable.CompiledUpstream
	for _, u := range previous.CompiledUpstreams() {
		if r.table.CompiledUpstream(u.Name) == nil && d.cfg.IsStored(u.Name) {
			unserved = append(unserved, u) // other nodes may still serve it
		}
	}
	maps.Copy(has, scopesOf(unserved))
	for s, drain := range drains {
		if had[s] && !has[s] && r.table.Version() >= drain.RoutesVersion {
			r.ended[s] = drain.version
			loop.Wake(r.wake)
		}
	}
}

// scopesOf returns all scopes that apply to an endpoint of the upstreams.
func scopesOf(upstreams []*routetable.CompiledUpstream) map[scope]bool {
	all := map[scope]bool{}
	for _, u := range upstreams {
		for i := range u.Endpoints {
			all[scope{url: u.Endpoints[i].URL}] = true
			all[scope{url: u.Endpoints[i].URL, upstream: u.Name}] = true
		}
	}
	return all
}

// deleteEnded deletes the drains that FollowTable has ended, until ctx ends.
func (d *Drains) deleteEnded(ctx context.Context) {
	r := &d.removals
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
			return
		case <-r.wake:
		}
		r.mu.Lock()
		ended := maps.Clone(r.ended)
		r.mu.Unlock()
		if err := d.deleteUnchanged(ended); err != nil {
			d.cfg.Log.Warn().Err(err).Msg("could not end the drains of removed endpoints")
			loop.Pause(ctx, retryPause)
			loop.Wake(r.wake)
			continue
		}
		r.mu.Lock()
		maps.DeleteFunc(r.ended, func(s scope, version uint64) bool { return ended[s] == version })
		r.mu.Unlock()
	}
}

// deleteUnchanged deletes the drains that still have the given versions. The deletions do not follow the clock, so that
// a node that learns of a removal late cannot delete a newer drain of which it has not heard.
func (d *Drains) deleteUnchanged(versions map[scope]uint64) error {
	return d.saved.Commit(commitKey, func() (change []byte, _ error) {
		drains := *d.index.Load()
		for s, version := range versions {
			if drain, ok := drains[s]; ok && drain.version == version {
				change = append(change, d.values.PrepareDelete(s.key(), version)...)
			}
		}
		return change, nil
	})
}
