package api

import (
	"context"
	"net/url"
)

// RouteSummary is a short description of a route. It contains no values that may be secret.
type RouteSummary struct {
	Name   string   `json:"name"`             // The name of the route.
	Hosts  []string `json:"hosts"`            // The hosts of the route. The list is empty if the route serves every host.
	Match  []string `json:"match"`            // The route's conditions, such as `GET /orders/*`, or `TCP at postgres` for a TCP route and its listener. The list is empty if every request matches.
	Action string   `json:"action"`           // The route's action, such as `upstream orders` or `redirect 301`.
	Auth   []string `json:"auth"`             // the methods of authentication, such as jwt
	Limits []string `json:"limits"`           // the names of the route's limits
	Source string   `json:"source,omitempty"` // the controller that owns the route
	Team   string   `json:"team,omitempty"`   // The team that owns the route.

	Conditions []string `json:"conditions"`      // The same as `match`, but with paths as a route file has them, such as `GET path_prefix: /orders`.
	Allow      []string `json:"allow,omitempty"` // The only networks whose clients the route accepts. It is absent if the route has no `allow`.
	Deny       []string `json:"deny,omitempty"`  // The networks whose clients the route rejects.
}

// ListRoutes returns the routes that the node serves, ordered by name.
func (c *Client) ListRoutes(ctx context.Context) ([]RouteSummary, error) {
	return get[[]RouteSummary](ctx, c, "/v1/routes/list", nil)
}

// DeleteRoute deletes a route, and leaves all other objects alone. Like Apply, it begins a trial if the route table
// asks for trials.
func (c *Client) DeleteRoute(ctx context.Context, name string, o ApplyOptions) (Applied, error) {
	return decode[Applied](c.sendChange(ctx, "/v1/routes/delete", nil, o, url.Values{"name": {name}}))
}
