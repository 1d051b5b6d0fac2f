package admin

import (
	"github.com/meshgw/meshgw/api"
)

// Handlers don't hide secrets themselves. They read the route table through the view for the caller's role,
// and the options of each change say whether the caller is restricted (api.ApplyOptions.Restricted). All other
// data, such as the status, limits and events, contains no secrets for any role.

// SecretiveRoutes is implemented by Routes that can hide secrets from callers without the role write.
type SecretiveRoutes interface {
	// DocumentForReaders is Document without secrets. Apply restores them in what it returns.
	DocumentForReaders(version string, asJSON bool) (doc []byte, of api.RoutesVersion, err error)
	// HistoryForReaders is History without secrets.
	HistoryForReaders() []api.Changeset
}

// routesView is the route table as one caller may see it.
type routesView interface {
	Document(version string, asJSON bool) (doc []byte, of api.RoutesVersion, err error)
	History() []api.Changeset
	Validate(doc []byte) error
}

// isRestricted reports whether the caller may not see secrets. Only the role write may.
func isRestricted(r *request) bool { return r.Caller.Role != RoleWrite }

// viewFor returns the view of the route table for the caller of r.
func (s *Server) viewFor(r *request) routesView {
	if !isRestricted(r) {
		return s.routes
	}
	return s.viewWithoutSecrets(r)
}

// requestedView is like viewFor, but lets the role write do without secrets. The status page does so, because its
// screen is often shared.
func (s *Server) requestedView(r *request) routesView {
	if r.Query.Bool("hide_secrets") {
		return s.viewWithoutSecrets(r)
	}
	return s.viewFor(r)
}

func (s *Server) viewWithoutSecrets(r *request) routesView {
	secretive, ok := s.routes.(SecretiveRoutes)
	if !ok {
		return s.routes
	}
	return restrictedView{secretive, func(doc []byte) error {
		options := api.ApplyOptions{DryRun: true, Now: true, Restricted: true, Source: r.Source()}
		_, err := s.routes.Apply(r.Context(), doc, options)
		return err
	}}
}

// restrictedView is the view without secrets. It validates a file as a dry run of the caller's own change.
type restrictedView struct {
	routes SecretiveRoutes
	dryRun func(doc []byte) error
}

func (v restrictedView) Document(version string, asJSON bool) (doc []byte, of api.RoutesVersion, err error) {
	return v.routes.DocumentForReaders(version, asJSON)
}

func (v restrictedView) History() []api.Changeset  { return v.routes.HistoryForReaders() }
func (v restrictedView) Validate(doc []byte) error { return v.dryRun(doc) }
