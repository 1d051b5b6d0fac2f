package node

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/sched/loop"
	"github.com/meshgw/meshgw/node/table"
)

// startup waits until a starting node can serve everything: the route table, the other states that it needs,
// and the listeners of the route table.
type startup struct {
	discovery *tableDiscovery
	hasRoutes func() bool     // whether a route table is in service
	settled   <-chan struct{} // closed once the node serves the table of the mesh, or knows that there is none
	fetch     fetchFunc
	missing   func() string // names the states besides the route table that the node still needs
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

// startupConfig is what a Startup needs.
type startupConfig struct {
	Self    *process
	Routes  *table.Routes
	Fetcher *catchUp

	ExpectedTable func(names []string) string // names a node that may still bring a table, or returns ""
	AwaitPeers    func(context.Context)       // returns when the limiter and the data plane know the other nodes
	UseStates     func() string               // puts the states into use, and returns why a listener is not open, or ""
}

// newStartup returns the start-up of a node. A node without a mesh must have applied its route file by then.
func newStartup(c startupConfig) *startup {
	cfg, store := &c.Self.cfg, c.Routes.Store()
	s := &startup{
		settled: c.Routes.Settled(), fetch: c.Fetcher.fetch, missing: c.Fetcher.missing, apply: c.UseStates, awaitPeers: c.AwaitPeers, log: c.Self.log,
		hasRoutes: func() bool { return c.Routes.Table().Version() > 0 },
		isServed:  func() bool { return c.Routes.Table() == store.Table() },
		checkLost: func() error { return c.Fetcher.table.CheckLost(cfg.DataDir) },
		done:      make(chan struct{}), delayed: make(chan struct{}),
	}
	s.restarted = s.hasRoutes()
	s.discovery = &tableDiscovery{
		version:       func() uint64 { return store.Table().Version() },
		changed:       store.Changed,
		expectedTable: c.ExpectedTable,
		alone:         s.tableSettled(),
		hasSeeds:      len(cfg.Gossip.Join) > 0,
		hasRouteFile:  cfg.RoutesFile != "" || len(cfg.Upstream) > 0,
		known:         make(chan struct{}), late: make(chan struct{}),
	}
	return s
}

// run returns when everything is in place or ctx ends. An error ends the node.
func (s *startup) run(ctx context.Context) error {
	fetchUntil(ctx, s.fetch, s.discovery)
	select {
	case <-ctx.Done():
		return nil
	case <-s.settled:
	}
	fetchUntil(ctx, s.fetch, &statesGoal{s: s, timeout: catchUpTimeout})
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
		s.markDelayed()
		if !loop.Pause(ctx, time.Second) {
			return nil
		}
	}
	close(s.done)
	return nil
}

// markDelayed ends Wait. Only the goroutine of Run calls it.
func (s *startup) markDelayed() {
	if !isClosed(s.delayed) {
		close(s.delayed)
	}
}

// waitsFor describes what run is waiting for, once the table is settled.
func (s *startup) waitsFor() string {
	if why := s.reason.Load(); why != nil {
		return *why
	}
	return "opening the listeners of the route table"
}

// startupState describes what a starting node is waiting for.
func (s *startup) startupState() string {
	switch {
	case s.tableSettled():
		return s.waitsFor()
	case isClosed(s.discovery.known):
		return "applying the route file"
	}
	return s.discovery.reason()
}

// tableSettled reports whether this node serves the table of the mesh, or knows that there is
// none.
func (s *startup) tableSettled() bool { return isClosed(s.settled) }

// awaitsRoutes reports whether this node has no routes because its mesh has not answered yet.
func (s *startup) awaitsRoutes() bool {
	return !s.hasRoutes() && !s.tableSettled()
}

// fillHooks lets the route table know whether it is the table of the mesh.
func (s *startup) fillHooks(hooks *table.Hooks) {
	hooks.Known = s.discovery.known
	hooks.Synced = s.discovery.synced.Load
}

// Done returns a channel that is closed when everything is in place.
func (s *startup) Done() <-chan struct{} { return s.done }

// IsDone reports whether everything is in place.
func (s *startup) IsDone() bool { return isClosed(s.done) }

// Wait returns when everything is in place, when that will not happen soon, or when ctx ends.
func (s *startup) Wait(ctx context.Context) {
	select {
	case <-s.done:
	case <-s.delayed:
	case <-s.discovery.late:
	case <-ctx.Done():
	}
}

// Overdue describes what the node has awaited for too long: its first routes, or anything else. Both are usually empty.
func (s *startup) Overdue() (routes, other string) {
	if s.awaitsRoutes() && isClosed(s.discovery.late) {
		routes = s.startupState()
	}
	if isClosed(s.delayed) && !s.IsDone() {
		other = s.waitsFor()
	}
	return routes, other
}
