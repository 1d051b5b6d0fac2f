package api

import (
	"context"
	"time"
)

// Traffic reports the rates of recent client requests.
type Traffic struct {
	Seconds    float64        `json:"seconds"`    // The longest period that the rates cover.
	Total      TrafficRates   `json:"total"`      // The traffic of all routes together.
	Routes     []RouteTraffic `json:"routes"`     // The traffic of each route on all nodes together, busiest first.
	Nodes      []NodeTraffic  `json:"nodes"`      // The traffic of each node, ordered by name.
	Unanswered []Unanswered   `json:"unanswered"` // The nodes that did not respond.

	Regions []RegionTraffic `json:"regions"` // The traffic of each region, ordered by name.

	OtherRoutes int `json:"other_routes,omitzero"` // The number of routes that are omitted from `routes`. If routes are omitted, the rates of a listed route can be too low, because each node reports only its busiest routes.
}

// TrafficRates are request rates and latency percentiles. Percentiles of several nodes are computed from
// all requests, not averaged.
type TrafficRates struct {
	RPS    float64 `json:"rps"`    // The requests per second.
	Errors float64 `json:"errors"` // The failed requests per second: server errors, incomplete responses, and clients that gave up waiting. Maintenance mode and `respond` do not count.
	P50    float64 `json:"p50_ms"` // The median duration of a request, in milliseconds.
	P90    float64 `json:"p90_ms"` // The 90th percentile of the duration, in milliseconds.
	P99    float64 `json:"p99_ms"` // The 99th percentile of the duration, in milliseconds.

	Status   StatusCounts `json:"status"`    // The responses per second, by status.
	BytesIn  float64      `json:"bytes_in"`  // The bytes of request bodies per second.
	BytesOut float64      `json:"bytes_out"` // The bytes of response bodies per second.
}

// StatusCounts counts requests by the first digit of their status.
type StatusCounts struct {
	None          float64 `json:"none"` // The requests that got no response, including those whose client gave up waiting.
	Informational float64 `json:"1xx"`  // The responses with a status from 100 to 199.
	Success       float64 `json:"2xx"`  // The responses with a status from 200 to 299.
	Redirect      float64 `json:"3xx"`  // The responses with a status from 300 to 399.
	ClientError   float64 `json:"4xx"`  // The responses with a status from 400 to 499.
	ServerError   float64 `json:"5xx"`  // The responses with a status from 500 to 599.
}

// Add adds the counts of o.
func (c *StatusCounts) Add(o StatusCounts) {
	c.None += o.None
	c.Informational += o.Informational
	c.Success += o.Success
	c.Redirect += o.Redirect
	c.ClientError += o.ClientError
	c.ServerError += o.ServerError
}

// RouteTraffic is the traffic of a route. The route's name is empty for the requests that match no route.
type RouteTraffic struct {
	Route string `json:"route"` // The name of the route.
	TrafficRates
}

// NodeTraffic is the traffic that one node gets from clients.
type NodeTraffic struct {
	Node   string `json:"node"`   // The name of the node.
	Region string `json:"region"` // The node's region.
	TrafficRates
	Routes []RouteTraffic `json:"routes"` // The traffic of each route, busiest first.
}

// RegionTraffic is the traffic that the nodes of one region get from clients.
type RegionTraffic struct {
	Region string `json:"region"` // The name of the region.
	TrafficRates
	To []RegionFlow `json:"to"` // The requests that are served in other regions, ordered by region.

	Routes []RouteErrors `json:"routes,omitempty"` // The requests and errors of each route, ordered by name.
}

// RouteErrors has the rates of requests and errors of a route. The route's name is empty for the requests that match no route.
type RouteErrors struct {
	Route  string  `json:"route"`  // The name of the route.
	RPS    float64 `json:"rps"`    // The requests per second.
	Errors float64 `json:"errors"` // The failed requests per second: server errors, incomplete responses, and clients that gave up waiting. Maintenance mode and `respond` do not count.

	Hanging int `json:"hanging,omitzero"` // The number of requests in progress that have waited for a response five seconds longer than is usual for the route.
}

// RegionFlow is the rate of requests that one region sends to another.
type RegionFlow struct {
	Region string  `json:"region"` // The region that receives the requests.
	RPS    float64 `json:"rps"`    // The requests per second.
}

// Traffic returns the traffic of the node or, if mesh is set, of all nodes.
func (c *Client) Traffic(ctx context.Context, mesh bool) (Traffic, error) {
	return get[Traffic](ctx, c, "/v1/traffic", ofMesh(mesh))
}

// TrafficHistory counts the client requests of the last hour. Each node keeps its history in memory, so the history
// begins when the node starts.
type TrafficHistory struct {
	Start       time.Time      `json:"start"`        // When the first step began.
	StepSeconds float64        `json:"step_seconds"` // The length of a step in seconds.
	Points      []TrafficPoint `json:"points"`       // One point for each step, oldest first. The last step is not complete yet.
	Unanswered  []Unanswered   `json:"unanswered"`   // The nodes that did not respond.
}

// TrafficPoint counts the requests in one step of the history.
type TrafficPoint struct {
	Seconds  float64      `json:"seconds"`   // The number of seconds that the counts cover. It is 0 if there is no data for this step.
	Requests uint64       `json:"requests"`  // The number of requests.
	Errors   uint64       `json:"errors"`    // The number of failed requests.
	Status   StatusCounts `json:"status"`    // The number of responses, by status.
	BytesIn  uint64       `json:"bytes_in"`  // The bytes of request bodies.
	BytesOut uint64       `json:"bytes_out"` // The bytes of response bodies.
	P99      float64      `json:"p99_ms"`    // The p99 latency in milliseconds. Each node measures it every 10 seconds, and this is the highest of those values.
	CPU      float64      `json:"cpu"`       // The highest share of CPU that any node used, from 0 to 1. It is 0 in the history of a single route.
}

// Merge adds the requests of another node.
func (p *TrafficPoint) Merge(o TrafficPoint) {
	p.Seconds = max(p.Seconds, o.Seconds)
	p.Requests += o.Requests
	p.Errors += o.Errors
	p.Status.Add(o.Status)
	p.BytesIn += o.BytesIn
	p.BytesOut += o.BytesOut
	p.P99 = max(p.P99, o.P99)
	p.CPU = max(p.CPU, o.CPU)
}

// TrafficHistoryOptions selects the requests of a TrafficHistory.
type TrafficHistoryOptions struct {
	Mesh  bool    // of all nodes together
	Node  string  // of this node; empty = the node that is asked
	Route *string // only of this route; nil = all requests, "" = those that match no route
}

// TrafficHistory returns the client requests of the last hour.
func (c *Client) TrafficHistory(ctx context.Context, o TrafficHistoryOptions) (TrafficHistory, error) {
	query := ofMesh(o.Mesh)
	if o.Node != "" {
		query.Set("node", o.Node)
	}
	if o.Route != nil {
		query.Set("route", *o.Route)
	}
	return get[TrafficHistory](ctx, c, "/v1/traffic/history", query)
}
