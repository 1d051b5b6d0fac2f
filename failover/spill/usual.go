package spill

import (
	"math"

	"github.com/meshgw/meshgw/internal/telemetry/histogram"
)

// All times in this file are in seconds.
const (
	// allowedQueue is by how much a request may exceed its route's median before it is overdue. It is well below a
	// second, because health checks often wait in the same queue and would time out.
	allowedQueue = 0.2

	// lateSpan is how long an overdue request counts as harmed. After that, it may be a long poll.
	lateSpan = 2.0

	// failureSpan is how long a failed request counts as harmed.
	failureSpan = 4.0

	// The last of these buckets begins at about 40 seconds.
	buckets     = 32
	firstBucket = 0.05
	bucketRatio = 1.25

	// A route is young until it has this many results, and has had them for two periods.
	youngResults = 50

	// firstResults is how many results of a route count as usual even if the region is hurt. Without any, no request
	// could be overdue.
	firstResults = 20

	// The usual results fade within about usualMemory, but not below keptResults.
	usualMemory = 120.0
	keptResults = 200

	// unseenResults is how many late requests are assumed in addition to the known results, so that a route with few
	// results raises no alarm.
	unseenResults = 3
)

var bounds = histogram.Exponential(firstBucket, bucketRatio, buckets)

// A kind is a set of requests that have the same usual behaviour. Moved requests have their own, because they may
// find cold caches or a distant database.
type kind struct {
	route   string
	isMoved bool
}

// A tally counts results.
type tally struct {
	served             [buckets]float64 // by their wait
	all                float64
	failed, unanswered float64
}

func (t *tally) add(waited float64, s Signal) {
	t.all++
	switch s {
	case Failed:
		t.failed++
	case Unanswered:
		t.unanswered++
	case Served, Unknown:
		t.served[bounds.Index(waited)]++
	}
}

// merge multiplies the counts of t by kept, and adds those of other.
func (t *tally) merge(kept float64, other *tally) {
	for i := range t.served {
		t.served[i] = kept*t.served[i] + other.served[i]
	}
	t.all = kept*t.all + other.all
	t.failed = kept*t.failed + other.failed
	t.unanswered = kept*t.unanswered + other.unanswered
}

// A history has the results of one kind of requests.
//
// A queue shows in the results before it is long enough to be noticed. If these results became usual at once, the
// queue would raise the threshold that is meant to find it, and might never be found. New results therefore wait for one
// or two periods, and are dropped if the region is hurt by then.
type history struct {
	kind   kind
	usual  tally
	former *tally   // what was usual before a trial whose conclusion is still provisional
	recent [2]tally // the current period and the period before it

	firstAt, lastAt float64 // the times of the first and the latest result
	derivedAt       float64

	due  float64 // the usual median plus allowedQueue, or zero before the first response
	harm float64 // for how long a request usually counts as harmed, on average
}

func newHistory(now float64, k kind) *history {
	return &history{kind: k, lastAt: now, harm: lateSpan}
}

// isYoung reports whether too little is known to wait for the end of a period. The first responses are the fastest,
// because the slow requests are still waiting.
func (h *history) isYoung(now float64) bool {
	return h.usual.all < youngResults || now-h.firstAt < 2*period
}

// learn makes a result usual at once.
func (h *history) learn(now, waited float64, s Signal) {
	if h.usual.all == 0 {
		h.firstAt = now
	}
	h.usual.add(waited, s)
	if h.usual.all <= youngResults || now-h.derivedAt >= 1 {
		h.derive(now)
	}
}

// endPeriod makes the results of the previous period usual if isTrusted is set, and otherwise drops them.
func (h *history) endPeriod(now float64, isTrusted bool) {
	if isTrusted {
		kept := 1.0
		if h.usual.all > keptResults {
			kept = math.Exp(-period / usualMemory)
		}
		h.usual.merge(kept, &h.recent[1])
		h.derive(now)
	}
	h.recent = [2]tally{1: h.recent[0]}
}

// adoptRecent replaces the usual results with the recent results.
func (h *history) adoptRecent(now float64) {
	if h.former == nil {
		h.former = new(h.usual)
	}
	h.usual = h.recent[0]
	h.usual.merge(1, &h.recent[1])
	h.recent = [2]tally{}
	h.firstAt = now
	h.derive(now)
}

// derive computes due and harm from the usual results.
func (h *history) derive(now float64) {
	u := &h.usual
	h.derivedAt = now
	h.due = 0
	harm := unseenResults*lateSpan + (u.failed+u.unanswered)*failureSpan
	if median := histogram.Percentile(u.served[:], 50); u.served[median] > 0 {
		h.due = bounds[median] + allowedQueue
	}
	if !h.kind.isMoved { // a late response is still better for a moved request than a refusal
		for i, count := range u.served {
			harm += count * min(lateSpan, max(0, bounds[i]-h.due))
		}
	}
	h.harm = harm / (u.all + unseenResults)
}
