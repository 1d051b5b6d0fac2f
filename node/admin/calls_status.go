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
			Pattern: "GET /v1/status", ID: "getStatus", Roles: admincalls.Readers,
			Needs: datastate.Any,
			About: "Get the status of this node. It includes the members, the version of the route table, the " +
				"upstreams and the load.",
			Result: api.Status{},
			Handle: show(s.node, Node.Status),
		},
		{
			Pattern: "GET /v1/mesh", ID: "getMesh", Roles: admincalls.Readers,
			Needs:  datastate.Any,
			About:  "List the members of the mesh, as this node knows them.",
			Result: api.Mesh{},
			Handle: show(s.node, Node.Mesh),
		},
		{
			Pattern: "GET /v1/upstreams", ID: "listUpstreams", Roles: admincalls.Readers,
			Needs:  datastate.Any,
			About:  "List the upstreams with the health of their endpoints.",
			Result: []api.Upstream{},
			Handle: show(s.node, func(n Node) []api.Upstream { return n.Status().Upstreams }),
		},
		{
			Pattern: "GET /v1/endpoints", ID: "getEndpointUse", Roles: admincalls.Readers,
			Needs: datastate.Any,
			About: "Ask every node whether it still uses an endpoint. Use this call to find out whether a drained " +
				"endpoint can be stopped.",
			Params: []admincalls.Param{admincalls.Required("url", "The endpoint's URL, as in the route file.")},
			Result: api.EndpointUse{},
			Handle: s.endpoints,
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
			},
			Result: []api.LimitUse{},
			Handle: on(s.node, func(n Node, r *request) (any, error) {
				return n.Limits(r.Context(), r.Query.Text("key"), r.Query.Bool("mesh")), nil
			}),
		},
		{
			Pattern: "POST /v1/limits/reset", ID: "resetLimit", Roles: admincalls.Write,
			Needs: datastate.Damaged,
			About: "Give one client its whole quota of a rate or a cost again, on all nodes.",
			Body:  api.LimitResetRequest{}, Result: api.LimitReset{},
			Statuses: admincalls.Statuses{
				404: "There is no such limit, tenant or active key.",
				409: "A member runs a version that cannot reset quotas.",
				422: "The limit has no rate, or the client does not fit the limit's key.",
				507: admincalls.DiskFull,
			},
			Handle: onBody(s.node, func(n LimitResetter, r *request, ask api.LimitResetRequest) (any, error) {
				return n.ResetLimit(r.Context(), ask, r.Caller.Name)
			}),
		},
		{
			Pattern: "GET /v1/traffic", ID: "getTraffic", Roles: admincalls.Readers,
			Needs:  datastate.Any,
			About:  "Get the request rates and latencies of the last 10 seconds, by route, node and region.",
			Params: []admincalls.Param{admincalls.Mesh()},
			Result: api.Traffic{},
			Handle: on(s.node, func(n Node, r *request) (any, error) {
				return n.Traffic(r.Context(), r.Query.Bool("mesh")), nil
			}),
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
			Pattern: "GET /v1/traffic/endpoints", ID: "getEndpointTraffic", Roles: admincalls.Readers,
			Needs: datastate.Any,
			About: "Get the requests, errors and latency of each endpoint.",
			Params: []admincalls.Param{
				admincalls.Mesh(),
				admincalls.List(
					"upstream",
					"Selects the endpoints of this upstream. Repeat the parameter for several upstreams.",
				),
			},
			Result: api.EndpointTraffic{},
			Handle: on(s.node, func(n EndpointTrafficReports, r *request) (any, error) {
				return n.EndpointTraffic(r.Context(), r.Query.Bool("mesh"), r.Query.List("upstream"))
			}),
		},
		{
			Pattern: "GET /v1/requests", ID: "listRequests", Roles: admincalls.Readers,
			Needs: datastate.Any,
			About: "List the newest requests that meet all given conditions, as `meshgw requests` does.",
			Params: []admincalls.Param{
				admincalls.Mesh(),
				admincalls.Text("route", "Selects the requests of this route."),
				admincalls.Text("upstream", "Selects the requests for this upstream."),
				admincalls.Text("region", "Selects the requests that clients sent to the nodes of this region."),
				admincalls.Text("tenant", "Selects the requests of this tenant."),
				admincalls.Text(
					"client",
					"Selects the requests from this IP address, or from this network in CIDR notation.",
				),
				admincalls.Text(
					"status",
					"Selects a status such as `429`, or a class such as `5xx`. `failed` selects server errors, "+
						"including those of gRPC, incomplete responses, and requests whose client gave up waiting.",
				),
				admincalls.Text(
					"error",
					"Selects the requests with this error code of the gateway, such as `no_route`.",
				),
				admincalls.Duration(
					"slower_than",
					"Selects the requests that took longer than this duration, such as `500ms`.",
				),
				admincalls.Duration("since", "Selects the requests that ended within this duration, such as `10m`."),
				admincalls.Integer("limit", "The maximum number of requests, from 1 to 500. The default is 50."),
			},
			Query:  admincalls.Strict,
			Result: api.RequestList{},
			Handle: on(s.node, listRequests),
		},
		{
			Pattern: "GET /v1/requests/{id}", ID: "getRequest", Roles: admincalls.Readers,
			Needs: datastate.Any,
			About: "Get the records of a recent request.",
			Params: []admincalls.Param{
				admincalls.Path("id", "The request ID, as in the header `x-request-id`."),
				admincalls.Mesh(),
			},
			Result:   api.RequestTrace{},
			Statuses: admincalls.Statuses{404: "No node that was asked has a record of the request."},
			Handle: on(s.node, func(n Node, r *request) (any, error) {
				return n.Request(r.Context(), r.PathValue("id"), r.Query.Bool("mesh"))
			}),
		},
		{
			Pattern: "GET /v1/doctor", ID: "getDiagnosis", Roles: admincalls.Readers,
			Needs:  datastate.Any,
			About:  "Diagnose the whole mesh, as `meshgw doctor` does.",
			Result: api.Diagnosis{},
			Handle: on(s.node, func(n Node, r *request) (any, error) {
				return n.Doctor(r.Context()), nil
			}),
		},
		{
			Pattern: "GET /v1/events", ID: "listEvents", Roles: admincalls.Readers,
			Needs:  datastate.Any,
			About:  "List recent log lines, newest first. The access log is not included.",
			Params: []admincalls.Param{admincalls.Mesh()},
			Result: api.Events{},
			Handle: on(s.node, func(n Node, r *request) (any, error) {
				return n.Events(r.Context(), r.Query.Bool("mesh")), nil
			}),
		},
		{
			Pattern: "GET /v1/live", ID: "streamEvents", Roles: admincalls.Readers,
			Needs: datastate.Any,
			About: "Follow the mesh as server-sent events. The events are `status`, `mesh`, `limits`, `traffic`, " +
				"`events` and `doctor`. Each event carries the response of `GET /v1/NAME` for the whole mesh, " +
				"and is sent when that response changes. The event `traffic` omits the routes of each node.",
			Params: []admincalls.Param{admincalls.Text("page", "")},
			Result: "", Media: "text/event-stream",
			Statuses: admincalls.Statuses{503: "Too many streams are open."},
			Handle:   s.live,
		},
		{
			Pattern: "GET /v1/caller", ID: "getCaller", Roles: admincalls.Readers,
			Needs:  datastate.Any,
			About:  "Get the name and role of the caller.",
			Result: api.Caller{},
			Handle: func(r *request) (any, error) { return r.Caller, nil },
		},
	})
}

func (s *Server) endpoints(r *request) (any, error) {
	url := r.Query.Text("url")
	if url == "" {
		return nil, api.NewProblem(http.StatusBadRequest, "the endpoint is missing: add ?url=URL")
	}
	return s.node.EndpointUse(r.Context(), url), nil
}
