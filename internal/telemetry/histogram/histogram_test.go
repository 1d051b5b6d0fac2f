package histogram_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/telemetry/histogram"
)

func TestABucketIncludesItsUpperBound(t *testing.T) {
	t.Parallel()
	const s = time.Second
	buckets := histogram.Exponential(s, 2, 3)
	for wait, want := range map[time.Duration]int{-s: 0, s: 0, s + 1: 1, 2 * s: 1, 4 * s: 2, time.Hour: 2} {
		if got := buckets.Index(wait); got != want {
			t.Errorf("%v is in bucket %d, want %d", wait, got, want)
		}
	}
}

func TestPercentiles(t *testing.T) {
	t.Parallel()
	for percent, want := range map[float64]int{1: 1, 50: 1, 51: 3, 90: 3, 99: 4, 100: 4} {
		if got := histogram.Percentile([]uint32{0, 5, 0, 4, 1, 0}, percent); got != want {
			t.Errorf("percentile %v is in bucket %d, want %d", percent, got, want)
		}
	}
	if got := histogram.Percentile([]float64{0, 0}, 50); got != 0 {
		t.Errorf("the median of no values is in bucket %d, want 0", got)
	}
}
