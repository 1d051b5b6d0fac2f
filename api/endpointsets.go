package api

import "context"

// EndpointSet is what a named set of endpoints has in one region: GET /v1/endpoint-sets. An upstream
// uses it by an endpoint such as set+http://NAME.
type EndpointSet struct {
	Name      string   `json:"name"`
	Region    string   `json:"region"`           // of the node that took the addresses
	Addresses []string `json:"addresses"`        // each HOST:PORT
	Source    string   `json:"source,omitempty"` // the program that wrote it: the name of its token, if that has the role source

	// Warning is set only in the response to a write that the owner of the set will undo.
	Warning string `json:"warning,omitempty"`
}

// EndpointSetRequest is the body of POST /v1/endpoint-sets and of POST /v1/endpoint-sets/remove, which
// needs the name only.
type EndpointSetRequest struct {
	Name      string   `json:"name"`
	Addresses []string `json:"addresses,omitempty"` // each HOST:PORT; none = the service has no endpoints now
	Region    string   `json:"region,omitempty"`    // the region to remove the set from; if empty, the node's region
}

// EndpointSets returns all endpoint sets, ordered by name and region.
func (c *Client) EndpointSets(ctx context.Context) ([]EndpointSet, error) {
	return get[[]EndpointSet](ctx, c, "/v1/endpoint-sets", nil)
}

// PutEndpointSet gives a set its addresses in the region of the node. They replace those that it had.
func (c *Client) PutEndpointSet(ctx context.Context, r EndpointSetRequest) (EndpointSet, error) {
	return post[EndpointSet](ctx, c, "/v1/endpoint-sets", r)
}

// RemoveEndpointSet removes a set from the region of the node, and returns what it had there.
func (c *Client) RemoveEndpointSet(ctx context.Context, name string) (EndpointSet, error) {
	return post[EndpointSet](ctx, c, "/v1/endpoint-sets/remove", EndpointSetRequest{Name: name})
}

// RemoveEndpointSetIn removes a set from a region, which may have no nodes any more. An empty region means that of the node.
func (c *Client) RemoveEndpointSetIn(ctx context.Context, name, region string) (EndpointSet, error) {
	return post[EndpointSet](ctx, c, "/v1/endpoint-sets/remove", EndpointSetRequest{Name: name, Region: region})
}
