package dataplane

import "time"

// origin is that of moments: long before anything, so that what has never happened was long ago. The clock of tests
// with virtual time begins in the year 2000.
var origin = time.Now().Add(-50 * 365 * 24 * time.Hour)

// moment returns t as nanoseconds of the monotonic clock, which fit into an atomic.Int64. Steps of the system's clock
// change no duration between moments. t must come from time.Now.
func moment(t time.Time) int64 { return int64(t.Sub(origin)) }

// timeOf returns the time of a moment.
func timeOf(moment int64) time.Time { return origin.Add(time.Duration(moment)) }

// momentOrZero is like moment, but returns 0 for the zero time.
func momentOrZero(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return moment(t)
}
