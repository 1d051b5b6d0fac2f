package budget_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
)

func TestAClientThatAveraged64KbitsInItsLastMinuteIsSteady(t *testing.T) {
	t.Parallel()
	const rate = 8000 // bytes per second
	checked := 0
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		pause := 1 + random.IntN(50)
		var intake budget.Intake
		var totals []int64 // by second
		var total int64
		var takenAt time.Duration
		for second := range 300 {
			now := time.Duration(second) * time.Second
			if second == 0 || random.IntN(pause) == 0 {
				total += random.Int64N(int64(3 * rate * pause))
				takenAt = now
			}
			totals = append(totals, total)
			if random.IntN(3) > 0 { // the node looks only while it is short of something
				continue
			}
			recent := total
			if second >= 60 {
				recent -= totals[second-60]
			}
			until := intake.SteadyUntil(total, takenAt)
			if until > takenAt+time.Minute {
				t.Fatalf("seed %d: a client that last read at %s is steady until %s", seed, takenAt, until)
			}
			if recent >= int64(rate*min(second, 60)) {
				checked++
				if until < now {
					t.Fatalf("seed %d: with %d bytes in the minute before %s, the client is steady only until %s", seed, recent, now, until)
				}
			}
		}
	}
	if checked < 1000 {
		t.Errorf("only %d observations were of steady clients", checked)
	}
}

func TestAClientThatStopsReadingIsSteadyOnlyForWhatItHasTaken(t *testing.T) {
	t.Parallel()
	for taken, want := range map[int64]time.Duration{4000: 500 * time.Millisecond, 128_000: 16 * time.Second, 1 << 62: time.Minute} {
		var intake budget.Intake
		for _, at := range []time.Duration{time.Hour, 2 * time.Hour} {
			if got := intake.SteadyUntil(taken, at) - time.Hour; got != want {
				t.Errorf("%d bytes keep a client steady for %s, want %s", taken, got, want)
			}
		}
	}
}
