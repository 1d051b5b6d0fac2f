package trial

// Judge compares what clients meet with both tables during one step. It looks whenever the
// requests have grown by a quarter, since each look is another chance for a false alarm.
type Judge struct {
	// chance is the probability that a harmless candidate is found to do worse in this step.
	chance float64
	expect Outcome

	nodes map[uint64]Counts // the latest of each node
	next  float64           // requests at which it looks again
	looks int
}

const (
	firstLook = 20   // requests
	lookAgain = 1.25 // times the requests of the last look
	maxLooks  = 60   // enough for 13 million requests

	// falseAlarms is the share of harmless trials that may end by themselves. It stays below 1 %
	// where three nodes take themselves for the home.
	falseAlarms = 0.005
	stepsByHand = 4 // steps that are assumed if users decide when the share grows

	slower = 0.263 * latencySteps // log2 of 1.2: a smaller difference is no reason to end a trial
)

// NewJudge returns the Judge of one step of t.
func (t *Trial) NewJudge() *Judge {
	steps := len(t.Steps)
	if t.StepFor == 0 {
		steps = max(steps, stepsByHand)
	}
	return &Judge{chance: falseAlarms / float64(steps), expect: t.Expect, nodes: map[uint64]Counts{}, next: firstLook}
}

// Hear replaces the counts of a node.
func (j *Judge) Hear(node uint64, c Counts) { j.nodes[node] = c }

// Sum returns the counts of all nodes together.
func (j *Judge) Sum() Counts {
	var sum Counts
	var totals [Buckets]total
	examples := map[exampleKey]Example{}
	for _, c := range j.nodes {
		for i := range c.Buckets {
			totals[i].add(&c.Buckets[i])
		}
		for _, e := range c.Examples {
			key := exampleKey{e.Outcome, e.Route, e.Error}
			e.Count += examples[key].Count
			examples[key] = e
		}
	}
	for i := range totals {
		sum.Buckets[i] = totals[i].bucket()
	}
	for _, e := range examples {
		sum.Examples = append(sum.Examples, e)
	}
	sortExamples(sum.Examples)
	return sum
}

// Look returns in which way the candidate does worse than the table, or "" if it does not, or if
// there is nothing new to look at.
func (j *Judge) Look() Outcome {
	requests := 0.0
	for _, c := range j.nodes {
		for i := range c.Buckets {
			requests += float64(c.Buckets[i].Requests)
		}
	}
	if requests < j.next || j.looks >= maxLooks {
		return ""
	}
	for j.next <= requests {
		j.next *= lookAgain
		j.looks++
	}
	sum := j.Sum()
	return j.compare(&sum.Buckets)
}

// compare shares the chance of a false alarm: half of it is for failed requests, a quarter each for
// refused and for slow ones, and all looks have the same.
func (j *Judge) compare(b *[Buckets]Bucket) Outcome {
	look := j.chance / maxLooks
	rate := func(of func(*Bucket) uint64) func(*Bucket) float64 {
		return func(b *Bucket) float64 { return float64(of(b)) / float64(b.Requests) }
	}
	failed := rate(func(b *Bucket) uint64 { return b.Failed })
	refused := rate(func(b *Bucket) uint64 { return b.Refused })
	switch {
	case j.expect != Failed && ranksHigher(scores(b, failed), look/2):
		return Failed
	case j.expect != Refused && ranksHigher(scores(b, refused), look/4):
		return Refused
	case j.expect != Slow && !failsLess(b) && isSlower(*b, look/4):
		return Slow
	}
	return ""
}

// isSlower reports whether the candidate is clearly slower. Buckets without a latency take no part.
func isSlower(b [Buckets]Bucket, alpha float64) bool {
	for i := range b {
		if b[i].Latency == 0 {
			b[i] = Bucket{}
		}
	}
	latency := func(b *Bucket) float64 { return float64(b.Latency) / float64(b.Requests) }
	delay := median(b[:CandidateBuckets], latency) - median(b[CandidateBuckets:], latency)
	return delay > slower && ranksHigher(scores(&b, latency), alpha)
}

// asOften is the difference between two shares of failed requests up to which they count as equal.
const asOften = 0.1

// FailsMostly reports whether the change must not be applied for all automatically, even without a comparison: most of
// its requests fail, that is not expected, and the current table is not known to fail as often.
func (t *Trial) FailsMostly(candidate, current Figures) bool {
	failed := func(f Figures) float64 { return float64(f.Failed) / float64(max(1, f.Requests)) }
	return t.Expect != Failed && failed(candidate) > 0.5 && failed(candidate) > failed(current)+asOften
}

// Mends reports whether the candidate ends an outage: most requests fail with the table, and hardly any with the
// candidate.
func (j *Judge) Mends() bool {
	sum := j.Sum()
	failed := func(f Figures) float64 { return float64(f.Failed) / float64(max(1, f.Requests)) }
	if failed(sum.Current()) < 0.5 || failed(sum.Candidate()) > 0.1 {
		return false
	}
	served := func(b *Bucket) float64 { return float64(b.Requests-b.Failed) / float64(b.Requests) }
	return ranksHigher(scores(&sum.Buckets, served), j.chance/maxLooks)
}

// failsLess reports whether fewer requests fail or are refused with the candidate. Errors are fast, so it takes longer
// then.
func failsLess(b *[Buckets]Bucket) bool {
	harmed := func(f Figures) float64 { return float64(f.Failed+f.Refused) / float64(max(1, f.Requests)) }
	return harmed(figures(b[CandidateBuckets:])) > harmed(figures(b[:CandidateBuckets]))+0.05
}

// CanTell reports whether there are clients enough for a decision: had all requests with the
// candidate failed and no others, that would have been noticed.
func (j *Judge) CanTell() bool {
	sum := j.Sum()
	chosen := 0
	all := 0
	for i, b := range sum.Buckets {
		if b.Requests > 0 {
			all++
			if i < CandidateBuckets {
				chosen++
			}
		}
	}
	// chance is the probability that the candidate has exactly these buckets.
	chance := 1.0
	for i := range chosen {
		chance *= float64(chosen-i) / float64(all-i)
	}
	return chance <= j.chance/maxLooks/2
}
