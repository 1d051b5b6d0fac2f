package audit

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// What the mesh keeps. Each role has its own bound, so that sign-ups do not push out the changes of operators.
const (
	keepFor     = 90 * 24 * time.Hour
	maxPerGroup = 20_000
)

const (
	maxEntries    = 16 * maxPerGroup // leaves room for a merge, after which the surplus is dropped
	maxKey        = 128              // bytes
	maxValue      = 256 << 10        // bytes; fits the longest names even if JSON escapes every byte
	minGroups     = 256              // lets a new node fetch the records in messages of gossip.PartSize
	maxPushed     = 256              // new records that are sent one by one; peers fetch more than that at once
	costlyEntries = 2000             // records from which a comparison with a peer costs much more than a record

	partRecords  = 512             // records in a file, about 100 KB
	saveInterval = 2 * time.Second // the journal has this node's own records meanwhile
)

// Replica is this node's copy of the records. It implements gossip.State, and is safe for concurrent use.
//
// A record is written once and never deleted. Each replica drops the records that are too old or beyond the bound of
// their group, and rejects them from then on. That depends only on the records and the hour, so the replicas agree.
type Replica struct {
	entries *crdt.Map
	file    *saved.File
	now     func() time.Time

	mu     sync.Mutex          // held while entries are merged or dropped
	groups map[string][]string // the IDs of each group's records, oldest first
}

// NewReplica returns an empty Replica.
func NewReplica(now func() time.Time) *Replica {
	bounds := crdt.Bounds{Entries: maxEntries, Key: maxKey, Value: maxValue, MinGroups: minGroups}
	r := &Replica{now: now, groups: map[string][]string{}}
	r.entries = crdt.NewMap(bounds, func(key string, content []byte) error {
		_, err := decode(key, content)
		return err
	})
	r.file = saved.NewFile(saved.Content{
		Name:        "audit.snapshot",
		Snapshot:    r.entries.Snapshot,
		Records:     r,
		PartRecords: partRecords,
		SameKey:     func(_, _ []byte) bool { return true },
		Interval:    saveInterval,
	})
	r.entries.Watch(r.file.Changed)
	return r
}

// Row returns the replica's row in the table of states.
func (r *Replica) Row() saved.Row {
	return saved.Row{Name: StateName, State: r, File: r.file, Backup: saved.BackedUp, Check: r.entries.CheckSnapshot}
}

// Digest implements gossip.State.
func (r *Replica) Digest() []byte {
	r.expire()
	return r.entries.ShortDigest()
}

// Delta implements gossip.State.
func (r *Replica) Delta(digest []byte) ([]byte, error) { return r.entries.Delta(digest) }

// Changes implements gossip.State.
func (r *Replica) Changes(limit int) (data []byte, oversized bool) {
	r.entries.SkipChanges(maxPushed)
	return r.entries.Changes(limit)
}

// IsCostlyToRepair keeps gossip from comparing large replicas that differ only by a record that is on its way.
func (r *Replica) IsCostlyToRepair() bool {
	entries, _ := r.entries.Size()
	return entries >= costlyEntries
}

// Merge implements gossip.State.
func (r *Replica) Merge(data []byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	oldest := r.oldestID()
	added, err := r.entries.MergeIf(data, func(e crdt.Entry) bool {
		group, id, _ := strings.Cut(e.Key, "/")
		ids := r.groups[group]
		return id >= oldest && (len(ids) < maxPerGroup || id >= ids[0])
	})
	if len(added) > 0 {
		r.index(added)
		r.trim(oldest)
		r.file.Touch()
	}
	return err
}

// AppendRecord implements saved.Records.
func (r *Replica) AppendRecord(snapshot []byte, key string) []byte {
	return r.entries.AppendEntry(snapshot, key)
}

// RestoreRecords implements saved.Records.
func (r *Replica) RestoreRecords(snapshot []byte) (keys []string, err error) {
	if err := r.Merge(snapshot); err != nil {
		return nil, err
	}
	for e, err := range crdt.Entries(snapshot) {
		if err != nil {
			return nil, err
		}
		keys = append(keys, e.Key)
	}
	return keys, nil
}

// oldestID returns the lowest ID that is not too old. It changes on the hour, so that the replicas do not differ
// whenever their clocks do.
func (r *Replica) oldestID() string { return newID(r.now().Add(-keepFor).Truncate(time.Hour), 0) }

// index adds sorted keys to their groups. The caller holds r.mu.
func (r *Replica) index(keys []string) {
	sortedUpTo := map[string]int{}
	for _, key := range keys {
		group, id, _ := strings.Cut(key, "/")
		if _, ok := sortedUpTo[group]; !ok {
			sortedUpTo[group], _ = slices.BinarySearch(r.groups[group], id)
		}
		r.groups[group] = append(r.groups[group], id)
	}
	for group, at := range sortedUpTo {
		ids := r.groups[group]
		slices.Sort(ids[at:])
		r.groups[group] = ids[:at+len(slices.Compact(ids[at:]))]
	}
}

// expire drops the records that have become too old.
func (r *Replica) expire() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.trim(r.oldestID())
}

// trim drops the records before an ID, and the oldest records of a group that has too many. The caller holds r.mu.
func (r *Replica) trim(oldest string) {
	for group, ids := range r.groups {
		expired, _ := slices.BinarySearch(ids, oldest)
		surplus := max(expired, len(ids)-maxPerGroup)
		if surplus == 0 {
			continue
		}
		for _, id := range ids[:surplus] {
			r.entries.Drop(group + "/" + id)
		}
		r.groups[group] = ids[surplus:]
		if surplus == len(ids) {
			delete(r.groups, group)
		}
		r.file.Touch()
	}
}
