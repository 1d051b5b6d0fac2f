package admin

import (
	"context"
	"net/http"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
)

// Rotation is implemented by nodes that can drain other nodes.
type Rotation interface {
	// Rotate drains or undrains the named node and returns its new state. It takes a few
	// seconds at most. Errors are *api.Problem.
	Rotate(ctx context.Context, node string, drain bool, by string) (api.Node, error)
}

// rotate serves /v1/nodes/{name}/drain and undrain. These are separate paths, because an
// older node would ignore a parameter of /v1/drain and drain itself.
func (s *Server) rotate(drain bool) admincalls.Handler {
	return func(r *request) (any, error) {
		rotation, ok := s.node.(Rotation)
		if !ok {
			return nil, api.NewProblem(http.StatusNotImplemented, "this node cannot drain other nodes")
		}
		return rotation.Rotate(r.Context(), r.PathValue("name"), drain, r.Caller.Name)
	}
}

// DrainKeeper is implemented by nodes whose drains can outlast a restart.
type DrainKeeper interface {
	// KeepDrained is like Rotation.Rotate, but the named node stays drained until it is undrained.
	KeepDrained(ctx context.Context, node, by string) (api.Node, error)
}

// keepDrained serves /v1/nodes/{name}/keep-drained. It has its own path, because an older node would ignore a parameter.
func (s *Server) keepDrained(r *request) (any, error) {
	keeper, ok := s.node.(DrainKeeper)
	if !ok {
		return nil, api.NewProblem(http.StatusNotImplemented, "this node cannot keep a drain")
	}
	return keeper.KeepDrained(r.Context(), r.PathValue("name"), r.Caller.Name)
}
