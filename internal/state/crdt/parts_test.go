package crdt_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

func TestAReplicaThatRejectsManyEntriesStillGetsAllOthers(t *testing.T) {
	const entries = 2000
	bounds := crdt.Bounds{Entries: 2 * entries, Key: 64, Value: 8 << 10, MinGroups: 256}
	newer := crdt.NewMap(bounds, func(string, []byte) error { return nil })
	older := crdt.NewMap(bounds, func(key string, _ []byte) error {
		if strings.HasPrefix(key, "past/") {
			return crdt.ErrEnded
		}
		return nil
	})
	large := make([]byte, bounds.Value)
	for i := range entries {
		newer.Put(fmt.Sprint("past/", i), 0, large)
		newer.Put(fmt.Sprint("current/", i), 0, []byte("1"))
	}
	for range entries*bounds.Value/crdt.PartSize + 2 {
		part, err := newer.Delta(older.ShortDigest())
		if err == nil {
			_, err = older.Merge(part)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if got, _ := older.Size(); got != entries {
		t.Errorf("the replica has %d entries, want %d", got, entries)
	}
}

// The encoding of small entries is much longer than their keys and values, so a part ends earlier than estimated.
func TestPartsOfSmallEntriesReachAllGroupsInTurn(t *testing.T) {
	const entries, limit = 2000, 8 << 10
	bounds := crdt.Bounds{Entries: entries, Key: 64, Value: 8}
	acceptAll := func(string, []byte) error { return nil }
	sender := crdt.NewMap(bounds, acceptAll)
	for i := range entries {
		sender.Put(fmt.Sprint("key/", i), 0, []byte("1"))
	}
	receiver := crdt.NewMap(bounds, acceptAll)
	for range len(sender.Snapshot())/limit + 1 {
		part, err := sender.Missing(nil, limit) // all groups differ every time
		if err == nil {
			_, err = receiver.Merge(part)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if got, _ := receiver.Size(); got != entries {
		t.Errorf("the parts had %d entries, want %d", got, entries)
	}
}
