package failover

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// A status 500 may be the fault of a request, of the service or of one endpoint. It counts against an endpoint only if
// its peers answer far fewer requests that way. This test works from two endpoints and a few requests on.
const (
	errorDecay         = 2.0 / 3 // weight of the previous intervals, so that a quiet service collects about 30 s of responses
	minErrors          = 5
	minErrorGap        = 0.1 // difference of the error rates
	minErrorRatio      = 3.0 // ratio of the error rates, unless they differ by clearErrorGap
	clearErrorGap      = 0.5
	minErrorDeviations = 3.5 // standard errors of the difference, which chance exceeds in one of 4,000 comparisons
)

// errorCounts are decaying counts of responses, and of the server errors among them.
type errorCounts struct{ responses, errors float64 }

func (c errorCounts) rate() float64 { return c.errors / c.responses }

// addRecent adds the counts of an interval. The earlier counts also decay for the intervals that the caller has skipped.
func (e *Endpoint) addRecent(now time.Time, responses, errors uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	intervals := max(1, (e.offset(now)-e.recentAt)/int64(OutlierInterval))
	kept := math.Pow(errorDecay, float64(intervals))
	e.recentAt = e.offset(now)
	e.recent.responses = kept*e.recent.responses + float64(responses)
	e.recent.errors = min(e.recent.responses, kept*e.recent.errors+float64(errors))
}

// errorOutliers compares each usable endpoint with the better half of the endpoints, so that several broken endpoints
// don't hide each other.
func (b *Balancer) errorOutliers() (found []outlier) {
	type counted struct {
		endpoint *Endpoint
		errorCounts
	}
	var all []counted
	for i := range b.candidates {
		e := b.candidates[i].endpoint
		e.mu.Lock()
		if e.Usable() && e.recent.responses >= 1 {
			all = append(all, counted{e, e.recent})
		}
		e.mu.Unlock()
	}
	if len(all) < 2 {
		return nil
	}
	slices.SortStableFunc(all, func(a, b counted) int { return cmp.Compare(a.rate(), b.rate()) })
	half := len(all) / 2
	var peers errorCounts
	for i, c := range all {
		if i < half || c.rate() <= all[half-1].rate() {
			peers.responses += c.responses
			peers.errors += c.errors
			continue
		}
		if deviation, far := c.exceeds(peers); far {
			found = append(found, outlier{c.endpoint, deviation, "answers 500 far more often than the other endpoints"})
		}
	}
	return found
}

// exceeds reports whether the error rate of c is far above that of peers, and by how many standard errors (a
// two-proportion z-test).
func (c errorCounts) exceeds(peers errorCounts) (deviation float64, far bool) {
	gap := c.rate() - peers.rate()
	isSimilar := gap < clearErrorGap && c.rate() < minErrorRatio*peers.rate()
	if c.errors < minErrors || gap < minErrorGap || isSimilar {
		return 0, false
	}
	pooled := (c.errors + peers.errors) / (c.responses + peers.responses)
	deviation = gap / math.Sqrt(pooled*(1-pooled)*(1/c.responses+1/peers.responses))
	return deviation, deviation >= minErrorDeviations
}
