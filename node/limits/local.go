package limits

import (
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/protofields"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/quota"
)

const (
	localFile        = "node-limits.snapshot"
	fieldLocalRecord = 1
)

// localUsage saves the usage of long quotas with scope node. It is not replicated, because each node counts
// these quotas by itself.
type localUsage struct {
	file  *saved.File
	now   func() time.Time
	inUse func() []quota.Record // returns the usage that the engine has; New sets it

	mu sync.Mutex // guards waiting, and is held while records move to the engine
	// waiting has the records of the last run, until their limit is configured.
	waiting []quota.Record
}

func newLocalUsage(now func() time.Time) *localUsage {
	u := &localUsage{now: now, inUse: func() []quota.Record { return nil }}
	u.file = saved.NewFile(saved.Content{
		Name:     localFile,
		Snapshot: u.snapshot,
		Restore:  u.restore,
		Digest:   u.digest,
		Local:    true,
	})
	return u
}

// handOver offers the records of the last run to the engine. accept returns false for a record whose limit is
// unknown.
func (u *localUsage) handOver(accept func(quota.Record) bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.waiting = slices.Clone(slices.DeleteFunc(u.waiting, accept))
}

func (u *localUsage) records() []quota.Record {
	u.mu.Lock()
	defer u.mu.Unlock()
	now := u.now()
	u.waiting = slices.DeleteFunc(u.waiting, func(r quota.Record) bool {
		return r.HasExpired(now) || (!r.Monthly && now.Sub(r.At) > maxRecordAge)
	})
	return append(u.inUse(), u.waiting...)
}

// digest changes when a request is charged. It ignores refilling, which the next start computes from the clock.
func (u *localUsage) digest() []byte {
	var sum uint64
	for _, r := range u.records() {
		sum += uint64(r.Key|1) * uint64(r.Charged+1)
	}
	return binary.BigEndian.AppendUint64(nil, sum)
}

func (u *localUsage) snapshot() (data []byte) {
	for _, r := range u.records() {
		data = protowire.AppendBytes(protowire.AppendTag(data, fieldLocalRecord, protowire.BytesType), r.Append(nil))
	}
	return data
}

func (u *localUsage) restore(data []byte) error {
	var records []quota.Record
	for f, err := range protofields.All(data) {
		if err != nil {
			return err
		}
		if f.Num == fieldLocalRecord && f.Type == protowire.BytesType {
			var r quota.Record
			if err := r.UnmarshalBinary(f.Bytes); err != nil {
				return err
			}
			records = append(records, r)
		}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.waiting = records
	return nil
}
