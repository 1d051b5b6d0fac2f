package api

import (
	"context"
	"net/url"
	"time"
)

// EndpointScope names an endpoint, for all upstreams or for some.
type EndpointScope struct {
	URL       string   `json:"url"`                // The endpoint's URL, as in the route file.
	Upstreams []string `json:"upstreams,omitzero"` // The names of the upstreams. If the list is absent, the request applies to all upstreams. It must not be empty.
}

// EndpointDrainRequest is the body of POST /v1/endpoints/drain.
type EndpointDrainRequest struct {
	EndpointScope
	KeepSessions bool   `json:"keep_sessions,omitempty"` // Whether clients with a sticky session keep using the endpoint.
	Reason       string `json:"reason,omitempty"`        // The reason for the drain, of up to 256 bytes.
}

// EndpointDrain is an endpoint that an operator has taken out of use.
type EndpointDrain struct {
	URL          string    `json:"url"`                     // The endpoint's URL, without a final slash.
	Upstream     string    `json:"upstream,omitempty"`      // The name of the upstream. If it is absent, the drain applies to all upstreams.
	KeepSessions bool      `json:"keep_sessions,omitempty"` // Whether clients with a sticky session keep using the endpoint.
	Reason       string    `json:"reason,omitempty"`        // The reason for the drain.
	By           string    `json:"by"`                      // The caller that made the last change.
	Since        time.Time `json:"since"`                   // When the drain began.
}

// Text describes what is drained, as in "http://10.0.1.10:8080 for upstream shop".
func (d EndpointDrain) Text() string {
	if d.Upstream == "" {
		return d.URL + " for all upstreams"
	}
	return d.URL + " for upstream " + d.Upstream
}

// EndpointDrainChange is the result of beginning or ending drains of an endpoint.
type EndpointDrainChange struct {
	Drains        []EndpointDrain `json:"drains"`                // The drains that have begun or ended.
	RoutesVersion uint64          `json:"routes_version"`        // The version of the node's route table.
	Unconfirmed   []string        `json:"unconfirmed,omitempty"` // The nodes that have not confirmed in time that they have saved the change and apply it. Late Envoys follow, and their entries begin with `Envoy `.
	UsedBy        []string        `json:"used_by,omitempty"`     // The other upstreams that still use an endpoint that was drained only for some upstreams.
	Remaining     []EndpointDrain `json:"remaining,omitempty"`   // The drain for all upstreams, if it still applies after the drains for some upstreams have ended.
	Warnings      []Mistake       `json:"warnings,omitempty"`    // The upstreams that the drain leaves without an endpoint.
}

// EndpointDrains returns the drains of endpoints, ordered by URL and upstream. Endpoints with the weight 0 in the route
// table are not among them.
func (c *Client) EndpointDrains(ctx context.Context) ([]EndpointDrain, error) {
	return get[[]EndpointDrain](ctx, c, "/v1/endpoints/drains", nil)
}

// DrainEndpoint takes an endpoint out of use, and waits a few seconds at most for the other nodes. EndpointUse tells
// when the endpoint can be stopped. The error has the status 409 while a member of the mesh runs 0.10.0.
func (c *Client) DrainEndpoint(ctx context.Context, r EndpointDrainRequest, dryRun bool) (EndpointDrainChange, error) {
	var query url.Values
	if dryRun {
		query = url.Values{"dry_run": {"true"}}
	}
	return postWithQuery[EndpointDrainChange](ctx, c, "/v1/endpoints/drain", query, r)
}

// UndrainEndpoint ends the drains of an endpoint, and waits a few seconds at most for the other nodes. It does not
// change the endpoint's weight in the route table.
func (c *Client) UndrainEndpoint(ctx context.Context, scope EndpointScope) (EndpointDrainChange, error) {
	return post[EndpointDrainChange](ctx, c, "/v1/endpoints/undrain", scope)
}
