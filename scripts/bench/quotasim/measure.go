package main

import (
	"math"
	"time"
)

// result has the figures of one run, or the worst of several runs. Shares are in per
// cent.
type result struct {
	overShort, overLong float64 // most admitted in a short or long window above rate*window + burst
	totalLow, totalHigh float64 // admitted compared with the ideal: lowest and highest run
	under               float64 // most missing in a long window, compared with the ideal
	refused             float64 // part of what the ideal admits
	jain                float64 // fairness: Jain's index of admitted/offered by node
	converged           float64 // seconds
	bytes, maxBytes     float64 // sent per second: mean of all nodes, busiest node

	overShortLater, overSettled float64 // for a partition: see measureSplit
}

// worst returns the worse of each figure.
func (r result) worst(o result) result {
	return result{
		max(r.overShort, o.overShort), max(r.overLong, o.overLong),
		min(r.totalLow, o.totalLow), max(r.totalHigh, o.totalHigh),
		max(r.under, o.under), max(r.refused, o.refused),
		min(r.jain, o.jain), max(r.converged, o.converged),
		max(r.bytes, o.bytes), max(r.maxBytes, o.maxBytes),
		max(r.overShortLater, o.overShortLater), max(r.overSettled, o.overSettled),
	}
}

// sums returns the running sums of x.
func sums(x []float64) []float64 {
	p := make([]float64, len(x)+1)
	for i, v := range x {
		p[i+1] = p[i] + v
	}
	return p
}

// measure computes the figures of a run.
func (s *sim) measure() (r result) {
	adm := sums(s.admitted)
	ideal := sums(s.ideal)
	n := len(s.admitted)
	r.overShort = s.overshoot(adm, s.shortWindow, func(int) bool { return true })
	r.overLong = s.overshoot(adm, s.longWindow, func(int) bool { return true })
	if ideal[n] > 0 {
		r.totalLow = (adm[n]/ideal[n] - 1) * 100
		r.totalHigh = r.totalLow
		r.refused = max(0, -r.totalLow)
	}
	k := min(int(s.longWindow/slotLength), n)
	for i := 0; i+k <= n; i++ {
		if o := ideal[i+k] - ideal[i]; o > 20 {
			r.under = max(r.under, (1-(adm[i+k]-adm[i])/o)*100)
		}
	}
	r.jain = s.fairness()
	for _, at := range s.disturbances {
		r.converged = max(r.converged, s.convergence(adm, ideal, at))
	}
	for _, b := range s.bytes {
		r.bytes += b / s.duration.Seconds() / float64(s.nodes)
		r.maxBytes = max(r.maxBytes, b/s.duration.Seconds())
	}
	s.measureSplit(adm, &r)
	return r
}

// overshoot is the most that was admitted above the limit in a window that begins at a
// slot for which counts is true.
func (s *sim) overshoot(adm []float64, window time.Duration, counts func(slot int) bool) (worst float64) {
	n := len(adm) - 1
	k := min(int(window/slotLength), n)
	allowed := s.limit.rate*(time.Duration(k)*slotLength).Seconds() + s.limit.burst
	for i := 0; i+k <= n; i++ {
		if counts(i) {
			worst = max(worst, (adm[i+k]-adm[i])/allowed-1)
		}
	}
	return worst * 100
}

// measureSplit measures the overshoot of a partition: in short windows outside of the
// first four seconds, and in total after eight seconds.
func (s *sim) measureSplit(adm []float64, r *result) {
	var cut, healed time.Duration
	for _, f := range s.faults {
		switch f.kind {
		case partition:
			cut = f.at
		case heal:
			healed = f.at
		default:
		}
	}
	if cut == 0 || healed == 0 {
		return
	}
	r.overShortLater = s.overshoot(adm, s.shortWindow, func(i int) bool {
		t := time.Duration(i) * slotLength
		return t+s.shortWindow < cut || t > cut+4*time.Second
	})
	from := int((cut + 8*time.Second) / slotLength)
	to := int(healed / slotLength)
	allowed := s.limit.rate * (time.Duration(to-from) * slotLength).Seconds()
	r.overSettled = max(0, ((adm[to]-adm[from])/allowed-1)*100)
}

// fairness is Jain's index over the nodes that had at least 20 requests.
func (s *sim) fairness() float64 {
	var sum, squares, n float64
	for i := range s.offeredAt {
		if s.offeredAt[i] >= 20 {
			x := s.admittedBy[i] / s.offeredAt[i]
			sum += x
			squares += x * x
			n++
		}
	}
	if squares == 0 {
		return 1
	}
	return sum * sum / (n * squares)
}

// convergence is how long after a disturbance a half second was last 15 % off the ideal.
func (s *sim) convergence(adm, ideal []float64, at time.Duration) float64 {
	end := min(s.duration, at+10*time.Second)
	for _, e := range s.disturbances {
		if e > at {
			end = min(end, e)
		}
	}
	k := int(500 * time.Millisecond / slotLength)
	last := at
	for t := at; t+500*time.Millisecond <= end; t += 50 * time.Millisecond {
		i := int(t / slotLength)
		if i+k >= len(adm) {
			continue
		}
		deviation := (adm[i+k] - adm[i]) - (ideal[i+k] - ideal[i])
		if math.Abs(deviation) > 0.15*s.limit.rate*0.5 {
			last = t + 50*time.Millisecond
		}
	}
	return (last - at).Seconds()
}
