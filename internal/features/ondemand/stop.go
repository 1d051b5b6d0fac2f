package ondemand

import "time"

const (
	// mayReturn is how long a failed node may still use an upstream, on the other side of a split. Until then nothing is
	// stopped.
	mayReturn = 10 * time.Minute

	askUseAgain = time.Minute // if a node has not answered, at the latest

	// lookAgain is the longest time between two probes of a stopped upstream, which find out whether it was started by
	// other means.
	lookAgain = 10 * time.Second
)

// stop decides when the responsible node makes the call that stops an upstream.
type stop struct {
	dueAt      time.Time // of the next round; zero before the first call of isDue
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
	UsedMS int64 `json:"used_ms"` // how long ago
	Rests  bool  `json:"rests"`   // it sends no more requests there before it has asked for the start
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
