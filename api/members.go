package api

import (
	"context"
	"net/url"
)

// FailedMembers returns the failed members, including those that only other nodes list because they failed before the
// client's node joined.
func (c *Client) FailedMembers(ctx context.Context) ([]Member, error) {
	return get[[]Member](ctx, c, "/v1/mesh/failed", nil)
}

// RemoveNode removes a member that has failed or left from the member list of all nodes, and
// returns the member as it was last known. The error is a *Problem with status 409 if the
// member is alive.
func (c *Client) RemoveNode(ctx context.Context, name string) (Member, error) {
	return post[Member](ctx, c, "/v1/nodes/"+url.PathEscape(name)+"/remove", struct{}{})
}
