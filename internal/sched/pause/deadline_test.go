package pause_test

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/internal/sched/pause"
)

func TestAStepIsTriedAgainOnlyForTheTimeOfAPause(t *testing.T) {
	const timeout = 3 * time.Second
	for _, paused := range []time.Duration{0, 2 * time.Second, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			pauses, began := new(pause.Detector), time.Now()
			pauses.Start(began)
			left := paused
			err := pause.Deadline{Pauses: pauses, From: began, Timeout: timeout}.Try(func(by time.Time) error {
				time.Sleep(left)
				for left = 0; time.Now().Before(by); time.Sleep(pause.Interval) {
					pauses.Tick(time.Now())
				}
				return os.ErrDeadlineExceeded
			})
			if took := time.Since(began); err == nil || took != timeout+paused {
				t.Errorf("with a pause of %s: got %v after %s, want an error after %s", paused, err, took, timeout+paused)
			}
		})
	}
}
