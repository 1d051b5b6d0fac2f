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
	return withTeamParam(slices.Concat(
		s.statusCalls(),
		s.routeCalls(),
		s.trialCalls(),
		s.nodeCalls(),
		s.probeCalls(metrics),
		s.pageCalls(),
		s.node.AdminCalls(),
	))
}

// raw returns the handler of a call that writes its own response.
func raw(serve http.HandlerFunc) admincalls.Handler {
	return func(*request) (any, error) { return serve, nil }
}
