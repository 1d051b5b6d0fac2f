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
	jitterMemory = 64

	// Evenly spread delays have a median of typicalJitters times their jitter, and a maximum of slowJitters times.
	typicalJitters = 3
	slowJitters    = 6

	// A drop in the delay adds at most outlierFactor times the shorter wait, plus outlierMargin, to the jitter. A larger
	// drop follows another kind of request, such as a long poll.
	outlierFactor = 4
	outlierMargin = time.Second

	// failureMemory is the number of results that show that the region's own failures have become rarer.
	failureMemory = 100
)

// A baseline is how slow and unreliable a region is for its own reasons, whatever its load.
type baseline struct {
	delay    time.Duration // the lowest delay of a round, unless a trial has raised it
	failures float64       // the share that a trial has found
	latest   tally         // since the share was last checked

	// jitter is by how much a delay is shorter than the previous delay, on average, beyond the usual spread of their
	// routes. A growing queue adds nothing to it.
	jitter    time.Duration
	last      Sample
	responses int // up to jitterMemory
}

// typicalWait returns the wait that at most half of the requests like r exceed while there is no queue.
func (b *baseline) typicalWait(r Sample) time.Duration {
	return r.Usual.P50 + b.delay + typicalJitters*b.jitter
}

// allowedWait returns the typical wait behind the longest allowed queue. That queue does not grow with the region's
// delay, because the timeout of health checks does not either.
func (b *baseline) allowedWait(r Sample) time.Duration { return b.typicalWait(r) + allowedQueue }

// isAboveTypical reports whether a request has waited longer than half of the requests do without a queue.
func (b *baseline) isAboveTypical(r Sample) bool { return r.Waited > b.typicalWait(r) }

// isSlow reports whether a request has waited longer than a typical request may. That is often chance.
func (b *baseline) isSlow(r Sample) bool { return r.Waited > b.allowedWait(r) }

// isLate reports whether a request has waited longer than even a slow request may. That is rarely chance.
func (b *baseline) isLate(r Sample) bool {
	return r.Waited > r.Usual.P90+b.delay+slowJitters*b.jitter+allowedQueue
}

// isUneven reports whether the region's responses differ so much that three could be late by chance.
func (b *baseline) isUneven() bool {
	return b.jitter > allowedQueue/2 || b.last.spread() > 2*allowedQueue
}

// observeResponse takes the delay of a response into account.
func (b *baseline) observeResponse(r Sample) {
	if b.responses == 0 {
		b.delay = r.delay() // too long if it includes a new connection or the queue of other nodes
	} else {
		drop := max(0, b.last.delay()-r.delay()-max(b.last.spread(), r.spread()))
		drop = min(drop, outlierFactor*r.Waited+outlierMargin)
		b.jitter += (drop - b.jitter) / time.Duration(b.responses)
	}
	b.last = r
	b.responses = min(b.responses+1, jitterMemory)
}

// observeRound lowers the baseline if the region has done better.
func (b *baseline) observeRound(r *round) {
	if len(r.latest) > 0 {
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
