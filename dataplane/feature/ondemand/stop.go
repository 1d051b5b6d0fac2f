package ondemand

import "time"

const (
	// mayReturn is how long nothing is stopped after a node fails, in case that node is only partitioned and still uses
	// an upstream.
	mayReturn = 10 * time.Minute

	askUseAgain = time.Minute // the longest wait before the next round if a node has not answered

	// lookAgain is the longest time between two probes of a stopped upstream, which find out whether it was started by
	// other means.
	lookAgain = 10 * time.Second
)

// stop decides when the responsible node makes the call that stops an upstream.
type stop struct {
	dueAt      time.Time // when the next round is due; zero before the first call of isDue
	inRound    bool
	isStopping bool // nodes hold their requests for this round, and no start may be called
	isWanted   bool // a node has asked for the start meanwhile
	runsAgain  bool // the upstream may be running although its record says that it is stopped
}

// isDue reports whether to begin a round now. If so, endRound has to follow.
func (s *stop) isDue(now time.Time, idle time.Duration) bool {
	if s.dueAt.IsZero() {
		s.dueAt = now.Add(idle)
	}
	due := !s.inRound && !now.Before(s.dueAt)
	s.inRound = s.inRound || due
	return due
}

// endRound sets the time of the next round.
func (s *stop) endRound(next time.Time) {
	s.dueAt = next
	s.inRound = false
	s.isStopping = false
	s.isWanted = false
}

// use is what a node says about its use of an upstream.
type use struct {
	UsedMS int64 `json:"used_ms"` // milliseconds since the last use
	Rests  bool  `json:"rests"`   // the node sends no more requests there until it has asked for the start
}

// untilIdle returns how long it takes at least until no node has used the upstream for idle. It is zero if that is
// so now.
func untilIdle(all []use, idle time.Duration) (left time.Duration) {
	for _, u := range all {
		if ms := idle.Milliseconds() - u.UsedMS; ms > 0 {
			left = max(left, time.Duration(ms)*time.Millisecond)
		}
	}
	return left
}
