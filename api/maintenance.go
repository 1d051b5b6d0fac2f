package api

import (
	"context"
	"encoding/json"
	"time"
)

// MaintenanceRequest is the body of POST /v1/features/maintenance/on. It replaces the earlier settings of the host.
type MaintenanceRequest struct {
	Host       string   `json:"host"`                  // The host name, a wildcard such as `*.example.com`, or `*` for all hosts.
	Allow      []string `json:"allow,omitempty"`       // The addresses and networks whose clients are served as usual.
	Page       string   `json:"page,omitempty"`        // The HTML page, of up to 64 KiB. If it is omitted, clients get a built-in page.
	RetryAfter string   `json:"retry_after,omitempty"` // The duration for the Retry-After header, such as `10m`. If it is omitted, the header is not sent.
	Reason     string   `json:"reason,omitempty"`      // The reason for the maintenance. Operators see it, but clients do not.
}

// EndMaintenanceRequest is the body of POST /v1/features/maintenance/off.
type EndMaintenanceRequest struct {
	Host string `json:"host"` // The host or wildcard, exactly as it was given when maintenance mode was turned on.
}

// Maintenance is a host in maintenance mode.
type Maintenance struct {
	Host       string    `json:"host"`                  // The host name, a wildcard such as `*.example.com`, or `*` for all hosts.
	Allow      []string  `json:"allow,omitempty"`       // The networks whose clients are served as usual.
	CustomPage bool      `json:"custom_page"`           // false if clients get the built-in page
	RetryAfter string    `json:"retry_after,omitempty"` // the duration in the Retry-After header
	Reason     string    `json:"reason,omitempty"`      // The reason for the maintenance. Operators see it, but clients do not.
	By         string    `json:"by"`                    // the caller that made the last change, as NAME@ADDRESS
	Since      time.Time `json:"since"`                 // when the maintenance began
}

// MaintenanceChange is the result of turning maintenance mode on or off.
type MaintenanceChange struct {
	Maintenance
	Confirmed   int      `json:"confirmed"`             // the number of nodes that have applied the change
	Unconfirmed []string `json:"unconfirmed,omitempty"` // The nodes that are unreachable, late, or too old for maintenance mode. Late Envoys follow, and their entries begin with `Envoy `.
	Warnings    []string `json:"warnings,omitempty"`    // why the change may not have the intended effect
}

// Maintenance returns the hosts in maintenance mode, ordered by name.
func (c *Client) Maintenance(ctx context.Context) ([]Maintenance, error) {
	return get[[]Maintenance](ctx, c, "/v1/features/maintenance", nil)
}

// BeginMaintenance turns maintenance mode on for a host, and waits a few seconds at most for the other nodes.
func (c *Client) BeginMaintenance(ctx context.Context, r MaintenanceRequest) (MaintenanceChange, error) {
	return post[MaintenanceChange](ctx, c, "/v1/features/maintenance/on", r)
}

// EndMaintenance turns maintenance mode off for a host, and waits a few seconds at most for the other nodes.
func (c *Client) EndMaintenance(ctx context.Context, host string) (MaintenanceChange, error) {
	return post[MaintenanceChange](ctx, c, "/v1/features/maintenance/off", EndMaintenanceRequest{host})
}

// MaintenanceHosts returns the hosts that the node has in maintenance mode, ordered by name.
func (s Status) MaintenanceHosts() (hosts []string) {
	_ = json.Unmarshal(s.Features["maintenance"], &hosts) // the key is absent if there are no such hosts
	return hosts
}
