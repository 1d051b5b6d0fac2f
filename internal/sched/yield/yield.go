// Package yield lets requests run between the steps of a large route change, on a node with one processor.
//
// It has no socket or clock, so that pure packages can import it. sched.EnableYielding supplies those.
package yield

import "sync/atomic"

var current atomic.Pointer[func()]

// ToRequests lets the goroutines run whose sockets are ready. It does nothing unless the program has called Use.
// Call it only in loops that otherwise delay requests measurably, and never under a lock that requests take.
func ToRequests() {
	if f := current.Load(); f != nil {
		(*f)()
	}
}

// Use has ToRequests call f until stop is called.
func Use(f func()) (stop func()) {
	current.Store(&f)
	return func() { current.Store(nil) }
}
