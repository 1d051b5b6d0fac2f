package admin

import (
	"io"
	"net/http"
	"net/http/pprof"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/node/admin/openapi"
)

func (s *Server) probeCalls(metrics prometheus.Gatherer) []admincalls.Call {
	return admincalls.Group("Probes and descriptions", []admincalls.Call{
		{
			Pattern: "GET /healthz", ID: "checkLiveness", Roles: admincalls.AllRoles,
			Needs:  datastate.Any,
			About:  "Check that the process is running. This liveness probe needs no token.",
			Result: "", Media: "text/plain",
			Handle: raw(s.healthz),
		},
		{
			Pattern: "GET /readyz", ID: "checkReadiness", Roles: admincalls.AllRoles,
			Needs:  datastate.Any,
			About:  "Check that the node should get traffic. This readiness probe needs no token.",
			Result: "", Media: "text/plain",
			Statuses: admincalls.Statuses{
				503: "The node is draining, or cannot serve the routes of the mesh yet. `detail` has the reason.",
			},
			Handle: raw(s.readyz),
		},
		{
			Pattern: "GET /metrics",
			ID:      "getMetrics",
			Roles:   admincalls.Readers,
			Needs:   datastate.Any,
			About:   "Get the metrics in the Prometheus text format. A client can request OpenMetrics with the Accept header.",
			Result:  "",
			Media:   "text/plain",
			Handle:  raw(metricsHandler(metrics).ServeHTTP),
		},
		{
			Pattern: "GET /v1/routes/schema", ID: "getRouteSchema", Roles: admincalls.Readers,
			Needs:  datastate.Any,
			About:  "Get the JSON Schema of route files, for editors.",
			Result: map[string]any{}, Media: "application/schema+json",
			Handle: raw(schema),
		},
		{
			Pattern: "GET /v1/openapi.json", ID: "getOpenAPI", Roles: admincalls.Readers,
			Needs:  datastate.Any,
			About:  "Get the OpenAPI description of this API.",
			Result: map[string]any{},
			Handle: raw(describeAPI),
		},
	})
}

// pageCalls are for people, so the OpenAPI description leaves them out.
func (s *Server) pageCalls() []admincalls.Call {
	page := func(path string, serve http.HandlerFunc) admincalls.Call {
		return admincalls.Call{
			Pattern: "GET " + path, Roles: admincalls.Readers,
			Needs:  datastate.Any,
			Handle: raw(serve),
		}
	}
	return []admincalls.Call{
		page("/{$}", s.page),
		page("/ui/", s.page),
		page("/debug/pprof/", pprof.Index), // without cmdline, which would show secrets of the command line
		page("/debug/pprof/profile", pprof.Profile),
		page("/debug/pprof/symbol", pprof.Symbol),
		page("/debug/pprof/trace", pprof.Trace),
	}
}

func (s *Server) healthz(w http.ResponseWriter, _ *http.Request) {
	_, _ = w.Write([]byte("ok\n"))
}

func (s *Server) readyz(w http.ResponseWriter, _ *http.Request) {
	if ok, why := s.node.Ready(); !ok {
		writeError(w, api.NewProblem(http.StatusServiceUnavailable, "%s", why))
		return
	}
	_, _ = w.Write([]byte("ready\n"))
}

// describeAPI sends the OpenAPI description of the admin API.
func describeAPI(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_, _ = io.WriteString(w, openapi.Document()) // an error means that the client has disconnected
}
