package peers

import (
	"sync/atomic"
	"time"
)

// RoundTrip has the mean and the peak of measured round trips. It may be used
// concurrently.
type RoundTrip struct{ mean, peak atomic.Int64 } // ns, 0 = never measured

// Sample adds a measurement. The peak rises at once and falls over some hundred
// Samples, so that it is about the 99th percentile.
func (r *RoundTrip) Sample(d time.Duration) {
	s := max(int64(d), 1)
	if mean := r.mean.Load(); mean == 0 {
		r.mean.Store(s)
	} else {
		r.mean.Store(mean + (s-mean)/8)
	}
	if peak := r.peak.Load(); s >= peak {
		r.peak.Store(s)
	} else {
		r.peak.Store(peak - (peak-s)/128)
	}
}

// Timeout is how long to wait for an answer.
func (r *RoundTrip) Timeout() time.Duration {
	peak := time.Duration(r.peak.Load())
	if peak == 0 {
		return MaxWait // not measured yet
	}
	return min(max(peak*5/2, MinWait), MaxWait)
}

// Mean returns the mean round trip, or zero if none was measured.
func (r *RoundTrip) Mean() time.Duration { return time.Duration(r.mean.Load()) }
