package quota

import (
	"math"
	"time"
)

// demand estimates how many tokens per second are requested for a key, admitted or not.
type demand struct {
	arrived float32       // tokens requested since
	rate    float32       // tokens/s
	since   time.Duration // the last estimate
}

// add counts a request. What arrives first at a key that was idle is taken for the demand of one period.
func (d *demand) add(now time.Duration, cost int64, period time.Duration) {
	if d.rate == 0 && d.arrived == 0 {
		d.since = now - period
	}
	d.arrived += float32(cost)
}

// estimate averages over demandTau. A change of more than four standard deviations of
// a Poisson process is no noise: it replaces the average at once.
func (d *demand) estimate(now time.Duration) {
	elapsed := now - d.since
	if elapsed < 10*time.Millisecond {
		return
	}
	el := elapsed.Seconds()
	arrived := float64(d.arrived)
	rate := float64(d.rate)
	gain := 1 - math.Exp(-el/demandTau.Seconds())
	if want := rate * el; rate == 0 || math.Abs(arrived-want) > 4*math.Sqrt(max(arrived, want))+1 {
		gain = 1
	}
	d.rate = float32(rate + gain*(arrived/el-rate))
	if d.rate < 0.01 {
		d.rate = 0
	}
	d.arrived = 0
	d.since = now
}

// jumped reports whether demand is more than twice the estimate.
func (d *demand) jumped(now time.Duration) bool {
	el := float32((now - d.since).Seconds())
	return el > 0.02 && d.arrived > 2*d.rate*el+2
}
