package api

import (
	"context"
	"net/url"
)

// RemoveNode removes a member that has failed or left from the member list of all nodes, and
// returns the member as it was last known. The error is a *Problem with status 409 if the
// member is alive.
func (c *Client) RemoveNode(ctx context.Context, name string) (Member, error) {
	return post[Member](ctx, c, "/v1/nodes/"+url.PathEscape(name)+"/remove", struct{}{})
}
