package failover

import (
	"sync/atomic"
	"time"
)

// Totals counts the attempts at an endpoint since the endpoint was created. Canceled attempts are left out.
type Totals struct {
	Attempts uint64
	Errors   uint64        // attempts without a complete response, or with a server error
	Measured uint64        // successful attempts with a known latency
	Latency  time.Duration // the sum of their latencies; it may overflow, so use only differences
}

// outcomeCounts counts the outcomes of attempts, for outlier detection and for Totals. The counters only grow.
type outcomeCounts struct {
	answers  atomic.Uint64 // all outcomes except canceled, abandoned, stalled and busy
	failures atomic.Uint64
	errors   atomic.Uint64 // responses with Outcome.ServerError, which are not among the failures
	measured atomic.Uint64 // successes with a known latency
	latency  atomic.Int64  // their sum in ns
	clients  atomic.Uint64 // clients that got a response, as a bit set: see clientBit

	otherFailures atomic.Uint64 // abandoned, stalled and busy attempts, which outlier detection ignores
	lateFailures  atomic.Uint64 // answers that failed after the response header, which outlier detection ignores too

	previous        intervalCounts // the counters at the last reset; only reset uses it
	pastClients     atomic.Uint64  // clients from before clients was last cleared
	activeIntervals int            // intervals with successes since then; only reset uses it

	abandoned atomic.Pointer[Abandonments] // written with Endpoint.mu held
}

// intervalCounts are the counters of outcomeCounts that outlier detection compares.
type intervalCounts struct {
	answers, failures, errors, measured uint64
	latency                             int64
}

func (c *outcomeCounts) countOutcome(o Outcome) {
	if o.Kind == Canceled || o.Kind == Abandoned || o.Kind == Stalled || o.Busy {
		if o.Kind != Canceled {
			c.otherFailures.Add(1)
		}
		return
	}
	c.answers.Add(1)
	if o.Kind.Failed() {
		c.failures.Add(1)
		return
	}
	if bit := clientBit(o.Client); c.clients.Load()&bit == 0 {
		c.clients.Or(bit)
	}
	if o.ServerError {
		c.errors.Add(1)
	} else if o.Latency > 0 && !o.Throttled {
		c.measured.Add(1)
		c.latency.Add(int64(o.Latency))
	}
}

// ResponseCount returns how many requests the endpoint has ever served successfully.
func (c *outcomeCounts) ResponseCount() uint64 {
	answers := c.answers.Load()
	failures := c.failures.Load()
	return answers - min(failures, answers)
}

// Totals returns the counts of all attempts so far.
func (c *outcomeCounts) Totals() Totals {
	other := c.otherFailures.Load()
	return Totals{
		Errors:   c.failures.Load() + c.errors.Load() + c.lateFailures.Load() + other,
		Attempts: c.answers.Load() + other,
		Measured: c.measured.Load(),
		Latency:  time.Duration(c.latency.Load()),
	}
}

// recentClients returns the clients that got a response in the last minutes.
func (c *outcomeCounts) recentClients() uint64 { return c.clients.Load() | c.pastClients.Load() }

// reset returns the counts since the last reset.
func (c *outcomeCounts) reset() intervalCounts {
	now := intervalCounts{
		answers:  c.answers.Load(),
		failures: c.failures.Load(),
		errors:   c.errors.Load(),
		measured: c.measured.Load(),
		latency:  c.latency.Load(),
	}
	interval := intervalCounts{
		answers:  now.answers - c.previous.answers,
		failures: now.failures - c.previous.failures,
		errors:   now.errors - c.previous.errors,
		measured: now.measured - c.previous.measured,
		latency:  now.latency - c.previous.latency,
	}
	c.previous = now
	if interval.answers > interval.failures {
		c.activeIntervals++
	}
	if c.activeIntervals >= clientMemory {
		c.pastClients.Store(c.clients.Swap(0))
		c.activeIntervals = 0
	}
	return interval
}
