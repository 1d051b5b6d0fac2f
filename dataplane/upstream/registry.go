package upstream

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/internal/sched/pause"
)

// Registry has all open connections to endpoints, so that a shutdown can close them
// when draining takes too long, and so that their buffers can be measured. The zero value is ready to use.
type Registry struct {
	Pauses *pause.Detector // extends the timeouts of the connections; may be nil
	Memory *budget.Budget  // counts the unread data of HTTP/2; may be nil

	boosted atomic.Int64 // how many of the open connections are boosted; changed only under mu

	mu     sync.Mutex // guards the rest
	open   map[io.Closer]registered
	closed bool
}

// registered is what a Registry knows about a connection.
type registered struct {
	socket   syscall.RawConn // nil if the connection has no socket of its own
	detached bool            // Abort leaves the connection open
	boosted  bool            // see Response.Boost
}

func (r *Registry) add(c io.Closer, over net.Conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open == nil {
		r.open = map[io.Closer]registered{}
	}
	if !r.closed {
		r.open[c] = registered{socket: socket.Raw(socket.Unwrap(over))}
	}
	return !r.closed
}

func (r *Registry) detach(c io.Closer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if entry, found := r.open[c]; found {
		entry.detached = true
		r.open[c] = entry
	}
}

func (r *Registry) remove(c io.Closer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open[c].boosted {
		r.boosted.Add(-1)
	}
	delete(r.open, c)
	if len(r.open) == 0 {
		r.open = nil // a map keeps the size of its peak
	}
}

// Sockets returns the socket of each open connection. It is nil for a connection that has no socket of its own.
func (r *Registry) Sockets() []syscall.RawConn {
	r.mu.Lock()
	defer r.mu.Unlock()
	sockets := make([]syscall.RawConn, 0, len(r.open))
	for _, entry := range r.open {
		sockets = append(sockets, entry.socket)
	}
	return sockets
}

// Abort closes all connections, and those added later.
func (r *Registry) Abort() {
	r.mu.Lock()
	r.closed = true
	var open []io.Closer
	for c, entry := range r.open {
		if !entry.detached {
			open = append(open, c)
		}
	}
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
