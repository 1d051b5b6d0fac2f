package ondemand

import "time"

const (
	// mayReturn is how long a failed node may still use an upstream, on the other side of a split. Until then nothing is
	// stopped.
	mayReturn = 10 * time.Minute

	askUseAgain = time.Minute // if a node has not answered, at the latest
)

// stop decides when the responsible node makes the call that stops an upstream.
type stop struct {
	askAt     time.Time // when to ask all nodes whether they use it; zero = not known yet
	stoppedAt time.Time // zero = this node has not stopped it
	isAsking  bool
}

// isDue reports whether to ask all nodes now; then answered has to follow.
func (s *stop) isDue(now time.Time, idle time.Duration) bool {
	if s.askAt.IsZero() {
		s.askAt = now.Add(idle)
	}
	due := !s.isAsking && !now.Before(s.askAt)
	s.isAsking = s.isAsking || due
	return due
}

// use is what a node says about its use of an upstream.
type use struct {
	UsedMS int64 `json:"used_ms"` // how long ago
	Rests  bool  `json:"rests"`   // it sends no more requests there before it has asked for the start
}

// answered takes the answers of all nodes; missing is set if one that may use the upstream gave none. It reports whether to
// make the call.
func (s *stop) answered(now time.Time, idle time.Duration, all []use, missing bool) (call bool) {
	s.isAsking = false
	if missing {
		s.askAt = now.Add(min(idle, askUseAgain))
		return false
	}
	last := time.Time{} // when it was last used
	rests := true
	for _, u := range all {
		if at := now.Add(-time.Duration(u.UsedMS) * time.Millisecond); at.After(last) {
			last = at
		}
		rests = rests && u.Rests
	}
	if !rests {
		s.askAt = last.Add(idle)
		return false
	}
	s.askAt = now.Add(idle)
	if last.Before(s.stoppedAt) {
		return false // it has not been started since
	}
	s.stoppedAt = now
	return true
}

// failed is called if the call has failed.
func (s *stop) failed(now time.Time, idle time.Duration) {
	s.askAt, s.stoppedAt = now.Add(min(idle, askUseAgain)), time.Time{}
}
