package limits

import (
	"slices"
	"sync"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// HoldRequests makes the requests of shared limits wait until release is called, but no longer than timeout from now.
// A starting node uses it until it knows the other nodes. Before that, it takes itself for the only node, and would
// give out every limit a second time.
func (l *Limiter) HoldRequests(timeout time.Duration) (release func()) {
	released := make(chan struct{})
	l.released.Store(&released)
	end := sync.OnceFunc(func() {
		l.released.Store(nil)
		close(released)
	})
	timer := time.AfterFunc(timeout, end)
	return func() {
		timer.Stop()
		end()
	}
}

// awaitRelease returns when HoldRequests does not hold a request with these asks.
func (l *Limiter) awaitRelease(asks []quota.Cost) {
	released := l.released.Load()
	if released != nil && slices.ContainsFunc(asks, func(a quota.Cost) bool { return !a.Limit.Local }) {
		<-*released
	}
}
