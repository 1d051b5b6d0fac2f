package ondemand

import (
	"encoding/json"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// record describes the latest stop of an upstream.
type record struct {
	ID      uint64 `json:"id"`                // grows with each stop of the upstream
	By      string `json:"by"`                // the node that calls the stop URL
	Down    bool   `json:"down,omitempty"`    // the endpoints failed their probes afterwards
	Started bool   `json:"started,omitempty"` // the start URL was called successfully since
}

// isStopped reports whether the mesh has stopped the upstream, or is stopping it.
func (r record) isStopped() bool { return r.ID != 0 && !r.Started }

// records is the replicated state with a record for each upstream that the mesh has stopped. Losing it costs no more
// than that nodes rely on their probes.
type records struct {
	*crdt.Map
	file    *saved.File
	changed func(upstream string) // is called for the changes of other nodes
}

func newRecords(changed func(upstream string)) *records {
	bounds := crdt.Bounds{Entries: 100_000, Graves: 1024, Key: 1024, Value: 2048} // far more than tables have
	validate := func(_ string, value []byte) error { return json.Unmarshal(value, new(record)) }
	r := &records{changed: changed, Map: crdt.NewTrackedMap(bounds, validate)}
	r.file = saved.NewFile(saved.Content{
		Name:     "on-demand.snapshot",
		Snapshot: r.Snapshot,
		Restore:  r.Merge,
		Digest:   r.Digest,
		Interval: time.Second,
	})
	return r
}

// EmptyRow returns a replica of the feature's state that belongs to no node, for checking a snapshot.
func EmptyRow() saved.Row { return newRecords(func(string) {}).row() }

func (r *records) row() saved.Row {
	return saved.Row{Name: "on-demand", State: r, File: r.file, BeforeReady: true, Backup: saved.BackedUp}
}

// Digest implements gossip.State.
func (r *records) Digest() []byte { return r.ShortDigest() }

// Merge implements gossip.State.
func (r *records) Merge(data []byte) error {
	upstreams, err := r.Map.Merge(data)
	for _, upstream := range upstreams {
		r.changed(upstream)
	}
	r.file.Touch()
	return err
}

// find returns the record of an upstream, or the zero record.
func (r *records) find(upstream string) (found record) {
	if value, ok := r.Get(upstream); ok {
		_ = json.Unmarshal(value, &found) // Merge has checked it
	}
	return found
}

// write changes a record. The new version is greater than the record's ID, so a late change to an earlier stop loses
// against a later stop. write does not use Put, which would choose a version above those of all upstreams.
func (r *records) write(upstream string, to record) {
	if value, err := json.Marshal(to); err == nil {
		change := crdt.Entry{Key: upstream, Version: max(to.ID, r.Version(upstream)) + 1, Value: value}
		// Merge fails only beyond the bounds, and nodes then rely on their probes.
		_, _ = r.Map.Merge(change.Append(nil))
		r.file.Touch()
	}
}

// save writes the records to disk now, so that they outlast a crash.
func (r *records) save() {
	if r.file.IsOpen() {
		r.file.SaveOrRetry()
	}
}
