package dataplane

import (
	"sync/atomic"
	"time"
)

const (
	workerIdle     = 100 * time.Millisecond // a worker that gets no connection for this long ends
	maxIdleWorkers = 64                     // for each listener
)

// workers are the goroutines that serve the new connections of a listener. A worker that has finished waits a moment
// for the next connection. A new goroutine would have to grow its stack first, which takes a tenth of the CPU time of
// a connection with one request.
type workers struct {
	next chan acceptedConn // unbuffered; idle workers receive from it
	idle atomic.Int32
}

// acceptedConn is a connection that waits to be served.
type acceptedConn struct {
	conn       *clientConn
	isBalanced bool
}

func newWorkers() *workers { return &workers{next: make(chan acceptedConn)} }

// serve passes c to an idle worker, or starts a new worker. It does not wait.
func (w *workers) serve(c acceptedConn) {
	select {
	case w.next <- c:
	default:
		go w.run(c)
	}
}

// stop ends each worker as soon as it is idle. serve must not be called afterwards.
func (w *workers) stop() { close(w.next) }

func (w *workers) run(c acceptedConn) {
	timeout := time.NewTimer(workerIdle)
	defer timeout.Stop()
	for ; c.conn != nil; c = w.await(timeout) {
		c.conn.start(c.isBalanced)
	}
}

// await returns the next connection, or the zero value if the worker should end.
func (w *workers) await(timeout *time.Timer) (c acceptedConn) {
	defer w.idle.Add(-1)
	if w.idle.Add(1) > maxIdleWorkers {
		return c
	}
	timeout.Reset(workerIdle)
	select {
	case c = <-w.next:
	case <-timeout.C:
	}
	return c
}
