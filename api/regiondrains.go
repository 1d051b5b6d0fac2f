package api

import (
	"context"
	"encoding/json"
	"time"
)

// RegionScope names the endpoints of a region, for all upstreams or for one.
type RegionScope struct {
	Region   string `json:"region"`             // The name of the region.
	Upstream string `json:"upstream,omitempty"` // The name of the upstream. If it is absent, the drain applies to all upstreams.
}

// Text describes the scope, as in "region eu for upstream shop".
func (s RegionScope) Text() string {
	if s.Upstream == "" {
		return "region " + s.Region + " for all upstreams"
	}
	return "region " + s.Region + " for upstream " + s.Upstream
}

// RegionDrainRequest is the body of POST /v1/features/region-drains/drain.
type RegionDrainRequest struct {
	RegionScope
	Reason string `json:"reason,omitempty"` // The reason for the drain, of up to 256 bytes.
}

// RegionDrain is a region whose endpoints an operator has taken out of use.
type RegionDrain struct {
	RegionScope
	Reason string    `json:"reason,omitempty"` // The reason for the drain.
	By     string    `json:"by"`               // The caller that made the last change, as `NAME@ADDRESS`.
	Since  time.Time `json:"since"`            // When the drain began.
}

// RegionDrainChange is the result of beginning or ending the drain of a region.
type RegionDrainChange struct {
	RegionDrain
	Confirmed   int           `json:"confirmed"`             // The number of nodes that have saved the change.
	Unconfirmed []string      `json:"unconfirmed,omitempty"` // The nodes that are unreachable, late, or too old for drains of regions. Late Envoys follow, and their entries begin with `Envoy `.
	Stranded    []string      `json:"stranded,omitempty"`    // The upstreams that keep using the drained region, because no other region can take their requests.
	Remaining   []RegionScope `json:"remaining,omitempty"`   // The other drains that still apply to the endpoints whose drain has ended.
}

// RegionDrains returns the drained regions, ordered by region and upstream.
func (c *Client) RegionDrains(ctx context.Context) ([]RegionDrain, error) {
	return get[[]RegionDrain](ctx, c, "/v1/features/region-drains", nil)
}

// DrainRegion takes the endpoints of a region out of use, and waits a few seconds at most for the other nodes.
func (c *Client) DrainRegion(ctx context.Context, r RegionDrainRequest) (RegionDrainChange, error) {
	return post[RegionDrainChange](ctx, c, "/v1/features/region-drains/drain", r)
}

// UndrainRegion ends the drain with exactly this scope, and waits a few seconds at most for the other nodes.
func (c *Client) UndrainRegion(ctx context.Context, scope RegionScope) (RegionDrainChange, error) {
	return post[RegionDrainChange](ctx, c, "/v1/features/region-drains/undrain", scope)
}

// DrainedRegions returns the drains of regions that the node applies.
func (s Status) DrainedRegions() (all []RegionScope) {
	_ = json.Unmarshal(s.Features["region-drains"], &all) // the key is absent if there are no drains
	return all
}
