package pause_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/internal/sched/pause"
)

func TestPausesAreExcusedByTheirLength(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d pause.Detector
		began := time.Now()
		d.Start(began)
		expect := func(when string, since time.Time, want time.Duration) {
			t.Helper()
			if got := d.Excused(since); got != want {
				t.Errorf("%s: got %v, want %v", when, got, want)
			}
		}
		time.Sleep(pause.Interval)
		d.Tick(time.Now())
		expect("without a pause", began, 0)
		time.Sleep(time.Minute)
		expect("while waking up", began, time.Minute)
		d.Tick(time.Now())
		expect("after a pause", began, time.Minute)
		expect("for a timeout that began later", time.Now(), 0)
		time.Sleep(time.Second)
		d.Tick(time.Now())
		expect("after two pauses", began, time.Minute+time.Second)
		if got := d.Running(began); got != pause.Interval {
			t.Errorf("the process ran for %v, want %v", got, pause.Interval)
		}
	})
}
