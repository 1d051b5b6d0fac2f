package telemetry_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/telemetry"
)

func TestARequestHangsFiveSecondsAfterTheUsualTimeOfItsRoute(t *testing.T) {
	for _, test := range []struct{ usual, from time.Duration }{
		{10 * time.Millisecond, 6 * time.Second},
		{30 * time.Second, 38 * time.Second},
		{time.Hour, 134 * time.Second},
	} {
		traffic := telemetry.NewTraffic()
		series := traffic.Series("r")
		series.AddRequest(telemetry.Request{Status: 200, Took: test.usual, Waited: test.usual})
		wait := series.BeginWait()
		start := time.Unix(1000, 0)
		now := start
		for waited := time.Duration(0); waited < 8*time.Minute; waited += telemetry.SlotLength {
			now = start.Add(waited)
			traffic.Advance(now)
			series.BeginWait().End()
			want := uint64(0)
			if waited >= test.from {
				want = 1
			}
			if got := traffic.Hanging(now)["r"]; got != want {
				t.Fatalf("usually %v: %d requests hang after %v, want %d", test.usual, got, waited, want)
			}
		}
		wait.End()
		if got := traffic.Hanging(now); len(got) != 0 {
			t.Errorf("usually %v: %v hang after the response", test.usual, got)
		}
	}
}

func TestLongPollsAmongQuickRequestsDoNotHang(t *testing.T) {
	const polls, pollTime = 8, 20 * time.Second
	traffic := telemetry.NewTraffic()
	series := traffic.Series("r")
	now := time.Unix(1000, 0)
	pass := func(d time.Duration, check func()) {
		for range d / telemetry.SlotLength {
			for range 200 {
				series.AddRequest(telemetry.Request{Status: 200})
			}
			now = now.Add(telemetry.SlotLength)
			traffic.Advance(now)
			check()
		}
	}
	for round := range 10 {
		var waits [polls]telemetry.Wait
		for i := range waits {
			waits[i] = series.BeginWait()
		}
		pass(pollTime, func() {
			if n := traffic.Hanging(now)["r"]; n > 0 && round > 0 {
				t.Fatalf("%d polls hang in round %d", n, round)
			}
		})
		for _, wait := range waits {
			wait.End()
			series.AddRequest(telemetry.Request{Status: 200, Took: pollTime, Waited: pollTime})
		}
	}
	for range 200 {
		series.BeginWait()
	}
	pass(8*time.Second, func() {})
	if n := traffic.Hanging(now)["r"]; n != 200 {
		t.Errorf("%d requests hang beside the polls, want 200", n)
	}
}

func TestCountingAWaitDoesNotAllocate(t *testing.T) {
	series := telemetry.NewTraffic().Series("r")
	if n := testing.AllocsPerRun(100, func() { series.BeginWait().End() }); n != 0 {
		t.Errorf("%v allocations, want 0", n)
	}
}

func BenchmarkWait(b *testing.B) {
	series := telemetry.NewTraffic().Series("r")
	for b.Loop() {
		series.BeginWait().End()
	}
}
