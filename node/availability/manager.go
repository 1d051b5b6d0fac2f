package availability

import (
	"context"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/node/local"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/node/routes"
	"github.com/meshgw/meshgw/node/startup"
)

// Config is what a Manager needs.
type Config struct {
	Self     *local.Node
	Routes   *routes.Routes
	Plane    *dataplane.Server
	Members  *members.List
	Startup  *startup.Startup
	Report   *Report
	Rotation *Rotation

	// PushRequests sends the changes of Rotation.Requests to the mesh soon.
	PushRequests func()
	// Call calls a service of another node.
	Call func(ctx context.Context, node, service string, request []byte) ([]byte, error)
}

// Manager decides whether this node takes requests, and reports that to the mesh.
type Manager struct {
	self     *local.Node
	routes   *routes.Routes
	plane    *dataplane.Server
	members  *members.List
	startup  *startup.Startup
	report   *Report
	rotation *Rotation

	pushRequests func()
	call         func(ctx context.Context, node, service string, request []byte) ([]byte, error)
}

// New returns the Manager of a starting node. If the node's drain was kept, it drains the data plane at once.
func New(c Config) *Manager {
	a := &Manager{
		self:         c.Self,
		routes:       c.Routes,
		plane:        c.Plane,
		members:      c.Members,
		startup:      c.Startup,
		report:       c.Report,
		rotation:     c.Rotation,
		pushRequests: c.PushRequests,
		call:         c.Call,
	}
	a.restoreDrain()
	return a
}

// Ready reports whether this node should get requests, and why not.
func (a *Manager) Ready() (ok bool, why string) {
	switch phase := a.report.Phase(); phase {
	case roster.Serving, roster.Shedding:
		return true, ""
	case roster.Starting:
		return false, string(phase) + ": " + a.startup.Reason()
	default:
		return false, string(phase)
	}
}

// BecomeReady puts this node into service when everything is in place.
func (a *Manager) BecomeReady(ctx context.Context) {
	message := "not ready: it has no routes to serve yet"
	if a.startup.IsTableSettled() {
		message = "not ready: it cannot serve all of the route table yet"
	}
	a.self.Log.Warn().Str("reason", a.startup.Reason()).Msg(message)
	select {
	case <-ctx.Done():
	case <-a.startup.Done():
		a.StartServing()
		a.self.Log.Info().Uint64("routes_version", a.routes.Table().Version()).Msg("ready")
	}
}

// StartServing makes a starting node ready. A node whose drain was kept stays out of rotation instead.
func (a *Manager) StartServing() {
	a.rotation.changeMu.Lock()
	defer a.rotation.changeMu.Unlock()
	next := roster.Serving
	if since, _ := a.rotation.Drained(); !since.IsZero() {
		next = roster.Draining
	}
	a.report.switchPhase(roster.Starting, next)
}
