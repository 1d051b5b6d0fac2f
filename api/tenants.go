package api

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Tenant is a tenant that the mesh stores outside the route table.
type Tenant struct {
	Name      string      `json:"name"`               // The name, by which logs and services know the tenant.
	Plan      string      `json:"plan"`               // The plan, which decides the tenant's routes and rates.
	Priority  string      `json:"priority,omitempty"` // The priority for load shedding. If it is absent, the route's priority applies.
	Suspended bool        `json:"suspended"`          // Whether the tenant's requests are rejected.
	Created   time.Time   `json:"created"`            // When the tenant was created.
	Keys      []TenantKey `json:"keys"`               // The keys that are not revoked, ordered by name.

	// The day on which the tenant's monthly quotas start again. If it is absent, they follow the calendar.
	BillingDay int `json:"billing_day,omitempty"`

	// The tenant's own amounts of monthly limits, by the name of the limit.
	Quotas map[string]OwnQuota `json:"quotas,omitempty"`

	Cell    string   `json:"cell,omitempty"`    // The cell, which routes map to an upstream.
	Regions []string `json:"regions,omitempty"` // The only regions whose endpoints get the tenant's requests. If it is absent, all regions do.

	// The changes of the plan and of the own quotas that have not begun yet, ordered by time.
	Pending []PendingChange `json:"pending,omitempty"`

	// The last 20 keys that were revoked within 90 days, the latest first. Only `GET /v1/tenants/{name}` lists them.
	RevokedKeys []RevokedTenantKey `json:"revoked_keys,omitempty"`
}

// RevokedTenantKey describes an API key that no longer works.
type RevokedTenantKey struct {
	Name    string    `json:"name"`    // The name that the key had.
	Revoked time.Time `json:"revoked"` // When the key was revoked.
}

// OwnQuota replaces the amounts of a monthly limit for one tenant, whatever its plan is.
type OwnQuota struct {
	Quota   *int64 `json:"quota,omitempty"`   // The quota for each period, instead of the plan's.
	Overage *int64 `json:"overage,omitempty"` // How much is served beyond the quota, instead of the plan's `plan_overage`.
}

// TenantKey describes an API key of a stored tenant. The key itself cannot be read back.
type TenantKey struct {
	Name    string    `json:"name"`             // The name by which the key is revoked.
	Created time.Time `json:"created"`          // When the key was created.
	Expires time.Time `json:"expires,omitzero"` // When the key expires. It is absent if the key does not expire.
	Expired bool      `json:"expired"`          // Whether the key has expired.

	// The key's scopes. If they are absent, the key is admitted on all routes of the tenant's plan.
	Scopes *[]string `json:"scopes,omitempty"`
}

// TenantPage is one page of the stored tenants.
type TenantPage struct {
	Tenants []Tenant `json:"tenants"`        // The tenants, ordered by name.
	Total   int      `json:"total"`          // The number of all stored tenants, regardless of the filters.
	Next    string   `json:"next,omitempty"` // The value of `after` for the next page. It is absent on the last page.
}

// TenantQuery selects a page of the stored tenants. Every field is optional.
type TenantQuery struct {
	Search string // a part of the name, in any case
	Plan   string
	Cell   string
	After  string // TenantPage.Next of the previous page
	Limit  int    // the most tenants on the page, up to MaxTenantBatch; zero means 100
}

// TenantRequest creates or changes a stored tenant.
type TenantRequest struct {
	// The plan. A new tenant needs one. If it is absent, an existing tenant keeps its plan.
	Plan string `json:"plan,omitempty"`

	// One of `critical`, `high`, `normal` and `low`, or an empty string for the route's priority. If it is absent, an
	// existing tenant keeps its priority.
	Priority *string `json:"priority,omitempty"`

	// The day from 1 to 31 on which the tenant's monthly quotas start again. If it is absent, an existing tenant keeps
	// its day. A new day applies after the period that is running.
	BillingDay *int `json:"billing_day,omitempty"`

	// The tenant's own amounts of monthly limits, by the name of the limit. The tenant keeps the amounts that are absent.
	// An empty object removes both amounts of a limit.
	Quotas *map[string]OwnQuota `json:"quotas,omitempty"`

	// The cell, or an empty string for none. If it is absent, an existing tenant keeps its cell.
	Cell *string `json:"cell,omitempty"`

	// The only regions whose endpoints get the tenant's requests, or an empty list for all regions. If it is absent, an
	// existing tenant keeps its regions.
	Regions *[]string `json:"regions,omitempty"`

	// When the plan and the own quotas of the request begin: `period-end`, a date in UTC, or a time, at most 400 days
	// ahead. If it is absent, they begin now. Either way, the request cancels a pending change of the same setting.
	From string `json:"from,omitempty"`

	// Changes the tenant only if it exists. Otherwise the status is 404.
	IfExists bool `json:"if_exists,omitempty"`
}

// TenantSignUp creates a stored tenant with its first API key.
type TenantSignUp struct {
	Plan string `json:"plan"` // The plan.

	// One of `critical`, `high`, `normal` and `low`. If it is absent, the route's priority applies.
	Priority string `json:"priority,omitempty"`

	// The day from 1 to 31 on which the tenant's monthly quotas start again. If it is absent, they follow the calendar.
	BillingDay *int `json:"billing_day,omitempty"`

	// The tenant's own amounts of monthly limits, by the name of the limit.
	Quotas *map[string]OwnQuota `json:"quotas,omitempty"`

	// The cell, which routes map to an upstream.
	Cell string `json:"cell,omitempty"`

	// The only regions whose endpoints get the tenant's requests. If it is absent or empty, all regions do.
	Regions *[]string `json:"regions,omitempty"`

	// The first key. If it is absent, the node generates a key that does not expire.
	Key TenantKeyRequest `json:"key,omitzero"`
}

// TenantKeyRequest creates an API key.
type TenantKeyRequest struct {
	// A name that no other valid key of the tenant has. If it is absent, the node chooses a name.
	Name string `json:"name,omitempty"`

	// When the key expires, as a time such as `2030-01-31T12:00:00Z`, a date in UTC, or a duration such as `90d`. If it
	// is absent, the key does not expire.
	Expires string `json:"expires,omitempty"`

	// The SHA-256 hash of an existing key, in hexadecimal. If it is absent, the node generates a key.
	SHA256 string `json:"sha256,omitempty"`

	// Restricts the key to the routes that list one of these 1 to 32 scopes. They cannot be changed later. If they are
	// absent, the key is admitted on all routes of the tenant's plan.
	Scopes *[]string `json:"scopes,omitempty"`
}

// TenantKeyRevocation names the key to revoke. Set exactly one of its fields.
type TenantKeyRevocation struct {
	Name   string `json:"name,omitempty"`   // The name of the key.
	SHA256 string `json:"sha256,omitempty"` // The SHA-256 hash of the key, in hexadecimal.
}

// TenantKeyExpiry gives an existing key a new expiry. Set exactly one of `name` and `sha256`.
type TenantKeyExpiry struct {
	Name   string `json:"name,omitempty"`   // The name of the key.
	SHA256 string `json:"sha256,omitempty"` // The SHA-256 hash of the key, in hexadecimal.

	// When the key expires, as a time such as `2030-01-31T12:00:00Z`, a date in UTC, a duration such as `1d`, or `never`.
	Expires string `json:"expires"`
}

// TenantChange is the result of a change of a stored tenant.
type TenantChange struct {
	Tenant   Tenant      `json:"tenant"`             // The tenant after the change, or before its removal.
	Created  bool        `json:"created,omitempty"`  // Whether the call has created the tenant.
	Key      string      `json:"key,omitempty"`      // The API key that the call has generated. No other response has it.
	KeyName  string      `json:"key_name,omitempty"` // The name of the key that the call has created, changed or revoked.
	Warnings []string    `json:"warnings,omitempty"` // Why the change may not have the intended effect.
	Wait     *TenantWait `json:"wait,omitempty"`     // The result of `wait`.
}

// TenantWait counts the nodes that have applied a change of the stored tenants.
type TenantWait struct {
	Wanted int      `json:"wanted"` // The number of nodes that must apply the change.
	Held   int      `json:"held"`   // The number of nodes that have applied it. If this is below `wanted`, the time ran out.
	Late   []string `json:"late"`   // The names of the nodes that have not confirmed it.
}

// Done reports whether enough nodes have applied the change. It is true if w is nil.
func (w *TenantWait) Done() bool { return w == nil || w.Held >= w.Wanted }

// TenantOptions are the options of a change of the stored tenants.
type TenantOptions struct {
	Wait    string        // as in CheckWait
	Timeout time.Duration // of Wait; zero means the node's default
	DryRun  bool          // only for an import: check it, but change nothing

	// Restore lets an import create the tenants that were removed after the export.
	Restore bool

	// FromCSV says that an import comes from a CSV file, whose dates may be those of keys instead of tenants.
	FromCSV bool

	By Caller // set by the server, and not sent
}

func (o TenantOptions) query() url.Values {
	query := url.Values{}
	if o.Wait != "" {
		query.Set("wait", o.Wait)
	}
	if o.Timeout > 0 {
		query.Set("timeout", o.Timeout.String())
	}
	if o.DryRun {
		query.Set("dry_run", "true")
	}
	if o.Restore {
		query.Set("restore", "true")
	}
	return query
}

// Tenants returns a page of the stored tenants.
func (c *Client) Tenants(ctx context.Context, q TenantQuery) (TenantPage, error) {
	query := url.Values{}
	for name, value := range map[string]string{"search": q.Search, "plan": q.Plan, "cell": q.Cell, "after": q.After} {
		if value != "" {
			query.Set(name, value)
		}
	}
	if q.Limit != 0 {
		query.Set("limit", strconv.Itoa(q.Limit))
	}
	return get[TenantPage](ctx, c, "/v1/tenants", query)
}

// Tenant returns a stored tenant.
func (c *Client) Tenant(ctx context.Context, name string) (Tenant, error) {
	return get[Tenant](ctx, c, tenantPath(name), nil)
}

// CreateTenant creates a stored tenant with its first API key. It fails with the status 409 if the name is taken.
func (c *Client) CreateTenant(ctx context.Context, name string, r TenantSignUp, o TenantOptions) (TenantChange, error) {
	return changeTenants[TenantChange](ctx, c, tenantPath(name)+"/create", r, o)
}

// PutTenant creates or changes a stored tenant.
func (c *Client) PutTenant(ctx context.Context, name string, r TenantRequest, o TenantOptions) (TenantChange, error) {
	return changeTenants[TenantChange](ctx, c, tenantPath(name), r, o)
}

// SuspendTenant has the requests of a stored tenant rejected.
func (c *Client) SuspendTenant(ctx context.Context, name string, o TenantOptions) (TenantChange, error) {
	return changeTenants[TenantChange](ctx, c, tenantPath(name)+"/suspend", struct{}{}, o)
}

// ResumeTenant ends the suspension of a stored tenant.
func (c *Client) ResumeTenant(ctx context.Context, name string, o TenantOptions) (TenantChange, error) {
	return changeTenants[TenantChange](ctx, c, tenantPath(name)+"/resume", struct{}{}, o)
}

// RemoveTenant removes a stored tenant with its keys.
func (c *Client) RemoveTenant(ctx context.Context, name string, o TenantOptions) (TenantChange, error) {
	return changeTenants[TenantChange](ctx, c, tenantPath(name)+"/remove", struct{}{}, o)
}

// CreateTenantKey gives a stored tenant another API key.
func (c *Client) CreateTenantKey(
	ctx context.Context,
	tenant string,
	r TenantKeyRequest,
	o TenantOptions,
) (TenantChange, error) {
	return changeTenants[TenantChange](ctx, c, tenantPath(tenant)+"/keys", r, o)
}

// SetTenantKeyExpiry gives an API key of a stored tenant a new expiry.
func (c *Client) SetTenantKeyExpiry(
	ctx context.Context,
	tenant string,
	r TenantKeyExpiry,
	o TenantOptions,
) (TenantChange, error) {
	return changeTenants[TenantChange](ctx, c, tenantPath(tenant)+"/keys/expire", r, o)
}

// RevokeTenantKey revokes an API key of a stored tenant.
func (c *Client) RevokeTenantKey(
	ctx context.Context,
	tenant string,
	r TenantKeyRevocation,
	o TenantOptions,
) (TenantChange, error) {
	return changeTenants[TenantChange](ctx, c, tenantPath(tenant)+"/keys/revoke", r, o)
}

func tenantPath(name string) string { return "/v1/tenants/" + url.PathEscape(name) }

func changeTenants[T any](ctx context.Context, c *Client, path string, request any, o TenantOptions) (T, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return *new(T), err
	}
	header := contentType("application/json")
	if o.FromCSV {
		header.Set(TenantSourceHeader, "csv")
	}
	return decode[T](c.do(ctx, http.MethodPost, path, o.query(), body, header))
}
