package admin

import (
	"net/http"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

func (s *Server) statusCalls() []admincalls.Call {
	return admincalls.Group("Status", []admincalls.Call{
		{
			Pattern: "GET /v1/status", ID: "getStatus", Roles: admincalls.Readers | admincalls.Teams,
			Needs: datastate.Any,
			About: "Get the status of this node. It includes the members, the version of the route table, the " +
				"upstreams and the load. A team gets only the members' versions and its own objects.",
			Result: api.Status{},
			Handle: func(r *request) (any, error) { return s.status(r), nil },
		},
		{
			Pattern: "GET /v1/mesh", ID: "getMesh", Roles: admincalls.Readers,
			Needs:  datastate.Any,
			About:  "List the members of the mesh, as this node knows them.",
			Result: api.Mesh{},
			Handle: admincalls.Show(s.node.Mesh),
		},
		{
			Pattern: "GET /v1/upstreams", ID: "listUpstreams", Roles: admincalls.Readers | admincalls.Teams,
			Needs:  datastate.Any,
			About:  "List the upstreams with the health of their endpoints.",
			Result: []api.Upstream{},
			Handle: func(r *request) (any, error) { return s.status(r).Upstreams, nil },
		},
		{
			Pattern: "GET /v1/limits", ID: "listLimits", Roles: admincalls.Readers,
			Needs: datastate.Any,
			About: "List the limits with the keys that use them most.",
			Params: []admincalls.Param{
				admincalls.Text(
					"key",
					"Filters the result. Give the name of a limit, the hash of a key, or a part of a key's subject, "+
						"such as `tenant=acme`.",
				),
				admincalls.Mesh(),
				admincalls.Boolean(
					"show_values",
					"Shows the descriptor values that the route table names, which may be secret. It needs the role "+
						"`write`.",
				),
			},
			Result: []api.LimitUse{},
			Audit:  &admincalls.Audit{When: func(r *request) bool { return r.Query.Bool("show_values") }},
			Handle: s.limits,
		},
		{
			Pattern: "GET /v1/traffic", ID: "getTraffic", Roles: admincalls.Readers,
			Needs:  datastate.Any,
			About:  "Get the request rates and latencies of the last 10 seconds, by route, node and region.",
			Params: []admincalls.Param{admincalls.Mesh()},
			Result: api.Traffic{},
			Handle: func(r *request) (any, error) {
				return s.node.Traffic(r.Context(), r.Query.Bool("mesh")), nil
			},
		},
		{
			Pattern: "GET /v1/traffic/history", ID: "getTrafficHistory", Roles: admincalls.Readers,
			Needs: datastate.Any,
			About: "Get the requests of the last hour in steps of 30 seconds.",
			Params: []admincalls.Param{
				admincalls.Mesh(),
				admincalls.Text("node", "Asks the node with this name. It cannot be combined with `mesh`."),
				admincalls.Text(
					"route",
					"Counts only this route. An empty value selects the requests that matched no route.",
				),
			},
			Result: api.TrafficHistory{},
			Handle: s.trafficHistory,
		},
		{
			Pattern: "GET /v1/doctor", ID: "getDiagnosis", Roles: admincalls.Readers,
			Needs:  datastate.Any,
			About:  "Diagnose the whole mesh, as `meshgw doctor` does.",
			Result: api.Diagnosis{},
			Handle: func(r *request) (any, error) {
				return s.node.Doctor(r.Context()), nil
			},
		},
		{
			Pattern: "GET /v1/events", ID: "listEvents", Roles: admincalls.Readers,
			Needs:  datastate.Any,
			About:  "List recent log lines, newest first. The access log is not included.",
			Params: []admincalls.Param{admincalls.Mesh()},
			Result: api.Events{},
			Handle: func(r *request) (any, error) {
				return s.node.Events(r.Context(), r.Query.Bool("mesh")), nil
			},
		},
		{
			Pattern: "GET /v1/live", ID: "streamEvents", Roles: admincalls.Readers,
			Needs: datastate.Any,
			About: "Follow the mesh as server-sent events. The events are `status`, `mesh`, `limits`, `traffic`, " +
				"`events` and `doctor`. Each event carries the response of `GET /v1/NAME` for the whole mesh, " +
				"and is sent when that response changes. The event `traffic` omits the routes of each node.",
			Params: []admincalls.Param{admincalls.Text("page", ""), admincalls.Text("after", "")},
			Result: "", Media: "text/event-stream",
			Statuses: admincalls.Statuses{503: "Too many streams are open."},
			Handle:   s.live,
		},
		{
			Pattern: "GET /v1/caller", ID: "getCaller", Roles: admincalls.Readers | admincalls.Teams,
			Needs:  datastate.Any,
			About:  "Get the name and role of the caller.",
			Result: api.Caller{},
			Handle: func(r *request) (any, error) { return r.Caller, nil },
		},
	})
}

func (s *Server) trafficHistory(r *request) (any, error) {
	o := api.TrafficHistoryOptions{Mesh: r.Query.Bool("mesh"), Node: r.Query.Text("node")}
	if o.Mesh && o.Node != "" {
		return nil, api.NewProblem(http.StatusBadRequest, "?mesh=1 and ?node=%s exclude each other", o.Node)
	}
	if r.Query.Has("route") {
		o.Route = new(r.Query.Text("route"))
	}
	return s.node.TrafficHistory(r.Context(), o)
}

// limits lists the use of the limits.
func (s *Server) limits(r *request) (any, error) {
	showsValues := r.Query.Bool("show_values")
	if showsValues && isRestricted(r) {
		return nil, api.NewProblem(http.StatusForbidden, "only the role write may see the values of descriptors")
	}
	used := s.node.Limits(r.Context(), r.Query.Text("key"), r.Query.Bool("mesh"))
	if showsValues {
		s.node.ShowDescriptors(used)
	}
	return used, nil
}
