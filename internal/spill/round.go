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
	floodFactor = 4

	// keptDelays is how many of the latest results show the length of the queue.
	keptDelays = 32
)

// A round collects the results between two adjustments of a limit.
type round struct {
	tally
	began      time.Time // when the first result arrived
	hasRefused bool
	hasLate    bool    // a result has had more than the allowed delay
	errors     float64 // the failures other than unanswered requests

	parts float64       // the sum of the parts of the results' ranks
	held  time.Duration // the sum of the waits, each cut off at the allowed time

	delays     [keptDelays]time.Duration // a ring, without quick errors
	delayCount int
}

// add counts a result. allowed is the delay up to which a request is not late.
func (r *round) add(now time.Time, result Result, allowed time.Duration) {
	if r.results == 0 {
		r.began = now
	}
	r.count(result.Outcome)
	r.parts += parts[result.Rank]
	r.held += min(result.held, result.Usual+allowed)
	if result.Outcome == Failed {
		r.errors++
	}
	if result.showsQueue() {
		r.delays[r.delayCount%keptDelays] = result.delay()
		r.delayCount++
	}
}

// delay returns how much longer than usual three quarters of the latest requests have waited. A queue delays every
// request, whereas slow calls and long polls are a minority.
func (r *round) delay() time.Duration {
	delays := r.delays
	n := min(r.delayCount, keptDelays)
	slices.Sort(delays[:n])
	return delays[n/4]
}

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

func (t *tally) count(o Outcome) {
	t.results++
	if o != Served {
		t.failed++
	}
}

func (t tally) plus(o tally) tally { return tally{t.results + o.results, t.failed + o.failed} }

func (t tally) halved() tally { return tally{t.results / 2, t.failed / 2} }

// share returns the share of failures.
func (t tally) share() float64 { return t.failed / max(1, t.results) }

// odds returns the failures for each success.
func (t tally) odds() float64 { return t.failed / max(1, t.results-t.failed) }
