package startup

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/sched/loop"
	"github.com/meshgw/meshgw/node/internal/local"
	"github.com/meshgw/meshgw/node/table"
)

// Startup waits until a starting node can serve everything: the route table, the other states that it needs,
// and the listeners of the route table.
type Startup struct {
	discovery *tableGoal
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

// Config is what a Startup needs.
type Config struct {
	Self    *local.Node
	Routes  *table.Routes
	Fetcher *Fetcher

	ExpectedTable func(names []string) string // names a node that may still bring a table, or returns ""
	AwaitPeers    func(context.Context)       // returns when the limiter and the data plane know the other nodes
	UseStates     func() string               // puts the states into use, and returns why a listener is not open, or ""
}

// New returns the start-up of a node. A node without a mesh must have applied its route file by then.
func New(c Config) *Startup {
	cfg := &c.Self.Config
	store := c.Routes.Store()
	s := &Startup{
		settled:    c.Routes.Settled(),
		fetch:      c.Fetcher.fetch,
		missing:    c.Fetcher.missing,
		apply:      c.UseStates,
		awaitPeers: c.AwaitPeers,
		log:        c.Self.Log,
		hasRoutes:  func() bool { return c.Routes.Table().Version() > 0 },
		isServed:   func() bool { return c.Routes.Table() == store.Table() },
		checkLost:  func() error { return c.Fetcher.table.CheckLost(cfg.DataDir) },
		done:       make(chan struct{}),
		delayed:    make(chan struct{}),
	}
	s.restarted = s.hasRoutes()
	s.discovery = &tableGoal{
		version:       func() uint64 { return store.Table().Version() },
		changed:       store.Changed,
		expectedTable: c.ExpectedTable,
		forgetStates:  c.Fetcher.forget,
		alone:         s.IsTableSettled(),
		hasSeeds:      len(cfg.Gossip.Join) > 0,
		hasRouteFile:  cfg.RoutesFile != "" || len(cfg.Upstream) > 0,
		known:         make(chan struct{}),
		late:          make(chan struct{}),
	}
	return s
}

// Run returns when everything is in place or ctx ends. An error ends the node.
func (s *Startup) Run(ctx context.Context) error {
	fetchUntil(ctx, s.fetch, s.discovery)
	select {
	case <-ctx.Done():
		return nil
	case <-s.settled:
	}
	fetchUntil(ctx, s.fetch, &statesGoal{s: s, timeout: fetchTimeout})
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
func (s *Startup) markDelayed() {
	if !isClosed(s.delayed) {
		close(s.delayed)
	}
}

// waitsFor describes what Run is waiting for, once the table is settled.
func (s *Startup) waitsFor() string {
	if why := s.reason.Load(); why != nil {
		return *why
	}
	return "opening the listeners of the route table"
}

// Reason describes what a starting node is waiting for.
func (s *Startup) Reason() string {
	switch {
	case s.IsTableSettled():
		return s.waitsFor()
	case isClosed(s.discovery.known):
		return "applying the route file"
	}
	return s.discovery.reason()
}

// IsTableSettled reports whether this node serves the table of the mesh, or knows that there is
// none.
func (s *Startup) IsTableSettled() bool { return isClosed(s.settled) }

// AwaitsRoutes reports whether this node has no routes because its mesh has not answered yet.
func (s *Startup) AwaitsRoutes() bool {
	return !s.hasRoutes() && !s.IsTableSettled()
}

// FillHooks lets the route table know whether it is the table of the mesh.
func (s *Startup) FillHooks(hooks *table.Hooks) {
	hooks.Known = s.discovery.known
	hooks.Synced = s.discovery.synced.Load
}

// Done returns a channel that is closed when everything is in place.
func (s *Startup) Done() <-chan struct{} { return s.done }

// IsDone reports whether everything is in place.
func (s *Startup) IsDone() bool { return isClosed(s.done) }

// Wait returns when everything is in place, when that will not happen soon, or when ctx ends.
func (s *Startup) Wait(ctx context.Context) {
	select {
	case <-s.done:
	case <-s.delayed:
	case <-s.discovery.late:
	case <-ctx.Done():
	}
}

// Overdue describes what the node has awaited for too long: its first routes, or anything else. Both are usually empty.
func (s *Startup) Overdue() (routes, other string) {
	if s.AwaitsRoutes() && isClosed(s.discovery.late) {
		routes = s.Reason()
	}
	if isClosed(s.delayed) && !s.IsDone() {
		other = s.waitsFor()
	}
	return routes, other
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
