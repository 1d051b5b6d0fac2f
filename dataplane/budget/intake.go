package budget

import "time"

// A client that reads steadily does not look steady to the node. Its TCP or flow-control window opens only in large
// steps, with seconds of silence between them. The bytes that a client takes therefore buy it time.
const (
	steadyRate   = 8000 // bytes per second, or 64 kbit/s
	steadyPeriod = time.Minute
)

// Intake decides until when a client counts as steady, and must not be evicted as stalled. That holds at least whenever
// it has taken 64 kbit/s on average over the last minute, or since its download began if that was later.
//
// Times are durations since an origin of the caller's choice. The zero value is ready to use.
type Intake struct {
	taken int64
	until time.Duration
}

// SteadyUntil records that the client has taken total bytes in all, the last of them no later than at. It returns the
// time at which the client stops being steady unless it takes more. The caller may skip any number of observations,
// which can only extend that time, and never beyond a minute after at.
func (i *Intake) SteadyUntil(total int64, at time.Duration) time.Duration {
	if total > i.taken {
		const perByte = time.Second / steadyRate
		earned := time.Duration(min(total-i.taken, int64(steadyPeriod/perByte))) * perByte
		i.until = max(i.until, min(max(i.until, at)+earned, at+steadyPeriod))
		i.taken = total
	}
	return i.until
}
