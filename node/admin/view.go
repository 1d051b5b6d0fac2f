package admin

import (
	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
)

// Handlers don't hide secrets themselves. They read the route table through the view for the caller's role,
// and the options of each change say whether the caller is restricted (api.ApplyOptions.Restricted). All other
// data, such as the status, limits and events, contains no secrets for any role. The exception is GET /v1/limits, which
// shows the role write the descriptor values that the route table names, if it asks for them.

// routesView is the route table as one caller may see it.
type routesView interface {
	Document(version string, asJSON bool) (doc []byte, of api.RoutesVersion, err error)
}

// isRestricted reports whether the caller may not see secrets. Only the role write may, and a team may see its own.
func isRestricted(r *request) bool { return !(admincalls.Write | admincalls.Team).Has(r.Caller.Role) }

// callerOptions returns the options of a change that depend only on its caller.
func callerOptions(r *request) api.ApplyOptions {
	return api.ApplyOptions{
		By:         r.Caller.Name,
		Team:       r.Caller.Team,
		Restricted: r.Caller.Role == RoleSource,
		ReadOnly:   isRestricted(r) && r.Caller.Role != RoleSource,
	}
}

// showsSecrets reports whether r gets the route table with its secrets. The role write can choose to do without them.
// The status page does so, because its screen is often shared.
func showsSecrets(r *request) bool { return !isRestricted(r) && !r.Query.Bool("hide_secrets") }

// viewFor returns the view of the route table for the caller of r.
func (s *Server) viewFor(r *request) routesView {
	if !showsSecrets(r) {
		return restrictedView{s.routesOf(r)}
	}
	return s.routesOf(r)
}

// restrictedView is the view without secrets.
type restrictedView struct{ routes ownRoutes }

func (v restrictedView) Document(version string, asJSON bool) (doc []byte, of api.RoutesVersion, err error) {
	return v.routes.DocumentForReaders(version, asJSON)
}
