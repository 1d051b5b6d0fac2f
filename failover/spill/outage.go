package spill

import "time"

// ForgetOutage removes the failures from the usual results, after the region has recovered from an outage. Until an
// outage is noticed, its failures are learnt like any other result. They would then hide the failures of an overload,
// just when the region may be the first to have recovered, and gets the requests of all others.
func (g *Gate) ForgetOutage(now time.Time) {
	if g.region != nil {
		g.region.limit.forgetFailures(now)
	}
}

func (l *Limit) forgetFailures(at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.seconds(at)
	for _, h := range l.histories {
		h.usual.dropFailures()
		h.recent[0].dropFailures()
		h.recent[1].dropFailures()
		if h.former != nil {
			h.former.dropFailures()
		}
		h.derive(now)
	}
	l.excess.usual = 0
	l.watch.own.forgetFailures()
	l.watch.moved.forgetFailures()
}

func (t *tally) dropFailures() {
	t.all = max(0, t.all-t.failed-t.unanswered)
	t.failed = 0
	t.unanswered = 0
}
