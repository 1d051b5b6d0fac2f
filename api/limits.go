package api

import (
	"context"
	"net/url"
)

// LimitUse is a limit with the keys that use it.
type LimitUse struct {
	Limit
	Tracked    int          `json:"tracked"`              // The number of keys that are in use, such as the number of active clients. A node also counts the keys for which it is the home node. With `mesh`, this is the highest count of any node.
	Keys       []LimitKey   `json:"keys"`                 // The 20 busiest keys, or the keys that the query selects.
	Unanswered []Unanswered `json:"unanswered,omitempty"` // The nodes that did not respond.

	Rejected []RejectedClient `json:"rejected,omitempty"` // The 10 tenants or client addresses that the limit has rejected most often in the last minute.
}

// LimitKey is the use of one key of a limit. For the mesh, the values of all nodes are added up, and the mode is the
// worst mode of any node.
type LimitKey struct {
	Key      string      `json:"key"`             // The hash of the key, in hexadecimal.
	Of       string      `json:"of,omitempty"`    // Who is counted, such as `tenant=acme`. It is absent if that is unknown, or if the limit counts all requests together.
	Kind     string      `json:"kind"`            // Either `rate` or `concurrency`.
	Home     string      `json:"home"`            // The home node, which keeps the count and leases parts of the limit to other nodes. It is empty before the first lease.
	Mode     string      `json:"mode"`            // One of `normal`, `waiting`, `partitioned` and `isolated`.
	Why      string      `json:"why,omitempty"`   // The reason, if the mode is not `normal`.
	Lease    float64     `json:"lease"`           // The part of the limit that is leased, in requests per second or in concurrent requests.
	Leased   bool        `json:"leased"`          // Whether the node holds a lease for this key. Without a lease, it can allow only a small initial share of the burst.
	Rate     float64     `json:"rate"`            // The measured requests per second over the last ten seconds, including rejected requests.
	Demand   float64     `json:"demand"`          // The estimated demand in requests per second.
	Admitted int64       `json:"admitted"`        // The requests allowed since the key became active. For concurrency, the requests in progress.
	Waiting  int         `json:"waiting"`         // The number of requests that wait for a lease.
	Pool     *float64    `json:"pool,omitempty"`  // The tokens that the home node has not leased to any node. The number is negative if the nodes have allowed more requests than they had tokens for. Only the home node reports it.
	Users    []LimitUser `json:"users,omitempty"` // The nodes that use the key. They are listed only if you ask the key's home node, or the whole mesh.

	Used int64 `json:"used,omitzero"` // For a monthly quota or a limit with a cost, the part of the burst that is spent or reserved and has not refilled. With the scope `node`, it is the highest amount at any node.

	Burst int64 `json:"burst,omitzero"` // For a monthly quota, how much this key may use in all, if its tenant's own quota or an extra amount makes that differ from the limit's burst.

	Region string `json:"region,omitempty"` // For a limit with the scope `region`, the region that has this count. The key is listed once for each region.
}

// LimitUser is a node that uses a key, as the key's home node knows it.
type LimitUser struct {
	Node   string  `json:"node"`   // The name of the node.
	Rate   float64 `json:"rate"`   // The measured requests per second at this node. It is set only in a response for the whole mesh.
	Demand float64 `json:"demand"` // The demand in requests per second or in concurrent requests.
	Lease  float64 `json:"lease"`  // The part of the limit that is leased to the node, in the same unit as the demand.
	AgeMS  float64 `json:"age_ms"` // The milliseconds since the node's last report.
	Silent bool    `json:"silent"` // Whether the node's lease expired without a new report.
}

// Limits returns the limits with their use on this node or, if mesh is set, on all nodes.
// key selects a limit by its name, or keys by their hash, a part of their subject or a whole hidden value;
// empty selects all.
func (c *Client) Limits(ctx context.Context, key string, mesh bool) ([]LimitUse, error) {
	return c.limits(ctx, key, mesh, url.Values{})
}

// LimitsWithValues is like Limits, but shows the role write the descriptor values that the route table names. They may
// be secret.
func (c *Client) LimitsWithValues(ctx context.Context, key string, mesh bool) ([]LimitUse, error) {
	return c.limits(ctx, key, mesh, url.Values{"show_values": {"true"}})
}

func (c *Client) limits(ctx context.Context, key string, mesh bool, query url.Values) ([]LimitUse, error) {
	if mesh {
		query.Set("mesh", "true")
	}
	if key != "" {
		query.Set("key", key)
	}
	return get[[]LimitUse](ctx, c, "/v1/limits", query)
}

// LimitResetRequest names the client whose quota is reset. It has either `subject` or `key`. It needs neither if the
// limit counts all requests together.
type LimitResetRequest struct {
	Limit   string            `json:"limit"`             // The name of the limit. The limit of a tenant is called `tenant/NAME`.
	Subject map[string]string `json:"subject,omitempty"` // The value of each part of the limit's key, by the names that a subject has: `client_ip`, `tenant`, `route`, `claim:NAME` or the name of a header.
	Key     string            `json:"key,omitempty"`     // The hash of a key that the limit lists, in hexadecimal.
}

// LimitReset is a key that has got its whole quota again.
type LimitReset struct {
	Limit string `json:"limit"` // The name of the limit. For a tenant in `tenant_rates`, it is `LIMIT@TENANT`. For a plan in `plan_rates`, it is `LIMIT@plan:PLAN`.
	Key   string `json:"key"`   // The hash of the key, in hexadecimal.
}

// ResetLimit gives one client its whole quota of a rate or a cost again, on all nodes.
func (c *Client) ResetLimit(ctx context.Context, r LimitResetRequest) (LimitReset, error) {
	return post[LimitReset](ctx, c, "/v1/limits/reset", r)
}
