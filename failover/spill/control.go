package spill

import (
	"math"
	"time"
)

const (
	// A bad round cuts the slots by more than a good round adds, so that a queue drains.
	cutFactor    = 0.7
	growthFactor = 1.1

	// firstCutFactor deepens the first cut for a queue. That queue has grown unchecked, and has to drain before the
	// region's health checks time out in it.
	firstCutFactor = 0.5

	// After calmAfter without a bad round, the capacity has probably changed, and the slots grow faster.
	calmAfter        = 10 * time.Second
	calmGrowthFactor = 2

	// deepestCut keeps a round with few results from taking nearly all slots.
	deepestCut = 0.25

	// recentResults is the number of results after which older failures begin to fade.
	recentResults = 30

	// fewestSlots keeps the slots above zero if the results took no time.
	fewestSlots = 1e-6
)

// A control adjusts the number of slots to the results of requests. The zero value is open.
type control struct {
	slots     float64 // zero means that the limit is open
	hasQueued bool    // a queue has lowered the limit since it was last open
	refusedAt time.Time
	cutAt     time.Time
	calmFrom  time.Time // from when the slots may grow fast
	shedAt    time.Time // when cuts last reduced the failures

	round    round
	recent   tally // since the last cut
	baseline baseline
	trial    experiment
	backlog  backlog
}

func (c *control) isOpen() bool { return c.slots == 0 }

func (c *control) noteRefusal(now time.Time) {
	c.refusedAt = now
	c.round.hasRefused = true
}

// observe takes a result into account. waiting is the number of requests that still hold a slot.
func (c *control) observe(now time.Time, r Sample, waiting float64) {
	if r.Outcome != Unanswered && r.showsQueue() {
		c.baseline.observeResponse(r)
	}
	if now.Add(-r.Waited).Before(c.cutAt) {
		return // a request from before the last cut does not show its effect
	}
	c.count(now, r)
	if c.isRoundOver(now, waiting) {
		c.baseline.observeRound(&c.round)
		c.adjust(now, waiting)
		c.round = round{}
	}
}

// isRoundOver reports whether the round has enough results, over enough time.
func (c *control) isRoundOver(now time.Time, waiting float64) bool {
	r := &c.round
	length := now.Sub(r.began)
	switch {
	case r.mostly(c.baseline.isSlow) && !c.hasQueue():
		return false // only more results can tell a short queue from chance
	case !c.isOpen():
		return length >= shortestRound && (r.results >= roundResults || c.slots < 2)
	case r.results < roundResults, length < floodRound:
		return false
	case r.hasLate && c.baseline.isUneven():
		return length >= shortestRound && r.results >= unevenResults
	}
	isFlooded := r.hasLate && waiting > floodFactor*r.held.Seconds()/length.Seconds()
	return isFlooded || length >= shortestRound
}

// hasQueue reports whether the round shows a queue. A few late results are enough, or else many slow ones.
func (c *control) hasQueue() bool {
	r := &c.round
	many := slowResults
	if c.isOpen() {
		many = keptResults // a wrong first cut would refuse requests although capacity is ample
	}
	return r.mostly(c.baseline.isLate) || (len(r.latest) >= many && r.mostly(c.baseline.isSlow))
}

// count adds a result to the round and to the recent results.
func (c *control) count(now time.Time, r Sample) {
	isLate := c.baseline.isLate(r)
	if c.isOpen() && isLate && !c.round.hasLate && c.round.failed == 0 {
		c.round = round{} // earlier results would hide a new queue for one more round
	}
	c.round.hasLate = c.round.hasLate || isLate
	allowed := c.baseline.allowedWait(r)
	if c.isOpen() {
		allowed -= c.baseline.delay // it may be the queue of other nodes, which the first cut must not keep
	}
	c.round.add(now, r, allowed)
	if c.recent.results > max(recentResults, 2*c.round.results) {
		c.recent = c.recent.halved()
	}
	c.recent.count(r.Outcome)
}

// adjust changes the slots at the end of a round.
func (c *control) adjust(now time.Time, waiting float64) {
	if c.hasQueue() {
		c.answerQueue(now)
		return
	}
	c.trial.steadySince = time.Time{}
	switch {
	case c.trial.hasFailures() && c.isDeep():
		c.judgeFailures(now)
	case c.isFailing(now):
		c.answerFailures(now)
	case c.backlog.needsCut(now):
		c.hasQueued = true
		c.cut(now)
	case c.isOpen(), c.mayBeFailing(now), c.backlog.isLong():
	default:
		c.relax(now, waiting)
	}
}

// isDeep reports whether a trial has lowered the limit so far that the moved requests hardly load the region.
func (c *control) isDeep() bool {
	return c.trial.isRunning() && c.slots <= max(trialDepth*c.trial.slots, c.round.slotsFor(longestPause/2))
}

// answerQueue cuts the slots, unless the delay turns out to be the region's own.
func (c *control) answerQueue(now time.Time) {
	if c.isDeep() && c.trial.isDelaySteady(now, &c.round, c.baseline.jitter) {
		c.baseline.delay = c.round.delay()
		c.undoTrial(now)
		return
	}
	wasOpen := c.isOpen()
	c.hasQueued = true
	c.cut(now)
	if wasOpen {
		c.slots *= firstCutFactor
	}
}

// isShedding reports whether cuts have recently ended the region's failures, so that they are a sign of overload.
func (c *control) isShedding(now time.Time) bool { return now.Sub(c.shedAt) < sheddingMemory }

// allowedFailures returns the largest share of failures that needs no cut.
func (c *control) allowedFailures(now time.Time) float64 {
	if c.isShedding(now) {
		return c.baseline.failures + allowedShedding
	}
	return c.baseline.failures + allowedFailures
}

// isFailing reports whether more requests have failed than chance explains. Less evidence will do once the limit has
// been cut for failures.
func (c *control) isFailing(now time.Time) bool {
	allowed := c.recent.results * c.allowedFailures(now)
	margin := 2 * math.Sqrt(allowed)
	if c.trial.hasFailures() || c.isShedding(now) {
		margin = min(margin/2, 1)
	}
	return c.recent.failed > allowed+margin && !c.round.isOutage()
}

// mayBeFailing reports whether it is too early to say that the failures have ended.
func (c *control) mayBeFailing(now time.Time) bool {
	if c.trial.hasFailures() {
		return !c.recent.isClearlyBelow(c.allowedFailures(now))
	}
	return c.recent.share() > c.allowedFailures(now)
}

// answerFailures cuts the slots, and adds the recent results to the trial.
func (c *control) answerFailures(now time.Time) {
	failures := c.recent
	c.cut(now)
	c.trial.before = c.trial.before.plus(failures)
}

// judgeFailures keeps a deep limit as it is, until there are enough results to say what causes the failures.
func (c *control) judgeFailures(now time.Time) {
	t := &c.trial
	t.deep = t.deep.plus(c.round.tally)
	switch {
	case t.deep.results < trialResults:
	case t.deep.isClearlyBelow(c.allowedFailures(now)):
		c.endTrial(now)
	case t.deep.share() <= c.allowedFailures(now): // this may be luck
	case t.haveFailuresFallen() || c.isShedding(now):
		t.before = tally{}
		t.deep = tally{}
		c.answerFailures(now)
	case t.isConclusive():
		c.baseline.acceptFailures(t.before.plus(t.deep))
		c.undoTrial(now)
	}
}

// cut lowers the slots, at least to the requests that the region has answered in the allowed time.
func (c *control) cut(now time.Time) {
	fitting := c.round.slotsFor(c.round.interval(now)) * max(deepestCut, c.round.answeredShare())
	if !c.isOpen() {
		fitting = min(max(fitting, deepestCut*c.slots), c.slots)
	}
	if !c.trial.isRunning() {
		c.trial.slots = max(fitting, fewestSlots)
	}
	c.slots = max(cutFactor*fitting, c.round.slotsFor(longestPause), fewestSlots)
	c.cutAt = now
	c.recent = tally{}
}

// relax raises the slots after a good round, and opens a limit that is no longer needed.
func (c *control) relax(now time.Time, waiting float64) {
	if c.trial.isRunning() {
		c.endTrial(now)
	}
	isCalm := !now.Before(c.calmFrom)
	// Requests such as long polls can hold more slots than the limit has, and cause no queue.
	c.slots = max(c.slots, math.Floor(waiting/parts[Session]))
	switch {
	case isCalm && now.Sub(c.refusedAt) > calmAfter:
		c.slots = 0
		c.hasQueued = false
	case !c.round.hasRefused:
	case isCalm && !c.round.mostly(c.baseline.isAboveTypical):
		c.slots *= calmGrowthFactor
	default:
		c.slots *= growthFactor
	}
}

// endTrial ends a trial whose cuts have helped.
func (c *control) endTrial(now time.Time) {
	if c.trial.hasFailures() && c.recent.share() <= c.trial.before.share()/10 {
		c.shedAt = now
	}
	c.trial = experiment{}
	c.calmFrom = now.Add(calmAfter)
}

// undoTrial ends a trial whose cuts have made no difference, and gives the slots back.
func (c *control) undoTrial(now time.Time) {
	c.slots = max(c.slots, c.trial.slots)
	c.trial = experiment{}
	c.recent = tally{}
	c.calmFrom = now
}
