package upstream

import (
	"io"
	"maps"
	"slices"
	"sync"

	"github.com/meshgw/meshgw/dataplane/internal/budget"
	"github.com/meshgw/meshgw/dataplane/pause"
)

// Registry has all open connections to endpoints, so that a shutdown can close them
// when draining takes too long. The zero value is ready to use.
type Registry struct {
	Pauses *pause.Detector // extends the timeouts of the connections; may be nil
	Memory *budget.Budget  // counts the unread data of HTTP/2; may be nil

	mu     sync.Mutex // guards the rest
	open   map[io.Closer]struct{}
	closed bool
}

func (r *Registry) add(c io.Closer) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open == nil {
		r.open = map[io.Closer]struct{}{}
	}
	if !r.closed {
		r.open[c] = struct{}{}
	}
	return !r.closed
}

func (r *Registry) remove(c io.Closer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.open, c)
}

// Abort closes all connections, and those added later.
func (r *Registry) Abort() {
	r.mu.Lock()
	r.closed = true
	open := slices.Collect(maps.Keys(r.open))
	r.mu.Unlock()
	for _, c := range open {
		_ = c.Close() // calls remove
	}
}

// pauses returns r.Pauses, also if r is nil.
func (r *Registry) pauses() *pause.Detector {
	if r == nil {
		return nil
	}
	return r.Pauses
}
