package admin

import (
	"context"
	"net/http"

	"github.com/meshgw/meshgw/api"
)

// TrafficReports is implemented by nodes that report more of their traffic than Node.Traffic.
type TrafficReports interface {
	// BusiestTraffic is Traffic of the whole mesh. In a large mesh it leaves out the routes with
	// few requests, so that it can be called every few seconds.
	BusiestTraffic(ctx context.Context) api.Traffic
	// TrafficHistory returns the requests of the last hour. It may block, but returns when ctx ends. Errors are
	// *api.Problem.
	TrafficHistory(ctx context.Context, o api.TrafficHistoryOptions) (api.TrafficHistory, error)
}

// EndpointTrafficReports is implemented by nodes that count the requests of each endpoint.
type EndpointTrafficReports interface {
	// EndpointTraffic returns what this node or the whole mesh has sent to the endpoints of the given
	// upstreams. If upstreams is empty, it returns all upstreams. It may block, but returns when ctx ends.
	EndpointTraffic(ctx context.Context, mesh bool, upstreams []string) (api.EndpointTraffic, error)
}

func (s *Server) trafficHistory(r *request) (any, error) {
	reports, ok := s.node.(TrafficReports)
	if !ok {
		return nil, api.NewProblem(http.StatusNotImplemented, "this node keeps no history of its traffic")
	}
	o := api.TrafficHistoryOptions{Mesh: r.Query.Bool("mesh"), Node: r.Query.Text("node")}
	if o.Mesh && o.Node != "" {
		return nil, api.NewProblem(http.StatusBadRequest, "?mesh=1 and ?node=%s exclude each other", o.Node)
	}
	if r.Query.Has("route") {
		o.Route = new(r.Query.Text("route"))
	}
	return reports.TrafficHistory(r.Context(), o)
}
