package trend

import "math"

// Kind is a kind of request that a Tally counts.
type Kind int

// The kinds of requests.
const (
	All      Kind = iota
	Failed        // with a server error, with an incomplete response, or without a response
	Rejected      // with a client error
	Slow          // much slower than is usual for the route
	kinds
)

// Tally counts requests by kind.
type Tally [kinds]uint64

// Thresholds that all judgements share.
const (
	// MinRequests is the number of failed, rejected or slow requests below which no share means anything.
	MinRequests = 5
	// MinShare is the share of failed requests from which a route has a problem, as in the alert MeshgwErrors.
	MinShare = 0.05

	minSlowShare = 0.15 // above what a pause of two seconds causes in the shortest window
)

// Values of the G statistic from which chance does not explain a difference.
const (
	plausible = 4  // one in 20, for tests that report nothing
	likely    = 10 // one in 600, for tests that are made only after a change
	certain   = 25 // one in two million, for tests that are made for every route at every check
)

// Add adds the counts of o.
func (t *Tally) Add(o Tally) {
	for kind, n := range o {
		t[kind] += n
	}
}

// without returns the counts of t that are not in part.
func (t Tally) without(part Tally) Tally {
	for kind, n := range part {
		t[kind] -= min(n, t[kind])
	}
	return t
}

// Share returns the share of one kind among the requests that can be of that kind. It is zero if there are none.
func (t Tally) Share(kind Kind) float64 {
	return min(1, float64(t[kind])/float64(max(1, t.base(kind))))
}

// base returns the number of requests that can be of a kind. Only served requests can be slow, so a scanner's quick
// rejections say nothing about latency.
func (t Tally) base(kind Kind) uint64 {
	if kind == Slow {
		return t[All] - min(t[All], t[Failed]+t[Rejected])
	}
	return t[All]
}

// accepted returns the number of requests that were not rejected.
func (t Tally) accepted() float64 { return float64(t[All]) - float64(t[Rejected]) }

// IsFailing reports whether enough requests have failed to be a problem.
func (t Tally) IsFailing() bool {
	return t[Failed] >= MinRequests && t.Share(Failed) >= MinShare
}

// exceeds reports whether the share of a kind is far above the usual share. It must have tripled, or have gone half of
// the way to all requests.
func (t Tally) exceeds(usual Tally, kind Kind) bool {
	least := MinShare
	if kind == Slow {
		least = minSlowShare
	}
	before := usual.Share(kind)
	return t.Share(kind)-before >= max(least, min(2*before, (1-before)/2))
}

// hasRisen is like exceeds, but also requires enough requests to rule out chance.
func (t Tally) hasRisen(usual Tally, kind Kind, confidence float64) bool {
	return t[kind] >= MinRequests && t.exceeds(usual, kind) && gStatistic(t, usual, kind) >= confidence
}

// gStatistic measures the evidence that a kind has different shares in a and b. Unlike a z-score, it is accurate for
// small counts.
func gStatistic(a, b Tally, kind Kind) float64 {
	both := a
	both.Add(b)
	return 2 * (logLikelihood(a, kind) + logLikelihood(b, kind) - logLikelihood(both, kind))
}

func logLikelihood(t Tally, kind Kind) float64 {
	share := t.Share(kind)
	if share == 0 || share == 1 {
		return 0
	}
	return float64(t.base(kind)) * (share*math.Log(share) + (1-share)*math.Log(1-share))
}
