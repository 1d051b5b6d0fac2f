package spill

// No limit can tell a service that has become slow from a service that is full, except by refusing requests. A trial is
// such a period of refusals. If they have not helped, the region's new behaviour becomes usual.
//
// A wrong conclusion is costly: the limit would take a queue for usual, and would then let it grow until the region's
// own clients give up. The rules in this file guard against that. All times are in seconds.
const (
	// trialTime is the length of a trial.
	trialTime = 3 * period

	// A queue is draining if the late requests of a trial's second half have waited less than this share of the wait
	// in its first half.
	drainFactor = 0.9

	// longestLateness keeps long polls from deciding that comparison.
	longestLateness = 4.0

	// extraGiveUps is the share of the clients that may give up beyond the usual share.
	extraGiveUps = 0.05
)

// A trial measures the late own requests while the region is hurt.
type trial struct {
	from         float64
	waited, late [2]float64 // the sum of the waits, and their number, in each half
}

func (t *trial) addLate(now, waited, due float64) {
	half := 0
	if now-t.from > trialTime/2 {
		half = 1
	}
	t.waited[half] += min(waited, due+longestLateness)
	t.late[half]++
}

// isDraining reports whether the refusals are helping. A region with little to spare needs long to work off its queue.
func (t *trial) isDraining() bool {
	return t.late[0] > 0 && t.waited[1]/max(1, t.late[1]) < drainFactor*t.waited[0]/t.late[0]
}

// concludeTrial starts a trial that is over again, goes on with it, or accepts the region's behaviour.
func (l *Limit) concludeTrial(now float64) event {
	if !l.seesHarm || now-l.trial.from < trialTime {
		return nothing
	}
	if l.trial.isDraining() {
		l.trial = trial{from: now}
		return nothing
	}
	if !l.clientsWait() {
		return nothing
	}
	for _, h := range l.histories {
		h.adoptRecent(now)
	}
	l.watch.forgive()
	l.seesHarm = false
	return trialAccepted
}

// reviewTrial takes the conclusion of a trial back if clients give up before the limit has opened.
func (l *Limit) reviewTrial(now float64) event {
	isSettled := l.state == open || l.state == growing
	if isSettled || !l.canRevokeTrial() || l.clientsWait() {
		return nothing
	}
	for _, h := range l.histories {
		if h.former != nil {
			h.usual = *h.former
			h.former = nil
			h.derive(now)
		}
	}
	return trialRevoked
}

// confirmTrial makes the conclusion of the last trial final.
func (l *Limit) confirmTrial() {
	for _, h := range l.histories {
		h.former = nil
	}
}

// canRevokeTrial reports whether a trial has changed what is usual, and the limit has not opened since.
func (l *Limit) canRevokeTrial() bool {
	for _, h := range l.histories {
		if h.former != nil {
			return true
		}
	}
	return false
}

// clientsWait reports whether about as many clients as usual have lately waited for their responses. A busy service
// always has a few clients that give up.
func (l *Limit) clientsWait() bool {
	excess := 0.0
	for _, h := range l.histories {
		tolerated := extraGiveUps + harmFactor*h.usual.unanswered/max(1, h.usual.all)
		for i := range h.recent {
			excess += h.recent[i].unanswered - tolerated*h.recent[i].all
		}
	}
	return excess <= 0
}
