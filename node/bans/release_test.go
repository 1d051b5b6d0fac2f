package bans_test

import (
	_ "embed"
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/bans"
)

// trackedSnapshot has a ban for an hour and a lifted ban, with the IDs of their writes.
//
//go:embed testdata/0.4.0.snapshot
var trackedSnapshot []byte

func TestASnapshotWithWriteIDsIsRead(t *testing.T) {
	t.Parallel()
	now, l := time.Date(2026, 12, 26, 19, 30, 0, 0, time.UTC), bans.NewList()
	if err := l.Restore(now, trackedSnapshot); err != nil {
		t.Fatal(err)
	}
	if all := l.All(now); len(all) != 1 || all[0].By != "local@127.0.0.1" {
		t.Errorf("got %+v", all)
	}
}
