package admin

import (
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/internal/admincalls"
)

// request is what the handler of a call gets.
type request = admincalls.Request

// calls returns the table of admin calls.
func (s *Server) calls(metrics prometheus.Gatherer) []admincalls.Call {
	calls := slices.Concat(
		s.statusCalls(),
		s.routeCalls(),
		s.trialCalls(),
		s.nodeCalls(),
		s.tenantCalls(),
		s.banCalls(),
		s.endpointSetCalls(),
		s.secretCalls(),
		s.keyCalls(),
		s.certificateCalls(),
		s.probeCalls(metrics),
		s.pageCalls(),
	)
	switch node := s.node.(type) {
	case admincalls.Contributor:
		return node.AdminCalls(calls)
	case Features:
		return append(calls, featureCalls(node)...)
	}
	return calls
}

// on adapts the interfaces that New accepts to the table. It returns nil, so that the call is not served, if the node or
// its routes do not implement T.
func on[T any](nodeOrRoutes any, handle func(T, *request) (any, error)) admincalls.Handler {
	implementation, ok := nodeOrRoutes.(T)
	if !ok {
		return nil
	}
	return func(r *request) (any, error) { return handle(implementation, r) }
}

// onBody is like on, and also decodes the body.
func onBody[T, Ask any](nodeOrRoutes any, handle func(T, *request, Ask) (any, error)) admincalls.Handler {
	return on(nodeOrRoutes, func(implementation T, r *request) (any, error) {
		var ask Ask
		if err := r.Decode(&ask); err != nil {
			return nil, err
		}
		return handle(implementation, r, ask)
	})
}

// show is like on, for a method without arguments.
func show[T, Result any](nodeOrRoutes any, get func(T) Result) admincalls.Handler {
	return on(nodeOrRoutes, func(implementation T, _ *request) (any, error) { return get(implementation), nil })
}

// raw returns the handler of a call that writes its own response.
func raw(serve http.HandlerFunc) admincalls.Handler {
	return func(*request) (any, error) { return serve, nil }
}
