package failover

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// Outlier detection, after Envoy's: an endpoint that fails or lags much more than the
// others of its upstream is ejected for a while. Unlike breakers and health checks this
// is a guess, so the number of ejected endpoints is limited.
const (
	// OutlierInterval is how often callers should call EjectOutliers.
	OutlierInterval = 10 * time.Second

	minOutlierSamples    = 5   // endpoints with enough responses, or there are no statistics
	minOutlierResponses  = 100 // responses in an interval, for an endpoint to be compared
	maxOutlierDeviations = 1.9 // standard deviations from the mean
	minOutlierGap        = 0.05
	// An outlier's latency must also be minOutlierSlowness times the mean, because nearly equal endpoints deviate
	// little.
	minOutlierSlowness = 2.0
	baseEjection       = 30 * time.Second
)

// ejection is the history of an endpoint's ejections. Each lasts longer than the one
// before, unless enough time has passed in between.
type ejection struct {
	// count is the number of consecutive ejections. Each lasts baseEjection longer than the previous ejection.
	count int
	until time.Time
}

// duration returns how long the latest ejection lasts.
func (e ejection) duration() time.Duration {
	return min(maxOpenFor, time.Duration(e.count)*baseEjection)
}

// EjectOutliers evaluates the responses since the last call. It ejects endpoints whose
// success rate is more than 1.9 standard deviations below the mean, or whose latency is
// as far above it, and endpoints with far more server errors than their peers. It ejects
// the worst first, as long as at most maxPercent of the endpoints are
// unusable for any reason. It also ends ejections that have expired. It returns the
// newly ejected endpoints.
func (b *Balancer) EjectOutliers(now time.Time, maxPercent int) []*Endpoint {
	samples := b.samples(now)
	worst := slices.Concat(failureOutliers(samples), latencyOutliers(samples), b.errorOutliers())
	slices.SortStableFunc(worst, func(a, b outlier) int { return cmp.Compare(b.deviation, a.deviation) })
	room := len(b.candidates)*maxPercent/100 - b.countUnusable()
	var ejected []*Endpoint
	for _, o := range worst {
		if len(ejected) >= room {
			break
		}
		if !slices.Contains(ejected, o.endpoint) {
			o.endpoint.eject(now, o.reason)
			ejected = append(ejected, o.endpoint)
		}
	}
	if b.nextPriority != nil {
		ejected = append(ejected, b.nextPriority.EjectOutliers(now, maxPercent)...)
	}
	return ejected
}

// countUnusable returns how many candidates get no requests.
func (b *Balancer) countUnusable() int {
	n := 0
	for i := range b.candidates {
		if b.candidates[i].endpoint.gate.Load()&gateUnusable != 0 {
			n++
		}
	}
	return n
}

type sample struct {
	endpoint *Endpoint
	success  float64 // ratio to all responses
	latency  float64 // mean in ns; 0 if there were too few successes
}

type outlier struct {
	endpoint  *Endpoint
	deviation float64 // from the mean, in standard deviations
	reason    string
}

// samples reads and resets the counters. Endpoints that are ejected or had too few
// responses are left out, and so are those whose breaker has dealt with their failures.
func (b *Balancer) samples(now time.Time) []sample {
	var all []sample
	for i := range b.candidates {
		e := b.candidates[i].endpoint
		c := e.reset()
		failures := min(c.failures, c.answers)
		e.addRecent(now, c.answers-failures, c.errors)
		breaker := e.Breaker()
		breakerHasActed := !breaker.OpenedAt.IsZero() || now.Sub(breaker.ClosedAt) < OutlierInterval
		if e.updateEjection(now) || c.answers < minOutlierResponses || breakerHasActed {
			continue
		}
		s := sample{endpoint: e, success: 1 - float64(failures)/float64(c.answers)}
		if c.measured >= minOutlierResponses {
			s.latency = float64(c.latency) / float64(c.measured)
		}
		all = append(all, s)
	}
	return all
}

func failureOutliers(samples []sample) []outlier {
	if len(samples) < minOutlierSamples {
		return nil
	}
	mean, stdev := meanAndDeviation(samples, func(s sample) float64 { return s.success })
	var found []outlier
	for _, s := range samples {
		if gap := mean - s.success; gap > maxOutlierDeviations*stdev && gap > minOutlierGap {
			found = append(found, outlier{s.endpoint, gap / stdev, "fails more often than the other endpoints"})
		}
	}
	return found
}

func latencyOutliers(samples []sample) []outlier {
	samples = slices.DeleteFunc(slices.Clone(samples), func(s sample) bool { return s.latency == 0 })
	if len(samples) < minOutlierSamples {
		return nil
	}
	mean, stdev := meanAndDeviation(samples, func(s sample) float64 { return s.latency })
	var found []outlier
	for _, s := range samples {
		if gap := s.latency - mean; gap > maxOutlierDeviations*stdev && s.latency > minOutlierSlowness*mean {
			found = append(found, outlier{s.endpoint, gap / stdev, "much slower than the other endpoints"})
		}
	}
	return found
}

// meanAndDeviation returns the mean and the standard deviation of value over samples.
func meanAndDeviation(samples []sample, value func(sample) float64) (mean, stdev float64) {
	n := float64(len(samples))
	for _, s := range samples {
		mean += value(s) / n
	}
	for _, s := range samples {
		stdev += (value(s) - mean) * (value(s) - mean) / n
	}
	return mean, math.Sqrt(stdev)
}

func (e *Endpoint) eject(now time.Time, reason string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if now.Sub(e.ejection.until) > e.ejection.duration() {
		e.ejection.count = 0
	}
	e.ejection.count++
	e.recent = errorCounts{}
	e.ejection.until = now.Add(e.ejection.duration())
	e.setCause(causeEjected, now, reason)
}

// updateEjection ends an ejection that has expired, and reports whether the endpoint is
// still ejected.
func (e *Endpoint) updateEjection(now time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.gate.Load()&gateEjected == 0 {
		return false
	}
	if now.Before(e.ejection.until) {
		return true
	}
	e.clearCause(causeEjected)
	e.beginSlowStart(now)
	return false
}
