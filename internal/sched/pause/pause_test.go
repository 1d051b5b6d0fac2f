package pause_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/internal/sched/pause"
)

func TestPausesAreDetectedByLateTicks(t *testing.T) {
	for _, tt := range []struct {
		name         string
		late         time.Duration
		paused, long bool
	}{
		{"in time", pause.Interval, false, false},
		{"busy", 4 * pause.Interval, false, false},
		{"paused", 5 * pause.Interval, true, false},
		{"paused for long", 5 * time.Second, true, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var d pause.Detector
				begun := time.Now()
				d.Start(begun)
				time.Sleep(tt.late)
				// Before the tick, a goroutine that wakes up sooner has to notice it as well.
				if d.Since(begun) != tt.paused || d.LongWithin(time.Now(), time.Minute) != tt.long {
					t.Errorf("before the tick: paused %v, for long %v", d.Since(begun), d.LongWithin(time.Now(), time.Minute))
				}
				if got := d.Tick(time.Now()); got != tt.paused {
					t.Errorf("Tick returns %v", got)
				}
				if d.Since(begun) != tt.paused || d.LongWithin(time.Now(), time.Minute) != tt.long {
					t.Errorf("after the tick: paused %v, for long %v", d.Since(begun), d.LongWithin(time.Now(), time.Minute))
				}
				time.Sleep(pause.Interval)
				if d.Since(time.Now()) {
					t.Error("a later request counts as paused")
				}
				time.Sleep(time.Minute)
				d.Start(time.Now())
				if d.LongWithin(time.Now(), time.Minute) {
					t.Error("the long pause still counts after a minute")
				}
			})
		})
	}
}
