package node

import (
	"context"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/node/table"
	"github.com/meshgw/meshgw/roster"
)

// availabilityConfig is what a Manager needs.
type availabilityConfig struct {
	Self     *process
	Routes   *table.Routes
	Plane    *dataplane.Server
	Members  *members
	Startup  *startup
	Report   *selfReport
	Rotation *rotation

	PushRequests func()                                                                          // sends the changes of Rotation.Requests to the mesh soon
	Call         func(ctx context.Context, node, service string, request []byte) ([]byte, error) // calls a service of another node
}

// availability decides whether this node takes requests, and reports that to the mesh.
type availability struct {
	self     *process
	routes   *table.Routes
	plane    *dataplane.Server
	members  *members
	startup  *startup
	report   *selfReport
	rotation *rotation

	pushRequests func()
	call         func(ctx context.Context, node, service string, request []byte) ([]byte, error)
}

// newAvailability returns the Manager of a starting node. If the node's drain was kept, it drains the data plane at once.
func newAvailability(c availabilityConfig) *availability {
	a := &availability{
		self: c.Self, routes: c.Routes, plane: c.Plane, members: c.Members, startup: c.Startup, report: c.Report, rotation: c.Rotation,
		pushRequests: c.PushRequests, call: c.Call,
	}
	a.restoreDrain()
	return a
}

// ready implements Node.Ready.
func (a *availability) ready() (ok bool, why string) {
	switch phase := a.report.Phase(); phase {
	case roster.Serving, roster.Shedding:
		return true, ""
	case roster.Starting:
		return false, string(phase) + ": " + a.startup.startupState()
	default:
		return false, string(phase)
	}
}

// becomeReady puts this node into service when everything is in place.
func (a *availability) becomeReady(ctx context.Context) {
	message := "not ready: it has no routes to serve yet"
	if a.startup.tableSettled() {
		message = "not ready: it cannot serve all of the route table yet"
	}
	a.self.log.Warn().Str("reason", a.startup.startupState()).Msg(message)
	select {
	case <-ctx.Done():
	case <-a.startup.Done():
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
