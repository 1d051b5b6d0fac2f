package replica_test

import (
	"bytes"
	"os"
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/state/protofields"
	"github.com/meshgw/meshgw/routetable/replica"
)

// afterReplacement returns the store of a node whose peer has lost its disk, and has reused its first version.
func afterReplacement(t *testing.T) *replica.Store {
	t.Helper()
	b := replica.NewStore("b")
	for i := range int64(2) {
		a := replica.NewStore("a")
		prepared, err := a.Prepare(replica.Edit{Spec: spec("shop"), At: time.Unix(1_800_000_000+i, 0)})
		if err == nil {
			err = a.Commit(prepared)
		}
		if err != nil {
			t.Fatal(err)
		}
		pull(t, b, a)
	}
	return b
}

// Release 0.8.0 rejects a table that has an object twice.
func TestAnObjectOfTwoChangesetsIsWrittenOnce(t *testing.T) {
	t.Parallel()
	const fieldState, fieldEntry, fieldCurrent = 3, 1, 7
	message, err := afterReplacement(t).Delta(nil)
	if err != nil {
		t.Fatal(err)
	}
	objects := 0
	for outer := range protofields.All(message) {
		if outer.Num != fieldState {
			continue
		}
		for f := range protofields.All(outer.Bytes) {
			switch f.Num {
			case fieldEntry:
				objects++
			case fieldCurrent:
				objects += len(f.Bytes) // each index takes one byte
			}
		}
	}
	if objects != 1 {
		t.Errorf("the message has %d objects, want 1", objects)
	}
}

// The sample is the snapshot that release 0.8.0 writes for afterReplacement.
func TestASnapshotWithARepeatedObjectOpens(t *testing.T) {
	t.Parallel()
	sample, err := os.ReadFile("testdata/0.8.0-repeated-route.snapshot")
	if err != nil {
		t.Fatal(err)
	}
	restored := replica.NewStore("c")
	if err := restored.Restore(sample); err != nil {
		t.Fatal(err)
	}
	if len(restored.Table().CompiledRoutes()) != 1 || !bytes.Equal(restored.Digest(), afterReplacement(t).Digest()) {
		t.Errorf("got %d routes, or another digest", len(restored.Table().CompiledRoutes()))
	}
}
