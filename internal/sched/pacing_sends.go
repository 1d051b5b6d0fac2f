package sched

import (
	"runtime"
	"sync/atomic"
)

// A yield is not free: on a node with idle processors it wakes a thread, which takes a tenth of a request's CPU time.
const (
	minBurst   = 4  // requests; fewer gain nothing
	sentAtOnce = 32 // requests that do not yield after a smaller burst
)

// Sends lets requests that are ready at the same time be sent one right after the other. An endpoint then wakes up once for
// all of them, and the kernel's code stays in the CPU's caches. It is safe for concurrent use, and its zero value is ready.
type Sends struct {
	yielding atomic.Int64 // requests in Yield
	atOnce   atomic.Int64 // requests that will not yield
}

// Yield is called before a request is sent. It lets other goroutines go first, but waits for none that is not ready to run.
func (s *Sends) Yield() {
	if s.atOnce.Load() > 0 {
		s.atOnce.Add(-1)
		return
	}
	isFirst := s.yielding.Add(1) == 1
	runtime.Gosched()
	if burst := s.yielding.Add(-1) + 1; isFirst && burst < minBurst {
		s.atOnce.Store(sentAtOnce)
	}
}
