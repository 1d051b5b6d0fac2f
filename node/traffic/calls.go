package traffic

import (
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// Calls returns the rows of this part in the table of admin calls.
func (r *EndpointReports) Calls() []admincalls.Call {
	return admincalls.Group("Status", []admincalls.Call{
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
			Handle: func(ask *admincalls.Request) (any, error) {
				return r.EndpointTraffic(ask.Context(), ask.Query.Bool("mesh"), ask.Query.List("upstream"))
			},
		},
	})
}

// Calls returns the rows of this part in the table of admin calls.
func (l RequestLister) Calls() []admincalls.Call {
	return admincalls.Group("Status", []admincalls.Call{
		{
			Pattern: "GET /v1/requests", ID: "listRequests", Roles: admincalls.Readers | admincalls.Teams,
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
				admincalls.Boolean("has_error", "Selects the requests with any error code of the gateway."),
				admincalls.Duration(
					"slower_than",
					"Selects the requests that took longer than this duration, such as `500ms`.",
				),
				admincalls.Duration("since", "Selects the requests that ended within this duration, such as `10m`."),
				admincalls.Integer("limit", "The maximum number of requests, from 1 to 500. The default is 50."),
			},
			Query:  admincalls.Strict,
			Result: api.RequestList{},
			Handle: l.serveList,
		},
		{
			Pattern: "GET /v1/requests/{id}", ID: "getRequest", Roles: admincalls.Readers | admincalls.Teams,
			Needs: datastate.Any,
			About: "Get the records of a recent request.",
			Params: []admincalls.Param{
				admincalls.Path("id", "The request ID, as in the header `x-request-id`."),
				admincalls.Mesh(),
			},
			Result:   api.RequestTrace{},
			Statuses: admincalls.Statuses{404: "No node that was asked has a record of the request."},
			Handle: func(r *admincalls.Request) (any, error) {
				return l.trace(r.Context(), r.PathValue("id"), r.Query.Bool("mesh"), r.Reaches)
			},
		},
	})
}

func (l RequestLister) serveList(r *admincalls.Request) (any, error) {
	q := r.Query
	filter := api.RequestFilter{
		Route:      q.Text("route"),
		Upstream:   q.Text("upstream"),
		Region:     q.Text("region"),
		Tenant:     q.Text("tenant"),
		Client:     q.Text("client"),
		Status:     q.Text("status"),
		Error:      q.Text("error"),
		HasError:   q.Bool("has_error"),
		SlowerThan: q.Duration("slower_than"),
		Since:      q.Duration("since"),
		Limit:      q.Int("limit"),
		Team:       r.Caller.Team,
	}
	list, err := l.List(r.Context(), filter, q.Bool("mesh"))
	// A member of an earlier release ignores the team.
	list.Requests = slices.DeleteFunc(list.Requests, func(l api.ListedRequest) bool { return !r.Reaches(l.Route) })
	return list, err
}
