package failover

import (
	"math"
	"time"
)

// With the default threshold of 80 % CPU, load shedding begins at 80 %, rejects all
// requests below critical at 95 %, and ends below 70 %.
const (
	shedFull = 0.75  // shedding is complete at this part of the way from the threshold to 100 %
	shedEnd  = 0.875 // shedding ends at this part of the threshold
	shedOver = time.Second
)

// Shedding is a node's state of overload, as a plain value: methods return the next
// state. The zero value rejects nothing.
type Shedding struct {
	CPU      float64 // share of the CPU quota, averaged over a second
	Severity float64 // share of the requests below critical priority to reject, in [0,1]
	At       time.Time
}

// Observe adds the CPU use since the last call, as a share of the node's quota, in
// [0,1]. Shedding begins at threshold; 0 turns it off.
//
// As CPU use rises, so does Severity: 0 at the threshold, 1 at full. As CPU use falls,
// Severity follows a lower line, which reaches 0 at end. Between the two lines it stays
// the same (hysteresis), so that it does not oscillate.
func (s Shedding) Observe(now time.Time, cpu, threshold float64) Shedding {
	next := Shedding{CPU: cpu, At: now}
	if !s.At.IsZero() {
		elapsed := max(0, now.Sub(s.At).Seconds())
		next.CPU += (s.CPU - cpu) * math.Exp(-elapsed/shedOver.Seconds())
	}
	if threshold <= 0 {
		return next
	}
	full := threshold + shedFull*(1-threshold)
	end := shedEnd * threshold
	rise := ramp(next.CPU, threshold, full)
	fall := ramp(next.CPU, end, full)
	next.Severity = max(rise, min(fall, s.Severity))
	return next
}

// Active reports whether requests are being rejected.
func (s Shedding) Active() bool { return s.Severity > 0 }

// Refuse returns the share of each priority to reject. mix is the arrival rate by
// priority. Critical requests are never rejected.
func (s Shedding) Refuse(mix Mix) Mix { return refuseFrom(s.Severity, mix, High) }

// ramp returns 0 for x up to from, 1 for x from to on, and grows linearly in between.
func ramp(x, from, to float64) float64 {
	if x >= to {
		return 1
	}
	return max(0, (x-from)/(to-from))
}
