package tcpproxy

import (
	"sync"
	"time"
)

// gracePeriod is how long a tunnel may stay open after its route was deleted.
const gracePeriod = 5 * time.Minute

// Tunnels has the open tunnels by route. A tunnel whose route is deleted is closed after
// gracePeriod, unless the route comes back. Other changes of the route table do not affect
// tunnels. A tunnel that another gateway forwards is closed there. The zero value is ready
// for use.
type Tunnels struct {
	mu   sync.Mutex // guards the rest, and all tunnels
	open map[*tunnel]struct{}
}

type tunnel struct {
	route string
	close func()
	timer *time.Timer // runs since the route was deleted; nil if it exists
}

// Add registers an open tunnel, which closeTunnel closes, and returns a function that
// unregisters it. exists reports whether the table in use has a route: that of the tunnel may
// have been deleted since the request was matched.
func (r *Tunnels) Add(route string, closeTunnel func(), exists func(route string) bool) (remove func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open == nil {
		r.open = map[*tunnel]struct{}{}
	}
	t := &tunnel{route: route, close: closeTunnel}
	r.open[t] = struct{}{}
	t.closeUnless(exists(route))
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		t.closeUnless(true)
		delete(r.open, t)
	}
}

// RoutesChanged is called when exists is true of other routes than before.
func (r *Tunnels) RoutesChanged(exists func(route string) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for t := range r.open {
		t.closeUnless(exists(t.route))
	}
}

// closeUnless stops or starts the timer that closes the tunnel. Tunnels.mu is held.
func (t *tunnel) closeUnless(hasRoute bool) {
	switch {
	case !hasRoute && t.timer == nil:
		t.timer = time.AfterFunc(gracePeriod, t.close)
	case hasRoute && t.timer != nil:
		t.timer.Stop()
		t.timer = nil
	}
}
