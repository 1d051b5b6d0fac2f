package spill

import (
	"math"
	"time"
)

const (
	// A trial is judged once the limit has fallen to this part of its slots.
	trialDepth = 1.0 / 5

	// trialResults is how many results show whether requests still fail.
	trialResults = 20

	// clearResults is how many results show it without a margin for luck.
	clearResults = 50

	// trialTime is long enough to tell a steady delay from a queue that drains slowly.
	trialTime = 10 * time.Second

	// For this long after cuts have reduced a region's failures, no failures count as its own. A trial can be wrong,
	// because other nodes may take the capacity that this node gives up.
	sheddingMemory = 30 * time.Second
)

// A experiment finds out whether the moved requests are the cause of bad rounds. It begins with a cut, and ends when the
// region does well again. What remains while hardly any request is admitted is the region's own behaviour.
type experiment struct {
	slots float64 // before the first cut; zero means that there is no trial

	before tally // the results that led to the cuts, until the limit was deep
	deep   tally // the results since then

	steadySince time.Time // zero unless the latest rounds were deep and had about the same delay
	steadyDelay time.Duration
}

// isRunning reports whether a trial has begun.
func (t *experiment) isRunning() bool { return t.slots > 0 }

// isDelaySteady takes a deep round with a queue into account, and reports whether the delay has neither risen nor
// fallen for trialTime.
func (t *experiment) isDelaySteady(now time.Time, r *round, jitter time.Duration) bool {
	hasChanged := (r.delay() - t.steadyDelay).Abs() > allowedQueue+2*jitter
	hidesDelay := 2*r.failed > r.results // timeouts make a growing queue look steady
	if t.steadySince.IsZero() || hasChanged || hidesDelay {
		t.steadySince = now
		t.steadyDelay = r.delay()
	}
	return now.Sub(t.steadySince) >= trialTime
}

// hasFailures reports whether failures have caused any of the trial's cuts.
func (t *experiment) hasFailures() bool { return t.before.failed > 0 }

// haveFailuresFallen reports whether the cuts have reduced the failures by much, and by more than chance explains.
func (t *experiment) haveFailuresFallen() bool {
	share := t.before.share()
	expected := share * t.deep.results
	deviation := math.Sqrt(expected * (1 - share))
	return 2*t.deep.odds() < t.before.odds() && t.deep.failed < expected-2*deviation
}

// isConclusive reports whether there are enough results to take the failures for the region's own. Many failures need
// more results, because a wrong conclusion would do more harm.
func (t *experiment) isConclusive() bool {
	return t.deep.share() <= 0.4 || t.deep.results >= 3*trialResults
}
