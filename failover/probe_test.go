package failover_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/failover"
)

// tries counts how often e is tried within d, each time with the given outcome.
func tries(now time.Time, d time.Duration, e *failover.Endpoint, need failover.ProbeReason, kind failover.OutcomeKind) int {
	n := 0
	for end := now.Add(d); now.Before(end); now = now.Add(10 * time.Millisecond) {
		if e.ProbeDue(now, need) {
			e.ProbeDone(now, kind)
			n++
		}
	}
	return n
}

func TestBackgroundTriesFollowTheNeed(t *testing.T) {
	const closed = failover.OK
	tests := []struct {
		name     string
		need     failover.ProbeReason
		openedBy failover.OutcomeKind
		kind     failover.OutcomeKind
		for_     time.Duration
		from, to int
	}{
		{"well and in use", failover.ProbeRoutine, closed, failover.OK, 10 * time.Second, 0, 0},
		{"open and resting", failover.ProbeRoutine, failover.Reset, failover.OK, 26 * time.Second, 0, 0},
		{"half-open", failover.ProbeRoutine, failover.Reset, failover.OK, 40 * time.Second, 1, 1},
		{"half-open and failing", failover.ProbeRoutine, failover.Reset, failover.Reset, 80 * time.Second, 1, 1},
		{"takes no connections", failover.ProbeRoutine, failover.ConnectFailed, failover.ConnectFailed, 26 * time.Second, 22, 30},
		{"takes none for long", failover.ProbeRoutine, failover.ConnectFailed, failover.ConnectFailed, time.Hour, 350, 600},
		{"held", failover.ProbeRecovering, closed, failover.OK, 10 * time.Second, 8, 12},
		{"held and failing: rests", failover.ProbeRecovering, closed, failover.Reset, 10 * time.Second, 1, 1},
		{"nobody serves", failover.ProbeUrgent, failover.ConnectFailed, failover.Reset, 10 * time.Second, 34, 46},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			e := old(1)[0]
			for range 5 {
				if tt.openedBy != closed {
					try(start, e, tt.openedBy, 0)
				}
			}
			if got := tries(start, tt.for_, e, tt.need, tt.kind); got < tt.from || got > tt.to {
				t.Errorf("%d tries in %v, want %d to %d", got, tt.for_, tt.from, tt.to)
			}
		})
	}
}

func TestOneSuccessInTheBackgroundCloses(t *testing.T) {
	e := old(1)[0]
	breakOpen(start, e)
	e.ProbeDone(start, failover.Canceled)
	status(t, e, start, failover.Open)
	e.ProbeDone(start, failover.OK)
	status(t, e, start, failover.Closed)
}

// Servers that are restarted one after the other must not all be out of use at the end.
func TestAnEndpointThatRestartsIsBackSoon(t *testing.T) {
	e, now := old(1)[0], start
	for range 3 {
		for range 5 {
			try(now, e, failover.ConnectFailed, time.Millisecond)
		}
		status(t, e, now, failover.Open)
		if n := tries(now, 3*time.Second, e, failover.ProbeRoutine, failover.ConnectFailed); n < 2 || n > 4 {
			t.Errorf("%d probes in 3 s", n)
		}
		now = now.Add(3 * time.Second)
		if tries(now, 1200*time.Millisecond, e, failover.ProbeRoutine, failover.OK) == 0 {
			t.Error("not probed")
		}
		now = now.Add(1200 * time.Millisecond)
		status(t, e, now, failover.Closed)
		now = now.Add(5 * time.Second)
	}
}
