package datadir

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
)

func TestStalledIsTheAgeOfTheOldestUnfinishedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, err := Open(t.TempDir(), zerolog.Nop())
		if err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		end := d.writes.begin()
		time.Sleep(time.Minute)
		d.Probe()
		if got := d.Stalled(); got != time.Minute {
			t.Errorf("got %v during the write, want a minute", got)
		}
		end()
		if got := d.Stalled(); got != 0 {
			t.Errorf("got %v after the write, want 0", got)
		}
	})
}
