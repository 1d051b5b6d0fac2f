package startup

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/gossip/retiredkeys"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/local"
	"github.com/meshgw/meshgw/node/routes"
)

// Startup waits until a starting node can serve everything: the route table, the other states that it needs,
// and the listeners of the route table.
type Startup struct {
	fetcher    *Fetcher
	completion *completeGoal
	discovery  *tableGoal
	hasRoutes  func() bool     // whether a route table is in service
	settled    <-chan struct{} // closed once the node serves the table of the mesh, or knows that there is none
	fetch      fetchFunc
	missing    func() string // names the states besides the route table that the node still needs
	isServed   func() bool   // whether the newest route table that has arrived is in service
	checkLost  func() error  // returns an error if the node must not start because a state is lost
	rejection  func() string // returns why the gossip key keeps the node from becoming ready, or ""
	apply      func() string // puts the states into use, and returns why a listener is not open, or ""
	log        zerolog.Logger

	awaitPeers func(context.Context) // returns when the limiter and the data plane know the other nodes

	catchUp *catchUp

	damage          *Damage
	retired         *retiredkeys.List
	wasOutdated     atomic.Bool // see followKeys
	outdatedChanged func()

	saveStates func() error
	useCounts  func(context.Context)

	done    chan struct{} // closed when everything is in place
	delayed chan struct{} // closed when that will not happen soon
	reason  atomic.Pointer[string]
}

// Config is what a Startup needs.
type Config struct {
	Self    *local.Node
	Routes  *routes.Routes
	Fetcher *Fetcher
	Damage  *Damage

	RetiredKeys     *retiredkeys.List
	OutdatedChanged func() // is called after the result of IsOutdated has changed

	ExpectedTable func(names []string) string // names a node that may still bring a table, or returns ""
	AwaitPeers    func(context.Context)       // returns when the limiter and the data plane know the other nodes
	UseFetched    func()                      // returns when requests obey the table and the states that have arrived
	UseStates     func() string               // puts the states into use, and returns why a listener is not open, or ""
	SaveStates    func() error                // writes the route table and the other states to disk
	UseCounts     func(context.Context)       // returns when the limiter applies the fetched usage of long quotas
}

// New returns the start-up of a node. A node without a mesh must have applied its route file by then.
func New(c Config) *Startup {
	cfg := &c.Self.Config
	store := c.Routes.Store()
	if !c.Fetcher.cfg.Record.IsIncomplete() {
		close(c.Fetcher.complete)
	}
	s := &Startup{
		settled:         c.Routes.Settled(),
		fetch:           c.Fetcher.fetch,
		missing:         c.Fetcher.missing,
		fetcher:         c.Fetcher,
		damage:          c.Damage,
		retired:         c.RetiredKeys,
		outdatedChanged: c.OutdatedChanged,
		saveStates:      c.SaveStates,
		useCounts:       c.UseCounts,
		apply:           c.UseStates,
		awaitPeers:      c.AwaitPeers,
		log:             c.Self.Log,
		hasRoutes:       func() bool { return c.Routes.Table().Version() > 0 },
		isServed:        func() bool { return c.Routes.Table() == store.Table() },
		checkLost:       func() error { return c.Fetcher.cfg.States.CheckLost(cfg.DataDir) },
		done:            make(chan struct{}),
		delayed:         make(chan struct{}),
	}
	s.rejection = s.whyRejected
	s.catchUp = newCatchUp(!c.Fetcher.cfg.Alone && s.hasRoutes(), c.UseFetched)
	s.discovery = &tableGoal{
		version:       func() uint64 { return store.Table().Version() },
		changed:       store.Changed,
		expectedTable: c.ExpectedTable,
		alone:         s.IsTableSettled(),
		hasSeeds:      len(cfg.Gossip.Join) > 0,
		hasRouteFile:  cfg.RoutesFile != "" || len(cfg.Upstream) > 0,
		known:         make(chan struct{}),
		late:          make(chan struct{}),
	}
	s.completion = &completeGoal{
		fetcher:  c.Fetcher,
		joinOnly: cfg.Gossip.JoinOnly,
		hasSeeds: s.discovery.hasSeeds,
		damaged:  c.Damage.firstPath(c.Damage.guardingFiles()),
		pending:  s.notePending,
		order:    &foundingOrder{given: make(chan struct{}, 1)},
	}
	// A node that is restarted with the routes of its file does not wait again.
	hadRoutes := s.hasRoutes()
	needsTenants := sync.OnceValue(func() bool { return cfg.RoutesFile != "" && fileHasPlans(cfg.RoutesFile) })
	s.completion.mayServeAlone = func(waited time.Duration) bool {
		hasWaited := hadRoutes || waited >= routes.StartTimeout
		return s.discovery.hasRouteFile && hasWaited && len(store.Table().Plans()) == 0 && !needsTenants()
	}
	return s
}

// Run puts everything in place, and keeps the node complete until ctx ends. An error ends the node.
func (s *Startup) Run(ctx context.Context) error {
	var completing sync.WaitGroup
	defer completing.Wait()
	ctx, cancel := context.WithCancel(ctx)
	completing.Go(func() { s.followKeys(ctx) })
	completing.Go(func() { s.recoverFiles(ctx) })
	if loop.IsClosed(s.fetcher.complete) {
		completing.Go(func() { s.stayComplete(ctx) })
	} else {
		completing.Go(func() { s.catchUp.endAfter(ctx, s.fetcher.asked) }) // becoming complete may take for ever
		fetchUntil(ctx, s.fetch, s.completion)
		s.discovery.isAnswered = true
		s.discovery.noteSynced(s.fetcher.lastRound().routes)
		completing.Go(func() {
			s.becomeComplete(ctx, s.completion.hasData)
			s.stayComplete(ctx)
		})
		if s.completion.hasData {
			select {
			case <-ctx.Done():
			case <-s.fetcher.complete:
			}
		}
	}
	err := s.becomeReady(ctx)
	if err == nil {
		completing.Wait()
	}
	cancel()
	return err
}

// notePending publishes what an incomplete node waits for.
func (s *Startup) notePending(why string, isStuck bool, waited time.Duration) {
	s.discovery.pendingReason.Store(&why)
	s.reason.Store(&why)
	isOverdue := waited >= statesTimeout || (isStuck && waited >= routes.StartTimeout)
	switch {
	case !isOverdue:
	case s.hasRoutes():
		s.markDelayed()
	default:
		s.discovery.markLate()
	}
}

// saveRetry is the pause after a new node could not save the states.
const saveRetry = 5 * time.Second

// stayComplete fetches the data of an established mesh that the node meets after it has founded its own.
func (s *Startup) stayComplete(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-s.fetcher.cfg.Record.FoundMesh():
		s.fetcher.forgetFetched()
		s.becomeComplete(ctx, false)
	}
}

// becomeComplete saves the mesh's data and records that the node has it. Without hasData, it keeps asking for the data
// first.
func (s *Startup) becomeComplete(ctx context.Context, hasData bool) {
	if !hasData {
		g := s.completion
		rest := &completeGoal{fetcher: g.fetcher, joinOnly: g.joinOnly, hasSeeds: g.hasSeeds, order: g.order}
		rest.pending = func(string, bool, time.Duration) {}
		fetchUntil(ctx, s.fetch, rest)
	}
	for !s.isServed() && loop.Pause(ctx, time.Millisecond) {
	}
	if ctx.Err() != nil {
		return
	}
	err := s.saveFetched()
	s.useCounts(ctx)
	record := s.fetcher.cfg.Record
	record.MarkComplete(err == nil)
	if !loop.IsClosed(s.fetcher.complete) {
		close(s.fetcher.complete)
	}
	for err != nil && loop.Pause(ctx, saveRetry) {
		err = s.saveFetched()
		record.MarkComplete(err == nil)
	}
}

// saveFetched writes all states to disk, once the node has the data of its mesh.
func (s *Startup) saveFetched() error {
	if err := s.saveStates(); err != nil {
		return err
	}
	return s.damage.Accept(s.damage.guardingFiles())
}

// Found lets an empty node found a mesh although its seeds do not answer, because a person has applied routes at it.
func (s *Startup) Found() { s.completion.order.give() }

// awaitAcceptance waits while this node's gossip key is retired, or the peers reject it. The node has then missed a key
// rotation, and would serve its outdated states for ever. It reports whether it has waited.
func (s *Startup) awaitAcceptance(ctx context.Context) (hasWaited bool) {
	for why := s.rejection(); why != ""; why = s.rejection() {
		hasWaited = true
		s.reason.Store(&why)
		s.markDelayed()
		if !loop.Pause(ctx, time.Second) {
			break
		}
		s.fetch(ctx, fetchTimeout)
	}
	return hasWaited
}

// becomeReady takes the steps that every node takes, and then closes s.done.
func (s *Startup) becomeReady(ctx context.Context) error {
	fetchUntil(ctx, s.fetch, s.discovery)
	select {
	case <-ctx.Done():
		return nil
	case <-s.settled:
	}
	for again := true; again; again = s.awaitAcceptance(ctx) {
		fetchUntil(ctx, s.fetch, &statesGoal{s: s, timeout: fetchTimeout})
		if ctx.Err() != nil {
			return nil
		}
		if err := s.checkLost(); err != nil {
			return err
		}
		s.catchUp.end()
	}
	s.reason.Store(nil)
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
	if !loop.IsClosed(s.delayed) {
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
	case s.IsOutdated():
		return s.whyOutdated()
	case s.IsTableSettled():
		return s.waitsFor()
	case loop.IsClosed(s.discovery.known):
		return "applying the route file"
	}
	return s.discovery.reason()
}

// IsTableSettled reports whether this node serves the table of the mesh, or knows that there is
// none.
func (s *Startup) IsTableSettled() bool { return loop.IsClosed(s.settled) }

// AwaitsRoutes reports whether this node has no routes because its mesh has not answered yet.
func (s *Startup) AwaitsRoutes() bool {
	return !s.hasRoutes() && !s.IsTableSettled()
}

// TableKnown returns a channel that is closed once the mesh's table is here, or it is certain that there is none.
func (s *Startup) TableKnown() <-chan struct{} { return s.discovery.known }

// IsTableSynced reports whether the route table was compared with the table of another node.
func (s *Startup) IsTableSynced() bool { return s.discovery.synced.Load() }

// Done returns a channel that is closed when everything is in place.
func (s *Startup) Done() <-chan struct{} { return s.done }

// IsDone reports whether everything is in place.
func (s *Startup) IsDone() bool { return loop.IsClosed(s.done) }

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
	if s.IsOutdated() {
		return "", s.whyOutdated()
	}
	if s.AwaitsRoutes() && loop.IsClosed(s.discovery.late) {
		routes = s.Reason()
	}
	if loop.IsClosed(s.delayed) && !s.IsDone() {
		other = s.waitsFor()
	}
	return routes, other
}
