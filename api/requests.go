package api

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"time"
)

// RequestTrace is the path of one request through the nodes that handled it.
type RequestTrace struct {
	RequestID  string          `json:"request_id"` // The request ID, as in the header `x-request-id`.
	Seen       []RequestRecord `json:"seen"`       // The records. The node that received the request from the client comes first, followed by the nodes that it was forwarded to.
	Unanswered []Unanswered    `json:"unanswered"` // The nodes that did not respond.
}

// RequestRecord is the record of a request on one node.
type RequestRecord struct {
	Node          string           `json:"node"`                  // The name of the node.
	Region        string           `json:"region"`                // The node's region.
	Time          time.Time        `json:"time"`                  // The time of the request, by the node's clock.
	TraceID       string           `json:"trace_id"`              // The ID of the request's W3C trace.
	ClientIP      string           `json:"client_ip"`             // The client's address.
	Protocol      string           `json:"protocol"`              // The client's protocol, such as `HTTP/1.1`.
	Listener      string           `json:"listener"`              // The listener on which the request arrived.
	Method        string           `json:"method"`                // The request's method.
	Host          string           `json:"host"`                  // The request's host.
	Path          string           `json:"path"`                  // The path, without the query.
	Via           string           `json:"via,omitempty"`         // The node that forwarded the request to this node. It is absent if the request came from a client.
	ViaRegion     string           `json:"via_region,omitempty"`  // The region of the node in `via`.
	Route         string           `json:"route,omitempty"`       // The route that matched.
	RoutesVersion uint64           `json:"routes_version"`        // The version of the node's route table.
	OnTrial       bool             `json:"on_trial,omitempty"`    // Whether the request got the new route table of a trial, instead of the version in `routes_version`.
	Tenant        string           `json:"tenant,omitempty"`      // The client's tenant.
	KeyName       string           `json:"key_name,omitempty"`    // The name of the API key, if the tenant is a stored tenant.
	Priority      string           `json:"priority"`              // The request's priority for load shedding.
	Limit         string           `json:"limit,omitempty"`       // The limit that rejected the request.
	Upstream      string           `json:"upstream,omitempty"`    // The upstream that the request was sent to.
	Cache         string           `json:"cache,omitempty"`       // What the route's cache did: `hit`, `stale`, `revalidated`, `miss` or `bypass`.
	Attempts      []RequestAttempt `json:"attempts"`              // The attempts to send the request to an endpoint, in order.
	Status        int              `json:"status"`                // The status of the response, or 0 if no response was sent.
	Error         string           `json:"error,omitempty"`       // The gateway's error code, as in the access log.
	Detail        string           `json:"detail,omitempty"`      // The explanation of the error.
	GRPCStatus    string           `json:"grpc_status,omitempty"` // The status of a gRPC call, such as `UNAVAILABLE`.
	BytesIn       int64            `json:"bytes_in"`              // The bytes received from the client.
	BytesOut      int64            `json:"bytes_out"`             // The bytes sent to the client.
	DurationMS    float64          `json:"duration_ms"`           // The duration of the whole request in milliseconds.

	Failed bool `json:"failed,omitzero"` // Whether the request counts as failed: it got a server error or an incomplete response, or its client gave up waiting.

	KeyExpired bool `json:"key_expired,omitzero"` // Whether the request was rejected because the key in `key_name` has expired.

	LimitWaitMS float64 `json:"limit_wait_ms,omitzero"` // The milliseconds that the request waited for the home nodes of its limits. Time in a queue is not included.
}

// RequestAttempt is one attempt to send a request to an endpoint.
type RequestAttempt struct {
	Endpoint   string  `json:"endpoint"`         // The endpoint's URL. `mesh://NODE` is a node of another region.
	Region     string  `json:"region"`           // The endpoint's region.
	Outcome    string  `json:"outcome"`          // One of `ok`, `connect_failure`, `reset`, `timeout`, `unavailable`, `stalled`, `canceled` and `pending_full`.
	Status     int     `json:"status,omitempty"` // The status of the endpoint's response.
	AfterMS    float64 `json:"after_ms"`         // The milliseconds from the start of the request to this attempt.
	DurationMS float64 `json:"duration_ms"`      // The duration of the attempt in milliseconds.
}

// Request returns the records of a request on this node or, if mesh is set, on all nodes.
// The error is a *Problem with status 404 if all nodes responded and none has a record.
func (c *Client) Request(ctx context.Context, id string, mesh bool) (RequestTrace, error) {
	return get[RequestTrace](ctx, c, "/v1/requests/"+url.PathEscape(id), ofMesh(mesh))
}

// gatewayScheme is the scheme of endpoints that are gateways of another region.
const gatewayScheme = "mesh://"

// Sort orders the records by the path of the request: the node that received it from the
// client, then the gateways in the order of the attempts. Times cannot do this, because
// the clocks of the nodes differ.
func (t *RequestTrace) Sort() {
	slices.SortStableFunc(t.Seen, func(a, b RequestRecord) int { return a.Time.Compare(b.Time) })
	rank := map[string]int{} // position by node, or by sender and gateway
	for i, s := range t.Seen {
		if s.Via != "" {
			continue
		}
		rank[s.Node] = (i + 1) << 8
		for j, a := range s.Attempts {
			rank[s.Node+gatewayScheme+a.Endpoint] = (i+1)<<8 + j + 1
		}
	}
	place := func(s RequestRecord) int {
		if s.Via == "" {
			return rank[s.Node]
		}
		return cmp.Or(rank[s.Via+gatewayScheme+gatewayScheme+s.Node], 1<<30) // others last
	}
	slices.SortStableFunc(t.Seen, func(a, b RequestRecord) int { return place(a) - place(b) })
}
