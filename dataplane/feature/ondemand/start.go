package ondemand

import "time"

const (
	askInterval = time.Second      // how often a node asks for the start while requests wait
	startedFor  = 3 * time.Second  // after this time without a question, the upstream has started or is not wanted
	startAgain  = 10 * time.Second // an upstream that does not run after this time is started again
	firstRetry  = time.Second      // the wait after a failed call, which doubles each time
	maxRetry    = 10 * time.Second
)

// start decides when the responsible node makes the call that starts an upstream.
type start struct {
	wantedAt  time.Time // when a node last asked
	isCalling bool
	nextAt    time.Time // when to call again if nodes still ask
	failures  int       // consecutive failed calls
	cause     string    // the cause of the last failure
}

// want is called when a node asks for the start. It reports whether to make the call now; then called has to follow.
func (s *start) want(now time.Time) (call bool) {
	if !s.isCalling && now.Sub(s.wantedAt) > startedFor {
		*s = start{}
	}
	s.wantedAt = now
	call = !s.isCalling && !now.Before(s.nextAt)
	s.isCalling = s.isCalling || call
	return call
}

// called takes the result of the call.
func (s *start) called(now time.Time, err error) {
	s.isCalling = false
	if err == nil {
		s.failures = 0
		s.cause = ""
		s.nextAt = now.Add(startAgain)
		return
	}
	s.cause = err.Error()
	s.nextAt = now.Add(min(firstRetry<<min(s.failures, 5), maxRetry))
	s.failures++
}
