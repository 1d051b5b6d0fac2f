package api

import (
	"context"
	"net/url"
	"strconv"
	"time"
)

// The bounds of a RequestList.
const (
	DefaultListedRequests = 50
	MaxListedRequests     = 500
)

// RequestFilter selects requests. A request must meet all conditions that are set.
type RequestFilter struct {
	Route      string
	Upstream   string
	Tenant     string
	Client     string        // an IP address, or a network in CIDR notation
	Status     string        // a status such as 429, a class such as 5xx, or "failed" for all that counts as an error
	Error      string        // an error code of the gateway, such as no_route
	SlowerThan time.Duration // the request took longer than this
	Since      time.Duration // the request ended at most this long ago
	Limit      int           // the number of requests to return at most; zero means DefaultListedRequests

	Region string // the region of the node that received the request from the client

	// HasError selects the requests with any error code of the gateway.
	HasError bool

	// Team is set by the admin server, and selects the requests of that team's routes. Clients use Client.WithTeam.
	Team string
}

// Query returns f as the query of GET /v1/requests.
func (f RequestFilter) Query() url.Values {
	query := url.Values{}
	texts := map[string]string{
		"route": f.Route, "upstream": f.Upstream, "tenant": f.Tenant, "client": f.Client, "status": f.Status,
		"error": f.Error, "region": f.Region,
	}
	for name, text := range texts {
		if text != "" {
			query.Set(name, text)
		}
	}
	for name, d := range map[string]time.Duration{"slower_than": f.SlowerThan, "since": f.Since} {
		if d != 0 {
			query.Set(name, d.String())
		}
	}
	if f.HasError {
		query.Set("has_error", "true")
	}
	if f.Limit != 0 {
		query.Set("limit", strconv.Itoa(f.Limit))
	}
	return query
}

// RequestList has the newest requests that match a filter.
type RequestList struct {
	Requests   []ListedRequest  `json:"requests"`   // The requests, starting with the request that ended last. Each is the record of the node that received it from the client.
	More       bool             `json:"more"`       // Whether older requests match too, but are left out because of the limit.
	Nodes      []RequestHorizon `json:"nodes"`      // How far back the records of each node go, ordered by name.
	Unanswered []Unanswered     `json:"unanswered"` // The nodes that did not respond.
}

// ListedRequest is a request in a list.
type ListedRequest struct {
	RequestID string `json:"request_id"` // The request ID, as in the header `x-request-id`.
	RequestRecord
}

// RequestHorizon says for how long a node has the records of all requests of a kind. It may have some older records too.
type RequestHorizon struct {
	Node            string  `json:"node"`             // The name of the node.
	AllSeconds      float64 `json:"all_seconds"`      // The seconds for which the node has all requests.
	RejectedSeconds float64 `json:"rejected_seconds"` // The seconds for which it has all slow requests, and all requests that the gateway has rejected.
	FailedSeconds   float64 `json:"failed_seconds"`   // The seconds for which it has all failed requests.
}

// Requests lists the newest matching requests of this node or, if mesh is set, of all nodes.
func (c *Client) Requests(ctx context.Context, f RequestFilter, mesh bool) (RequestList, error) {
	query := f.Query()
	if mesh {
		query.Set("mesh", "true")
	}
	return get[RequestList](ctx, c, "/v1/requests", query)
}

// RejectedClient is a tenant or a client address whose requests a limit has rejected in the last minute.
type RejectedClient struct {
	Tenant   string  `json:"tenant,omitempty"`    // The tenant.
	ClientIP string  `json:"client_ip,omitempty"` // The client's address, if the requests had no tenant.
	Requests int     `json:"requests"`            // The number of rejected requests on record. In a flood, the records cover less than a minute.
	RPS      float64 `json:"rps"`                 // The rejected requests per second, in the time that the records cover.
}

// Subject names the client as the keys of limits do, as in tenant=acme.
func (c RejectedClient) Subject() string {
	if c.Tenant != "" {
		return "tenant=" + c.Tenant
	}
	return "client_ip=" + c.ClientIP
}
