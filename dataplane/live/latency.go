package live

import (
	"maps"
	"sync"

	"github.com/meshgw/meshgw/failover"
)

// routeLatencies has the usual latency of an upstream by route. It outlives changes of the
// route table.
type routeLatencies struct {
	mu      sync.Mutex // guards the rest
	byRoute map[string]*failover.TypicalLatency
}

// of returns the latency of a route, which is empty at first.
func (l *routeLatencies) of(route string) *failover.TypicalLatency {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byRoute == nil {
		l.byRoute = map[string]*failover.TypicalLatency{}
	}
	if l.byRoute[route] == nil {
		l.byRoute[route] = &failover.TypicalLatency{}
	}
	return l.byRoute[route]
}

// prune removes routes that no longer exist.
func (l *routeLatencies) prune(exists func(route string) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.byRoute, func(route string, _ *failover.TypicalLatency) bool { return !exists(route) })
}
