package sched

import (
	"runtime"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/internal/sched/yield"
)

// This file gives requests priority over a large route change on a node with one processor.
//
// Go's scheduler runs all runnable goroutines before it polls the network. Without it, requests would wait for a
// whole chain of goroutines, such as those that merge, publish, report and save a route change. With several
// processors this is no problem, because another processor polls in the meantime.

// minStep is how long work goes on before it yields again: far longer than the three system calls of a yield take.
const minStep = 100 * time.Microsecond

// maxStep is the time after which Go's scheduler would interrupt the work anyway. A longer wait is often a pause of the
// whole process, after which requests should not wait further.
const maxStep = 10 * time.Millisecond

type yielder struct {
	polls   *pollWaiter
	started time.Time

	// These times are measured from started.
	last atomic.Int64 // when a goroutine has last yielded
	next atomic.Int64 // when a goroutine has to yield again
}

// EnableYielding turns yield.ToRequests on until disable is called, if the process has one processor. Only a program
// calls it, because meshes in virtual time must not wait for a real socket.
func EnableYielding() (disable func()) {
	if runtime.GOMAXPROCS(0) > 1 {
		return func() {}
	}
	polls, err := newPollWaiter()
	if err != nil {
		return func() {} // the node works without
	}
	stop := yield.Use((&yielder{polls: polls, started: time.Now()}).yield)
	return func() {
		stop()
		polls.Close()
	}
}

// yield lets the goroutines run whose sockets are ready. The caller keeps a third of a busy processor: it goes on for
// half as long as it had to wait, up to maxStep.
func (y *yielder) yield() {
	if y.now() < y.next.Load() {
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
