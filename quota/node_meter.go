package quota

import "time"

// meterWindow is the time over which the status averages the requests for a key.
const meterWindow = 10 * time.Second

// meter measures the request rate of a key for the status. The demand is no such measurement: it is only updated
// for reports to the home, and it reacts to bursts on purpose.
//
// Every key has a meter, so it is packed into eight bytes: the number of the current window, which wraps around,
// and the requests in the current and in the previous window.
type meter uint64

const (
	meterCountBits = 24
	maxMeterCount  = 1<<meterCountBits - 1
)

func (m *meter) add(now time.Duration) {
	window, current, previous := m.at(now)
	*m = meter(window)<<(2*meterCountBits) | min(current+1, maxMeterCount)<<meterCountBits | previous
}

// rate returns the requests per second in the last meterWindow. It assumes that the requests of the previous
// window were evenly spread.
func (m *meter) rate(now time.Duration) float64 {
	_, current, previous := m.at(now)
	overlap := 1 - float64(now%meterWindow)/float64(meterWindow)
	return (float64(current) + overlap*float64(previous)) / meterWindow.Seconds()
}

// at returns the parts of the meter as they are at the given time.
func (m *meter) at(now time.Duration) (window uint16, current, previous meter) {
	last := uint16(*m >> (2 * meterCountBits))
	current = *m >> meterCountBits & maxMeterCount
	previous = *m & maxMeterCount
	switch window = uint16(now / meterWindow); window {
	case last, last - 1: // concurrent requests may arrive out of order
		return last, current, previous
	case last + 1:
		return window, 0, current
	default:
		return window, 0, 0
	}
}
