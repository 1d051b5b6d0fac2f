package spill

import "time"

const (
	// allowedQueue is well below the default timeout of health checks, which often wait in the same queue.
	allowedQueue = 200 * time.Millisecond

	// allowedFailures keeps the errors that every service has from cutting a limit. allowedShedding replaces it
	// for a region that sheds its excess, whose own clients fail as often as the moved requests.
	allowedFailures = 0.1
	allowedShedding = 0.04

	// mostOwnFailures bounds the harm if failures are wrongly taken for the region's own.
	mostOwnFailures = 0.5

	// jitterMemory is the number of responses over which the jitter is averaged.
	jitterMemory = 16

	// failureMemory is the number of results that show that the region's own failures have become rarer.
	failureMemory = 100
)

// A baseline is how slow and unreliable a region is for its own reasons, whatever its load.
type baseline struct {
	delay    time.Duration // the lowest delay of a round, unless a trial has raised it
	failures float64       // the share that a trial has found
	latest   tally         // since the share was last checked

	// jitter is by how much a delay is shorter than the previous delay, on average. A growing queue adds nothing to it.
	jitter    time.Duration
	lastDelay time.Duration
	responses int // up to jitterMemory
}

// allowedDelay returns the longest delay that shows no queue. The allowed queue does not grow with the region's
// delay, because the timeout of health checks does not either.
func (b *baseline) allowedDelay() time.Duration {
	return b.delay + allowedQueue + min(time.Second, 4*b.jitter)
}

// isUneven reports whether the region's responses differ by a good part of the allowed queue.
func (b *baseline) isUneven() bool { return b.jitter > allowedQueue/2 }

// observeResponse takes the delay of a response into account.
func (b *baseline) observeResponse(delay time.Duration) {
	if b.responses == 0 {
		b.delay = delay // too long if it includes a new connection or the queue of other nodes
	} else {
		b.jitter += (max(0, b.lastDelay-delay) - b.jitter) / time.Duration(b.responses)
	}
	b.lastDelay = delay
	b.responses = min(b.responses+1, jitterMemory)
}

// observeRound lowers the baseline if the region has done better.
func (b *baseline) observeRound(r *round) {
	if r.delayCount > 0 {
		b.delay = min(b.delay, r.delay())
	}
	b.latest = b.latest.plus(r.tally)
	if b.latest.results >= failureMemory {
		b.failures = min(b.failures, estimateFailures(b.latest))
		b.latest = tally{}
	}
}

// acceptFailures makes the failures in t the region's own.
func (b *baseline) acceptFailures(t tally) {
	b.failures = estimateFailures(t)
	b.latest = tally{}
}

// estimateFailures returns the share of failures in t, with a margin for chance.
func estimateFailures(t tally) float64 { return min(mostOwnFailures, 1.5*t.share()) }
