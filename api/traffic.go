package api

import (
	"context"
	"time"
)

// Traffic has the rates of recent client requests.
type Traffic struct {
	Seconds    float64        `json:"seconds"` // The longest period that the rates cover.
	Total      TrafficRates   `json:"total"`
	Routes     []RouteTraffic `json:"routes"` // The traffic of each route on all nodes together, busiest first.
	Nodes      []NodeTraffic  `json:"nodes"`  // The traffic of each node, ordered by name.
	Unanswered []Unanswered   `json:"unanswered"`

	Regions []RegionTraffic `json:"regions"` // The traffic of each region, ordered by name.

	OtherRoutes int `json:"other_routes,omitzero"` // The number of routes that the list leaves out. If routes are left out, a listed route's rates are complete only if it is among the busiest routes of every node.
}

// TrafficRates has rates and percentiles. Percentiles of several nodes are computed from
// all requests, not averaged.
type TrafficRates struct {
	RPS    float64 `json:"rps"`    // The requests per second.
	Errors float64 `json:"errors"` // The responses per second that are incomplete or have a status of 500 or above.
	P50    float64 `json:"p50_ms"`
	P90    float64 `json:"p90_ms"`
	P99    float64 `json:"p99_ms"`

	Status   StatusCounts `json:"status"`    // The responses per second, by status.
	BytesIn  float64      `json:"bytes_in"`  // The bytes of request bodies per second.
	BytesOut float64      `json:"bytes_out"` // The bytes of response bodies per second.
}

// StatusCounts counts requests by the first digit of their status. Nodes that are too old to count them report zeros.
type StatusCounts struct {
	None          float64 `json:"none"` // The requests that got no response.
	Informational float64 `json:"1xx"`
	Success       float64 `json:"2xx"`
	Redirect      float64 `json:"3xx"`
	ClientError   float64 `json:"4xx"`
	ServerError   float64 `json:"5xx"`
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
	Route string `json:"route"`
	TrafficRates
}

// NodeTraffic is the traffic that one node gets from clients.
type NodeTraffic struct {
	Node   string `json:"node"`
	Region string `json:"region"`
	TrafficRates
	Routes []RouteTraffic `json:"routes"` // The traffic of each route, busiest first.
}

// RegionTraffic is the traffic that the nodes of one region get from clients.
type RegionTraffic struct {
	Region string `json:"region"`
	TrafficRates
	To []RegionFlow `json:"to"` // The requests that are served in other regions, ordered by region.
}

// RegionFlow is the rate of requests that one region sends to another.
type RegionFlow struct {
	Region string  `json:"region"`
	RPS    float64 `json:"rps"`
}

// Traffic returns the traffic of the node or, if mesh is set, of all nodes.
func (c *Client) Traffic(ctx context.Context, mesh bool) (Traffic, error) {
	return get[Traffic](ctx, c, "/v1/traffic", ofMesh(mesh))
}

// TrafficHistory has the client requests of the last hour. Each node keeps its history in memory, so the history
// begins when the node starts.
type TrafficHistory struct {
	Start       time.Time      `json:"start"` // When the first step began.
	StepSeconds float64        `json:"step_seconds"`
	Points      []TrafficPoint `json:"points"` // One point for each step, oldest first. The last step is not complete yet.
	Unanswered  []Unanswered   `json:"unanswered"`
}

// TrafficPoint has the requests of one step.
type TrafficPoint struct {
	Seconds  float64      `json:"seconds"` // The period that the counts cover, or 0 if nothing was counted.
	Requests uint64       `json:"requests"`
	Errors   uint64       `json:"errors"` // The responses that were incomplete or had a status of 500 or above.
	Status   StatusCounts `json:"status"`
	BytesIn  uint64       `json:"bytes_in"`
	BytesOut uint64       `json:"bytes_out"`
	P99      float64      `json:"p99_ms"` // The highest p99 latency of any node within 10 seconds.
	CPU      float64      `json:"cpu"`    // The highest share of CPU that any node used, from 0 to 1. It is 0 in the history of a single route.
}

// Merge adds the requests of another node.
func (p *TrafficPoint) Merge(o TrafficPoint) {
	p.Seconds = max(p.Seconds, o.Seconds)
	p.Requests += o.Requests
	p.Errors += o.Errors
	p.Status.Add(o.Status)
	p.BytesIn += o.BytesIn
	p.BytesOut += o.BytesOut
	p.P99, p.CPU = max(p.P99, o.P99), max(p.CPU, o.CPU)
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
