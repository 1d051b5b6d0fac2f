package limits

import (
	_ "embed"
	"testing"
	"time"
)

// releasedState is what a node of the last release sent.
//
//go:embed testdata/state.release
var releasedState []byte

func TestStateOfTheLastReleaseIsRead(t *testing.T) {
	t.Parallel()
	s := newState(func() time.Time { return time.Date(2026, 12, 23, 15, 0, 0, 0, time.UTC) }) // its usage ends after a day
	if err := s.Merge(releasedState); err != nil {
		t.Fatal(err)
	}
	if records := s.takeFresh(); len(records) != 1 {
		t.Errorf("got %+v", records)
	}
}
