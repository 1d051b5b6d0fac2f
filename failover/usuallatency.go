package failover

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/internal/telemetry/histogram"
)

const (
	// A period lasts until it has both this length and this many responses. With fewer responses, the lowest percentile
	// of several periods would be mostly chance. The first period needs only the responses.
	latencyPeriod   = time.Minute
	periodResponses = 20

	// The first responses of a route are its fastest, because the slow requests are still waiting. The first period is
	// therefore corrected by all requests that began before its end, or up to this much later.
	firstPeriodMargin = time.Second

	// latencyPeriods is the number of periods for which a service has to stay slow before that counts as usual.
	latencyPeriods = 5

	// The first bucket has the latencies for which minAbandonWait applies. The last bucket begins at about three minutes.
	latencyBuckets = 32
	firstBucket    = minAbandonWait / abandonFactor
)

var latencyBounds = histogram.Exponential(firstBucket, 1.25, latencyBuckets)

// Percentiles describes how long the requests of a route wait for a response.
type Percentiles struct{ P50, P90 time.Duration }

// usualLatency has the lowest percentiles of the last periods, so a growing queue does not raise them. It is safe for
// concurrent use.
type usualLatency struct {
	lowest  atomic.Pointer[Percentiles] // nil until the first period has ended
	endsAt  atomic.Pointer[time.Time]   // the earliest end of the current period; nil during the first period
	buckets [latencyBuckets]atomic.Uint32

	firstUntil atomic.Pointer[time.Time] // requests that began earlier correct the first period; nil during that period

	mu      sync.Mutex                  // guards the rest, and is held to end a period
	periods [latencyPeriods]Percentiles // a ring
	ended   int                         // the number of periods that have ended
	first   latencyCounts               // the responses of the first period
}

// get returns zeros until the first period has ended.
func (u *usualLatency) get() Percentiles {
	if lowest := u.lowest.Load(); lowest != nil {
		return *lowest
	}
	return Percentiles{}
}

func (u *usualLatency) add(now time.Time, latency time.Duration) {
	i := latencyBounds.Index(latency)
	if until := u.firstUntil.Load(); until != nil && now.Sub(*until) < latency {
		u.correctFirstPeriod(i)
		return
	}
	u.buckets[i].Add(1)
	if end := u.endsAt.Load(); end == nil || !now.Before(*end) {
		u.endPeriod(now)
	}
}

// endPeriod ends the current period if it has enough responses.
func (u *usualLatency) endPeriod(now time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if end := u.endsAt.Load(); end != nil && now.Before(*end) {
		return // another response has ended the period meanwhile
	}
	var total uint64
	for i := range u.buckets {
		total += uint64(u.buckets[i].Load())
	}
	if total < periodResponses {
		return
	}
	var counts latencyCounts
	for i := range u.buckets {
		counts[i] = u.buckets[i].Swap(0)
	}
	if u.ended == 0 {
		u.first = counts
		u.firstUntil.Store(new(now.Add(firstPeriodMargin)))
	}
	u.periods[u.ended%latencyPeriods] = counts.percentiles()
	u.ended++
	u.updateLowest()
	u.endsAt.Store(new(now.Add(latencyPeriod)))
}

// correctFirstPeriod adds a response to the first period after that period has ended.
func (u *usualLatency) correctFirstPeriod(bucket int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.ended > latencyPeriods {
		return // a later period has replaced it
	}
	u.first[bucket]++
	u.periods[0] = u.first.percentiles()
	u.updateLowest()
}

// updateLowest publishes the lowest percentiles of the periods. The caller holds u.mu.
func (u *usualLatency) updateLowest() {
	lowest := u.periods[0]
	for _, p := range u.periods[:min(u.ended, latencyPeriods)] {
		lowest.P50 = min(lowest.P50, p.P50)
		lowest.P90 = min(lowest.P90, p.P90)
	}
	if lowest != u.get() { // each request of the first second gets here, and must not allocate
		u.lowest.Store(new(lowest))
	}
}

// latencyCounts has the number of responses in each bucket.
type latencyCounts [latencyBuckets]uint32

func (c *latencyCounts) percentiles() Percentiles {
	return Percentiles{
		P50: latencyBounds[histogram.Percentile(c[:], 50)],
		P90: latencyBounds[histogram.Percentile(c[:], 90)],
	}
}
