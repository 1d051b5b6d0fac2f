package spill

import "math"

// All times in this file are in seconds.
const (
	// cutFactor is the share of the requests in flight that is allowed after the region has been hurt. The overdue
	// requests are left out, because a limit that had room for them would let the same queue form again.
	cutFactor = 0.7

	// regrowTime is the time after which a limit has doubled again.
	regrowTime = 5.0

	// calmTime is the time without harm and refusals after which a limit opens.
	calmTime = 10.0
)

// A state is the stage of a Limit. Only advance changes it.
type state uint8

const (
	open    state = iota // all requests are admitted, and their results become usual
	hurt                 // moved requests are refused
	stalled              // like hurt, but the harm began with a silence, so it is not published and cuts nothing

	// In the remaining states, moved requests are admitted while the requests in flight are below a growing size.
	growing
	provisional // a trial has changed what is usual, and may still be taken back
	cutting     // the limit is testing whether cuts prevent the errors of moved requests
)

func (s state) hasSize() bool { return s >= growing }

// An event is a finding that may change the state.
type event uint8

const (
	nothing       event = iota
	harmFound           // this node or another node finds the region hurt
	harmEnded           // no node finds the region hurt any more
	stallFound          // this node finds harm that a silence explains
	stallEnded          // the backlog of the silence is gone
	calmed              // there was neither harm nor a refusal for calmTime
	trialAccepted       // refusals have not helped, so the region's new behaviour has become usual
	trialRevoked        // clients have begun to give up after that
	errorsFound         // too many moved requests fail
	cutsEnded           // the errors call for no further cut
	cutsFailed          // the errors have outlasted all cuts
)

// advance makes the transitions between the states, and sets the size that goes with them.
func (l *Limit) advance(now float64, e event) {
	switch e {
	case nothing:
	case harmFound:
		if l.state != hurt {
			l.hurtFrom = now
			l.size = l.cutSize(now, l.watch.onTime)
		}
		l.state = hurt
		l.hurtAt = now
	case harmEnded:
		l.state = l.sizedState()
		if now-l.hurtFrom > 2*period {
			l.forgetMoved(now)
		}
	case stallFound:
		l.wasOpen = l.isUnbounded()
		l.state = stalled
	case stallEnded:
		l.watch.pulse.endStall(now)
		l.state = l.sizedState()
		if l.wasOpen {
			l.state = open
		}
	case calmed, cutsFailed:
		l.state = open
		l.confirmTrial()
	case trialAccepted:
		l.size = max(1, l.size, l.watch.inFlight)
		if !l.hearsHarm {
			l.state = l.sizedState()
			l.hurtAt = now - regrowTime/2 // the last cut says nothing about the capacity, so there is no need to stay near it
		}
	case errorsFound:
		l.size = l.cutSize(now, l.excess.meanInFlight)
		l.state = cutting
		l.hurtAt = now
	case trialRevoked, cutsEnded:
		if l.state.hasSize() {
			l.state = l.sizedState()
		}
	}
}

// sizedState returns the state of a limit that has a size. Harm only interrupts a series of cuts or the review of a
// trial.
func (l *Limit) sizedState() state {
	switch {
	case l.excess.cuts > 0:
		return cutting
	case l.canRevokeTrial():
		return provisional
	}
	return growing
}

// cutSize returns the size after a cut, given the requests in flight that the region could bear.
func (l *Limit) cutSize(now, inFlight float64) float64 {
	return max(1, cutFactor*min(inFlight, l.allowed(now)))
}

// allowed returns how many requests may be in flight. It stays near the last cut at first, and then grows ever faster.
func (l *Limit) allowed(now float64) float64 {
	if l.isUnbounded() {
		return math.Inf(1)
	}
	age := (now - l.hurtAt) / regrowTime
	return l.size * (1 + age*age*age)
}

// isUnbounded reports whether the limit is open, or would be without the current stall.
func (l *Limit) isUnbounded() bool { return l.state == open || (l.state == stalled && l.wasOpen) }
