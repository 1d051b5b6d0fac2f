package trial

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Bucket sums what the clients of one bucket met on the routes that the candidate changes.
type Bucket struct {
	Requests, Failed, Refused uint64

	// Latency is the mean log2 of the times to the response head, multiplied by Requests. Its unit is 1/latencySteps of a
	// doubling above 1 µs. Only the requests with a latency make up the mean, and it is zero if there are none.
	Latency uint64
}

// total sums buckets.
type total struct {
	sum   Bucket
	timed uint64 // the requests of the buckets that have a latency
}

func (t *total) add(b *Bucket) {
	t.sum.Requests += b.Requests
	t.sum.Failed += b.Failed
	t.sum.Refused += b.Refused
	if b.Latency > 0 {
		t.sum.Latency += b.Latency
		t.timed += b.Requests
	}
}

// bucket returns the sum, with the mean latency of the timed requests for all requests.
func (t *total) bucket() Bucket {
	b := t.sum
	if t.timed > 0 && t.timed != b.Requests {
		b.Latency = uint64(float64(b.Latency) / float64(t.timed) * float64(b.Requests))
	}
	return b
}

const latencySteps = 16

// Counter counts what clients of one node meet in a step of a trial. It is safe for concurrent use.
type Counter struct {
	buckets [Buckets]struct{ requests, failed, refused, timed, latency atomic.Uint64 }

	// slowest is the highest latency of the candidate's requests, in nanoseconds.
	slowest  atomic.Int64
	mu       sync.Mutex // guards examples
	examples map[exampleKey]*Example
}

type exampleKey struct {
	outcome      Outcome
	route, error string
}

// Request is what a Counter has to know of a request.
type Request struct {
	Bucket    int
	Outcome   Outcome       // Failed, Refused or none
	Latency   time.Duration // zero if the time cannot be compared with that of other requests
	Route     string
	Error     string // code of the gateway's error, or the status
	RequestID []byte // copied if it is kept
}

// maxExamples is how many kinds of examples a node keeps, for each outcome.
const maxExamples = 8

// Add counts a request.
func (c *Counter) Add(r *Request) {
	b := &c.buckets[r.Bucket]
	b.requests.Add(1)
	if r.Latency > 0 {
		b.timed.Add(1)
		b.latency.Add(logLatency(r.Latency))
	}
	switch r.Outcome {
	case Failed:
		b.failed.Add(1)
	case Refused:
		b.refused.Add(1)
	}
	if r.Bucket >= CandidateBuckets {
		return
	}
	if r.Outcome != "" {
		c.keep(r, r.Outcome)
	}
	if slowest := c.slowest.Load(); int64(r.Latency) > slowest && c.slowest.CompareAndSwap(slowest, int64(r.Latency)) {
		// The last slow example that is kept is then roughly the slowest request.
		c.keep(r, Slow)
	}
}

// keep remembers r as the example of requests like it.
func (c *Counter) keep(r *Request, o Outcome) {
	key := exampleKey{outcome: o, route: r.Route, error: r.Error}
	if o == Slow {
		key = exampleKey{outcome: Slow}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.examples[key]
	if e == nil {
		alike := 0
		for k := range c.examples {
			if k.outcome == o {
				alike++
			}
		}
		if alike == maxExamples {
			return
		}
		if c.examples == nil {
			c.examples = map[exampleKey]*Example{}
		}
		e = new(Example)
		c.examples[key] = e
	}
	*e = Example{Outcome: o, Route: r.Route, Error: r.Error, RequestID: string(r.RequestID), Count: e.Count + 1}
}

// Counts returns what was counted so far.
func (c *Counter) Counts() Counts {
	var all Counts
	for i := range c.buckets {
		b := &c.buckets[i]
		t := total{
			sum:   Bucket{Failed: b.failed.Load(), Refused: b.refused.Load(), Latency: b.latency.Load()},
			timed: b.timed.Load(),
		}
		t.sum.Requests = b.requests.Load() // last, so that it is never less than the others
		all.Buckets[i] = t.bucket()
	}
	c.mu.Lock()
	for _, e := range c.examples {
		all.Examples = append(all.Examples, *e)
	}
	c.mu.Unlock()
	sortExamples(all.Examples)
	return all
}

// Counts are what clients of one node met since a step began.
type Counts struct {
	Buckets [Buckets]Bucket
	// Examples are requests that got the candidate, the most frequent first.
	Examples []Example
}

// sortExamples puts the most frequent ones first.
func sortExamples(all []Example) {
	slices.SortFunc(all, func(a, b Example) int {
		return cmp.Or(
			cmp.Compare(b.Count, a.Count),
			cmp.Compare(a.Outcome, b.Outcome),
			cmp.Compare(a.Route, b.Route),
			cmp.Compare(a.Error, b.Error),
		)
	})
}

// logLatency returns log2 of d in 1/latencySteps of a doubling above 1 µs.
func logLatency(d time.Duration) uint64 {
	us := max(1, d.Microseconds())
	// A float64 has the exponent above 52 bits of mantissa. Together they are log2, but for less
	// than a tenth, which is the same for both tables.
	return math.Float64bits(float64(us))>>(52-4) - 1023<<4
}

// latencyOf returns the time with this sum over so many requests, as their geometric mean.
func latencyOf(sum, requests uint64) time.Duration {
	if sum == 0 || requests == 0 {
		return 0
	}
	log := float64(sum)/float64(requests)/latencySteps + 1023
	exponent := math.Floor(log)
	us := math.Ldexp(1+log-exponent, int(exponent)-1023)
	return time.Duration(us * float64(time.Microsecond))
}

// figures sums buckets.
func figures(buckets []Bucket) Figures {
	var t total
	for i := range buckets {
		t.add(&buckets[i])
	}
	sum := t.bucket()
	return Figures{
		Requests: sum.Requests,
		Failed:   sum.Failed,
		Refused:  sum.Refused,
		Typical:  latencyOf(sum.Latency, sum.Requests),
	}
}

// Candidate returns what clients with the candidate met.
func (c *Counts) Candidate() Figures { return figures(c.Buckets[:CandidateBuckets]) }

// Current returns what the clients met that are compared with them.
func (c *Counts) Current() Figures { return figures(c.Buckets[CandidateBuckets:]) }
