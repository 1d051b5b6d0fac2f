package quota

import "time"

// meterWindow is the time over which the status averages the requests for a key.
const meterWindow = 10 * time.Second

// meter measures the request rate of a key for the status. The demand is no such measurement: it is only updated
// for reports to the home, and it reacts to bursts on purpose.
type meter struct {
	window            uint32 // the number of the current window since the epoch
	current, previous uint32 // requests
}

func (m *meter) add(now time.Duration) {
	m.advance(now)
	m.current++
}

// rate returns the requests per second in the last meterWindow. It assumes that the requests of the previous
// window were evenly spread.
func (m *meter) rate(now time.Duration) float64 {
	m.advance(now)
	overlap := 1 - float64(now%meterWindow)/float64(meterWindow)
	return (float64(m.current) + overlap*float64(m.previous)) / meterWindow.Seconds()
}

func (m *meter) advance(now time.Duration) {
	switch window := uint32(now / meterWindow); { //nolint:gosec // enough for 1,300 years
	case window == m.window+1:
		*m = meter{window: window, previous: m.current}
	case window > m.window:
		*m = meter{window: window}
	}
}
