package node

import (
	"context"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/node/table"
	"github.com/meshgw/meshgw/roster"
)

// availability decides whether this node takes requests, and reports that to the mesh.
type availability struct {
	self     *localNode
	routes   *table.Routes
	plane    *dataplane.Server
	report   *selfReport
	rotation *rotation

	// prepareStart sets these fields.
	discovery *tableDiscovery
	startup   *startup
}

func newAvailability(self *localNode, routes *table.Routes, plane *dataplane.Server, report *selfReport, rotation *rotation) *availability {
	return &availability{self: self, routes: routes, plane: plane, report: report, rotation: rotation}
}

// prepareStart creates the parts that decide when a starting node is ready. useStates becomes startup.apply.
func (a *availability) prepareStart(states *catchUp, members *members, awaitPeers func(context.Context), useStates func() string) {
	a.discovery = a.newTableDiscovery(states, members)
	a.startup = a.newStartup(states, awaitPeers, useStates)
}

// ready implements Node.Ready.
func (a *availability) ready() (ok bool, why string) {
	switch phase := *a.report.phase.Load(); phase {
	case roster.Serving, roster.Shedding:
		return true, ""
	case roster.Starting:
		return false, string(phase) + ": " + a.startupState()
	default:
		return false, string(phase)
	}
}

// startupState describes what a starting node is waiting for.
func (a *availability) startupState() string {
	switch {
	case a.tableSettled():
		return a.startup.waitsFor()
	case isClosed(a.discovery.known):
		return "applying the route file"
	}
	return a.discovery.reason()
}

// tableSettled reports whether this node serves the table of the mesh, or knows that there is
// none.
func (a *availability) tableSettled() bool { return isClosed(a.routes.Settled()) }

// awaitsRoutes reports whether this node has no routes because its mesh has not answered yet.
func (a *availability) awaitsRoutes() bool {
	return a.routes.Table().Version() == 0 && !a.tableSettled()
}

// becomeReady puts this node into service when everything is in place.
func (a *availability) becomeReady(ctx context.Context) {
	message := "not ready: it has no routes to serve yet"
	if a.tableSettled() {
		message = "not ready: it cannot serve all of the route table yet"
	}
	a.self.log.Warn().Str("reason", a.startupState()).Msg(message)
	select {
	case <-ctx.Done():
	case <-a.startup.done:
		a.startServing()
		a.self.log.Info().Uint64("routes_version", a.routes.Table().Version()).Msg("ready")
	}
}

// startServing makes a starting node ready. A node whose drain was kept stays out of rotation instead.
func (a *availability) startServing() {
	a.rotation.changeMu.Lock()
	defer a.rotation.changeMu.Unlock()
	next := roster.Serving
	if since, _ := a.rotation.drained(); !since.IsZero() {
		next = roster.Draining
	}
	a.report.switchPhase(roster.Starting, next)
}

// newTableDiscovery returns what asks the mesh for its states when this node starts.
func (a *availability) newTableDiscovery(states *catchUp, members *members) *tableDiscovery {
	store := a.routes.Store()
	return &tableDiscovery{
		fetch:         states.fetch,
		version:       func() uint64 { return store.Table().Version() },
		changed:       store.Changed,
		expectedTable: members.expectedTable,
		alone:         a.tableSettled(),
		hasSeeds:      len(a.self.cfg.Gossip.Join) > 0, hasRouteFile: a.self.cfg.RoutesFile != "" || len(a.self.cfg.Upstream) > 0,
		known: make(chan struct{}), late: make(chan struct{}),
	}
}

// newStartup returns what decides when this node is ready. awaitPeers and apply are those of startup.
func (a *availability) newStartup(states *catchUp, awaitPeers func(context.Context), apply func() string) *startup {
	return &startup{
		settled: a.routes.Settled(), states: states, restarted: a.routes.Table().Version() > 0, apply: apply, log: a.self.log,
		isServed:  func() bool { return a.routes.Table() == a.routes.Store().Table() },
		checkLost: func() error { return states.table.CheckLost(a.self.cfg.DataDir) },
		done:      make(chan struct{}), delayed: make(chan struct{}),

		awaitPeers: awaitPeers,
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
