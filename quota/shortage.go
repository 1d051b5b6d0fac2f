package quota

import (
	"sync/atomic"
	"time"
)

// A Shortage says how often an Engine has lacked a resource.
type Shortage struct {
	Count uint64
	Last  time.Duration // the time of the last occurrence; meaningless if Count is zero
}

// Within reports whether the last occurrence was at most period before now.
func (s Shortage) Within(now, period time.Duration) bool { return s.Count > 0 && now-s.Last <= period }

// shortages counts the occurrences of a Shortage. It is safe for concurrent use.
type shortages struct {
	count atomic.Uint64
	last  atomic.Int64
}

func (s *shortages) note(now time.Duration) {
	s.last.Store(int64(now))
	s.count.Add(1)
}

// status returns the Shortage by the caller's clock, on which the engine's time began at epoch.
func (s *shortages) status(epoch time.Duration) Shortage {
	return Shortage{Count: s.count.Load(), Last: epoch + time.Duration(s.last.Load())}
}
