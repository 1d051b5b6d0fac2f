package spill

import (
	"slices"
	"time"
)

const (
	// A round lasts for at least this time, so that one lost packet does not decide it.
	shortestRound = 500 * time.Millisecond

	// roundResults keeps a single slow request from deciding a round.
	roundResults = 3

	// unevenResults replaces roundResults for the first cut, if three results could be slow by chance.
	unevenResults = 8

	// The first round ends after floodRound if floodFactor times as many requests wait as the region can answer in
	// time. Each moment of such a flood adds seconds to the queue.
	floodRound  = 100 * time.Millisecond
	floodFactor = 1.5

	// slowResults is how many slow results show a queue once the limit has been cut.
	slowResults = 12

	// keptResults is how many of the latest results show the length of the queue. So many are hardly ever mostly slow
	// by chance.
	keptResults = 32
)

// A round collects the results between two adjustments of a limit.
type round struct {
	tally
	began      time.Time // when the first result arrived
	hasRefused bool
	hasLate    bool    // see baseline.isLate
	errors     float64 // the failures other than unanswered requests

	parts float64       // the sum of the parts of the results' ranks
	held  time.Duration // the sum of the waits, each cut off at the allowed time

	latest []Sample // at most keptResults, without quick errors
}

// add counts a result. allowed is how long such a request may wait.
func (r *round) add(now time.Time, result Sample, allowed time.Duration) {
	if r.results == 0 {
		r.began = now
	}
	r.count(result.Outcome)
	r.parts += parts[result.Rank]
	r.held += min(result.held, allowed)
	if result.Outcome == Failed {
		r.errors++
	}
	if result.showsQueue() {
		r.latest = append(r.latest, result)
		r.latest = r.latest[max(0, len(r.latest)-keptResults):]
	}
}

// mostly reports whether three quarters of the latest results meet a condition. A queue delays every request,
// whereas slow calls and long polls are a minority.
func (r *round) mostly(holds func(Sample) bool) bool {
	var count int
	for _, result := range r.latest {
		if holds(result) {
			count++
		}
	}
	return count > 0 && 4*count >= 3*len(r.latest)
}

// delay returns the delay that three quarters of the latest results reach.
func (r *round) delay() time.Duration {
	var delays [keptResults]time.Duration
	for i, result := range r.latest {
		delays[i] = result.delay()
	}
	n := len(r.latest)
	slices.Sort(delays[:n])
	return delays[n/4]
}

// answeredShare returns the share of the requests that got a response.
func (r *round) answeredShare() float64 { return 1 - (r.failed-r.errors)/r.results }

// isOutage reports whether every request got an error. Overload lets some requests succeed.
func (r *round) isOutage() bool { return r.errors == r.results }

// slotsFor returns the slots with which requests like those of the round are sent at an interval, by Little's law.
func (r *round) slotsFor(interval time.Duration) float64 {
	return r.held.Seconds() / r.parts / interval.Seconds()
}

// interval returns the average time between the results.
func (r *round) interval(now time.Time) time.Duration {
	return time.Duration(float64(now.Sub(r.began)) / r.results)
}

// A tally counts results.
type tally struct{ results, failed float64 }

func (t *tally) count(o Signal) {
	t.results++
	if o != Served {
		t.failed++
	}
}

func (t tally) plus(o tally) tally { return tally{t.results + o.results, t.failed + o.failed} }

func (t tally) halved() tally { return tally{t.results / 2, t.failed / 2} }

// share returns the share of failures.
func (t tally) share() float64 { return t.failed / max(1, t.results) }

// isClearlyBelow reports whether the share of failures is at most allowed, and not just by luck. Few results need a
// margin for that.
func (t tally) isClearlyBelow(allowed float64) bool {
	return t.results >= trialResults && t.share() <= allowed*min(1, t.results/clearResults)
}

// odds returns the failures for each success.
func (t tally) odds() float64 { return t.failed / max(1, t.results-t.failed) }
