package sched

import (
	"iter"
	"runtime"
	"sync/atomic"
	"time"
)

// This file gives requests priority over background work on a node with one processor.
//
// Go's scheduler runs all runnable goroutines before it polls the network. Without it, requests would wait for a
// whole chain of goroutines, such as those that merge, publish, report and save a route change. With several
// processors this is no problem, because another processor polls in the meantime.

// minStep is how long work goes on before it yields again: far longer than the three system calls of a yield take.
const minStep = 100 * time.Microsecond

// maxStep is the time after which Go's scheduler would interrupt the work anyway. A longer wait is often a pause of the
// whole process, after which requests should not wait further.
const maxStep = 10 * time.Millisecond

var current atomic.Pointer[yielder]

type yielder struct {
	polls   *pollWaiter
	started time.Time

	// These times are measured from started.
	last atomic.Int64 // when a goroutine has last yielded
	next atomic.Int64 // when a goroutine has to yield again
}

// EnableYielding turns Yield on for the process, if it has one processor, until disable is called. It is for the program to call:
// meshes in virtual time must not wait for a real socket.
func EnableYielding() (disable func()) {
	if runtime.GOMAXPROCS(0) > 1 {
		return func() {}
	}
	polls, err := newPollWaiter()
	if err != nil {
		return func() {} // the node works without
	}
	current.Store(&yielder{polls: polls, started: time.Now()})
	return func() {
		current.Store(nil)
		polls.Close()
	}
}

// Yield lets the goroutines run whose sockets are ready. Work that no request waits for calls it between its steps, without
// a lock that requests take. Such work keeps a third of a busy processor: it goes on for half as long as it had to wait,
// up to maxStep.
func Yield() {
	y := current.Load()
	if y == nil || y.now() < y.next.Load() {
		return
	}
	y.last.Store(y.now())
	y.polls.Wait()
	runtime.Gosched()
	now := y.now()
	// The wait excludes the steps of other goroutines. Otherwise each step would take longer than the step before.
	waited := now - y.last.Load()
	y.next.Store(now + min(max(int64(minStep), waited/2), int64(maxStep)))
}

func (y *yielder) now() int64 { return int64(time.Since(y.started)) }

// InSteps returns the items of a list that may be long, and calls Yield between them.
func InSteps[T any](list []T) iter.Seq[T] {
	const step = 256 // items; they take longer than to read the clock
	return func(next func(T) bool) {
		for i, item := range list {
			if i%step == step-1 {
				Yield()
			}
			if !next(item) {
				return
			}
		}
	}
}
