package node

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/sched/loop"
)

// startup waits until a starting node can serve everything: the route table, the other states that it needs,
// and the listeners of the route table.
type startup struct {
	settled <-chan struct{} // closed once the node serves the table of the mesh, or knows that there is none
	states  interface {
		fetchAgain(context.Context)
		missing() string
	}
	isServed  func() bool   // whether the newest route table that has arrived is in service
	checkLost func() error  // returns an error if the node must not start because a state is lost
	restarted bool          // the node had a route table on its disk
	apply     func() string // puts the states into use, and returns why a listener is not open, or ""
	log       zerolog.Logger

	awaitPeers func(context.Context) // returns when the limiter and the data plane know the other nodes

	done    chan struct{} // closed when everything is in place
	delayed chan struct{} // closed when that will not happen soon
	reason  atomic.Pointer[string]
}

const (
	// statesTimeout is how long a restarted node tries to fetch newer states before it serves those of its disk.
	// A new node has nothing to fall back on, and keeps trying.
	statesTimeout = 30 * time.Second
	startupRetry  = 250 * time.Millisecond

	// longestHold is how long after the start the requests of shared limits may wait for the node to know its peers.
	longestHold = 5 * time.Second
)

// run returns when everything is in place or ctx ends. An error ends the node.
func (s *startup) run(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-s.settled:
	}
	markDelayed := sync.OnceFunc(func() { close(s.delayed) })
	s.awaitStates(ctx, markDelayed)
	if ctx.Err() != nil {
		return nil
	}
	if err := s.checkLost(); err != nil {
		return err
	}
	for !s.isServed() && loop.Pause(ctx, time.Millisecond) {
	}
	s.awaitPeers(ctx)
	for why := s.apply(); why != ""; why = s.apply() {
		s.reason.Store(&why)
		markDelayed()
		if !loop.Pause(ctx, time.Second) {
			return nil
		}
	}
	close(s.done)
	return nil
}

func (s *startup) awaitStates(ctx context.Context, markDelayed func()) {
	began := time.Now()
	for timeout := catchUpTimeout; ctx.Err() == nil; timeout = min(2*timeout, statesTimeout) {
		missing := s.states.missing()
		if missing == "" {
			return
		}
		s.reason.Store(new("fetching from the mesh: " + missing))
		if time.Since(began) >= statesTimeout {
			if s.restarted {
				s.log.Warn().Str("reason", "could not fetch from the mesh: "+missing).Msg("serving what this node has on its disk")
				return
			}
			markDelayed()
		}
		limited, cancel := context.WithTimeout(ctx, timeout) // a peer that hangs must not delay the answers of other peers
		s.states.fetchAgain(limited)
		cancel()
		if s.states.missing() != "" {
			loop.Pause(ctx, startupRetry)
		}
	}
}

// waitsFor describes what run is waiting for, once the table is settled.
func (s *startup) waitsFor() string {
	if why := s.reason.Load(); why != nil {
		return *why
	}
	return "opening the listeners of the route table"
}

// whyClosed returns why a listener that this node should have is not open, or "" if all are open.
func (l *tableListeners) whyClosed() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(l.failed)) {
		if why := l.failed[name].reason; l.open[name] == nil && why != errListenerOfSettings.Error() {
			return fmt.Sprintf("listener %s is not open: %s", name, why)
		}
	}
	return ""
}
