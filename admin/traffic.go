package admin

import (
	"context"
	"net/http"
	"net/url"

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

func endpointTraffic(reports EndpointTrafficReports) handler {
	return showMesh(func(r *http.Request, mesh bool) (any, error) {
		return reports.EndpointTraffic(r.Context(), mesh, r.URL.Query()["upstream"])
	})
}

func (s *Server) trafficHistory(_ http.ResponseWriter, r *http.Request) (any, error) {
	reports, ok := s.node.(TrafficReports)
	if !ok {
		return nil, api.NewProblem(http.StatusNotImplemented, "this node keeps no history of its traffic")
	}
	o, err := trafficHistoryOptions(r.URL.Query())
	if err != nil {
		return nil, err
	}
	return reports.TrafficHistory(r.Context(), o)
}

func trafficHistoryOptions(q url.Values) (o api.TrafficHistoryOptions, err error) {
	if o.Mesh, err = wantsMesh(q); err != nil {
		return o, err
	}
	o.Node = q.Get("node")
	if o.Mesh && o.Node != "" {
		return o, api.NewProblem(http.StatusBadRequest, "?mesh=1 and ?node=%s exclude each other", o.Node)
	}
	if q.Has("route") {
		o.Route = new(q.Get("route"))
	}
	return o, nil
}
