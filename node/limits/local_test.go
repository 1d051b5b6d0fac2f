package limits

import (
	_ "embed"
	"testing"
	"time"
)

// savedLocalUsage has three requests that were charged to a daily limit with scope node.
//
//go:embed testdata/node-limits.snapshot.0.4.0
var savedLocalUsage []byte

func TestSavedUsageWithScopeNodeIsRead(t *testing.T) {
	t.Parallel()
	u := newLocalUsage(func() time.Time { return time.Date(2026, 12, 26, 19, 30, 0, 0, time.UTC) }) // the usage ends after a day
	if err := u.restore(savedLocalUsage); err != nil {
		t.Fatal(err)
	}
	if records := u.records(); len(records) != 1 || records[0].Taken != 3 {
		t.Errorf("got %+v", records)
	}
}
