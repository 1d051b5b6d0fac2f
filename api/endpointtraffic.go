package api

import "context"

// EndpointTraffic reports the requests that nodes have sent to endpoints. Each retry counts as a request, and so does each
// connection of a TCP route. Health checks are not counted.
type EndpointTraffic struct {
	Seconds    float64         `json:"seconds"`    // The longest period that the rates cover.
	Nodes      int             `json:"nodes"`      // The number of nodes whose requests are included.
	Endpoints  []EndpointRates `json:"endpoints"`  // The endpoints that have had requests, ordered by upstream and URL.
	Unanswered []Unanswered    `json:"unanswered"` // The nodes that did not respond.

	Incomplete bool `json:"incomplete,omitzero"` // Whether a node has reported only its busiest endpoints. The figures can then be too low, so ask for fewer upstreams.
}

// EndpointRates is the traffic of one endpoint.
type EndpointRates struct {
	Upstream      string  `json:"upstream"`       // The name of the upstream.
	URL           string  `json:"url"`            // The endpoint's URL.
	Region        string  `json:"region"`         // The endpoint's region. It is empty if the endpoint is in every region.
	RPS           float64 `json:"rps"`            // The requests per second.
	Errors        float64 `json:"errors"`         // The requests per second that got no complete response, or a status of 500 or above.
	Latency       float64 `json:"latency_ms"`     // The mean time until the response header of a successful request, in milliseconds. It is 0 if no request has succeeded in the period.
	TotalRequests uint64  `json:"total_requests"` // The number of requests since the endpoint was added. A node that restarts counts from 0 again.
	TotalErrors   uint64  `json:"total_errors"`   // The number of errors in the same time.

	Hanging int `json:"hanging,omitzero"` // The number of requests that wait at the endpoint, if it has answered none for five seconds while requests for its upstream hang.
}

// EndpointTraffic returns what the node or, if mesh is set, all nodes have sent to the endpoints of the given upstreams.
// Without upstreams, it returns the endpoints of all upstreams.
func (c *Client) EndpointTraffic(ctx context.Context, mesh bool, upstreams ...string) (EndpointTraffic, error) {
	query := ofMesh(mesh)
	query["upstream"] = upstreams
	return get[EndpointTraffic](ctx, c, "/v1/traffic/endpoints", query)
}
