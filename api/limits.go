package api

import (
	"context"
	"net/url"
)

// LimitUse is a limit with the keys that use it: GET /v1/limits.
type LimitUse struct {
	Limit
	Tracked    int          `json:"tracked"`              // active keys on this node, including those whose home it is; for the mesh, the highest number of any node
	Keys       []LimitKey   `json:"keys"`                 // the 20 busiest keys, or those that were asked for
	Unanswered []Unanswered `json:"unanswered,omitempty"` // nodes that are missing in a result for the mesh
}

// LimitKey is the use of one key of a limit, as one node knows it. For the mesh, the
// values of all nodes are added, and Mode is the worst of them.
type LimitKey struct {
	Key      string      `json:"key"`             // hash in hex
	Of       string      `json:"of,omitempty"`    // subject, such as tenant=acme or x-api-key=(hidden:1f2e3d4c); empty = unknown, or all requests together
	Kind     string      `json:"kind"`            // rate or concurrency
	Home     string      `json:"home"`            // node that gives out the leases; empty before the first lease
	Mode     string      `json:"mode"`            // normal, waiting, partitioned or isolated
	Why      string      `json:"why,omitempty"`   // reason, if the mode is not normal
	Lease    float64     `json:"lease"`           // requests/s, or concurrent requests
	Leased   bool        `json:"leased"`          // false = the node only uses what it may allow without a lease
	Rate     float64     `json:"rate"`            // measured requests/s in the last ten seconds, allowed or not; nodes of 0.3.0 report no rate
	Demand   float64     `json:"demand"`          // the estimate from which leases are sized, in requests/s
	Admitted int64       `json:"admitted"`        // requests since the key became active; for concurrency, requests in flight
	Waiting  int         `json:"waiting"`         // requests that wait for a lease
	Pool     *float64    `json:"pool,omitempty"`  // only on the home: requests that are not leased; negative = debt
	Users    []LimitUser `json:"users,omitempty"` // only on the home, or for the mesh
}

// LimitUser is a node that uses a key, as the home of the key knows it.
type LimitUser struct {
	Node   string  `json:"node"`
	Rate   float64 `json:"rate"`   // measured requests/s at this node; only for the mesh
	Demand float64 `json:"demand"` // requests/s, or concurrent requests
	Lease  float64 `json:"lease"`
	AgeMS  float64 `json:"age_ms"` // since its last report
	Silent bool    `json:"silent"` // its lease expired without a new report
}

// Limits returns the limits with their use on this node or, if mesh is set, on all nodes.
// key selects a limit by its name, or keys by their hash, a part of their subject or a whole hidden value;
// empty selects all.
func (c *Client) Limits(ctx context.Context, key string, mesh bool) ([]LimitUse, error) {
	query := url.Values{}
	if mesh {
		query.Set("mesh", "true")
	}
	if key != "" {
		query.Set("key", key)
	}
	return get[[]LimitUse](ctx, c, "/v1/limits", query)
}
