package api

import (
	"context"
	"time"
)

// TenantUsage is what a tenant has used of its quotas. The amounts can be about ten seconds old.
type TenantUsage struct {
	Tenant string `json:"tenant"`         // The name of the tenant.
	Plan   string `json:"plan,omitempty"` // The tenant's plan. It is absent if the tenant has none.

	// The hourly, daily and monthly limits that count by tenant alone, on the routes that admit the tenant. They are
	// ordered by name, and followed by the limit in the tenant's own definition.
	//
	// With `month`, it has only the monthly quotas, with an entry for each row of the statements under this name.
	Limits []TenantQuota `json:"limits"`

	Month      string   `json:"month,omitempty"`     // The month that was asked for, such as `2027-01`.
	Incomplete bool     `json:"incomplete,omitzero"` // Whether monthly counts may be missing.
	Warnings   []string `json:"warnings,omitempty"`  // What is missing, and why.
}

// TenantQuota is what a tenant has used of one limit.
type TenantQuota struct {
	Name      string    `json:"name"`            // The name of the limit. The limit in a tenant's own definition is called `tenant/NAME`.
	Rate      string    `json:"rate"`            // The rate that applies to the tenant, in the form of the route file.
	Cost      string    `json:"cost,omitempty"`  // What the limit counts, as in the route file. It is absent if the limit counts requests.
	Limit     int64     `json:"limit"`           // The whole quota, including `extra` but not the overage that the plan allows. With `month`, rows that share an own quota each have their part of it. For an hourly or daily limit, it is the burst.
	Used      int64     `json:"used"`            // The amount that is spent. Without `month`, it includes the period's other plans under an own quota. For an hourly or daily limit, it includes reservations, and falls as the quota refills.
	Remaining int64     `json:"remaining"`       // The amount that is left. Without `month`, it includes the credits that the tenant can use. It is never negative.
	Resets    time.Time `json:"resets,omitzero"` // When a monthly quota starts again. It is absent for other limits.
	Scope     string    `json:"scope"`           // One of `mesh`, `region` and `node`. With `region`, the amounts are those of the region with the highest use. With `node`, they are those of the node that has answered.
	Shadow    bool      `json:"shadow,omitzero"` // Whether the limit is a dry run that rejects nothing.

	Plan  string    `json:"plan,omitempty"` // With `month`, the plans under which the requests were admitted, separated by commas.
	From  time.Time `json:"from,omitzero"`  // With `month`, when the period has begun. It ends at `resets`.
	Reset bool      `json:"reset,omitzero"` // With `month`, whether the row has begun with a reset. The earlier use has its own row.
	Since time.Time `json:"since,omitzero"` // With `month`, when the row was first used or was reset. It is absent if the row is reconstructed.

	// With `month`, when the tenant had the row's plans within the period, whether or not it sent requests. Reconstructed
	// spans are left out. The spans of a running period follow the pending changes to its end.
	Spans RowSpans `json:"spans,omitzero"`

	// With `month`, what distinguishes a stored tenant from others that have had its name.
	TenantID string `json:"tenant_id,omitempty"`

	// With `month`, whether the plan, the quota and the dates were taken from the settings of a later time, because the
	// node that admitted the requests has recorded none.
	Reconstructed bool `json:"reconstructed,omitzero"`

	// With `month`, the part of `used` from requests whose cost the gateway had to estimate.
	Estimated int64 `json:"estimated,omitzero"`

	Extra   int64 `json:"extra,omitzero"`   // The part of the period's extra amount that belongs to this count.
	Overage int64 `json:"overage,omitzero"` // By how much `used` exceeds `limit`, if the tenant or its plan has an overage cap. Without `month`, it is the sum of the rows of the running statement.

	// The tenant's prepaid credits, if the limit has `credits`. With `month`, it is a number instead: the part of `used`
	// that the row has drawn from the credits.
	Credits QuotaCredits `json:"credits,omitzero"`
}

// TenantUsage returns the usage of a stored tenant, or of a tenant in the route table.
func (c *Client) TenantUsage(ctx context.Context, name string) (TenantUsage, error) {
	return get[TenantUsage](ctx, c, tenantPath(name)+"/usage", nil)
}
