package api

import (
	"context"
	"net/url"
	"strconv"
	"time"
)

// PeriodEnd is the value of TenantRequest.From for the end of the tenant's running billing period.
const PeriodEnd = "period-end"

// PendingChange is a change of a tenant's plan or own quotas that has not begun yet.
type PendingChange struct {
	From time.Time `json:"from"`           // When the change begins.
	Plan string    `json:"plan,omitempty"` // The plan from then on. It is absent if the plan does not change at that time.

	// All own quotas from then on, which may be none. It is absent if they do not change at that time.
	Quotas *map[string]OwnQuota `json:"quotas,omitempty"`
}

// TenantSpan is a time in which a stored tenant had the same plan and the same own quotas.
type TenantSpan struct {
	Tenant   string `json:"tenant"`    // The name of the tenant.
	TenantID string `json:"tenant_id"` // Distinguishes the tenants that have had this name.
	Plan     string `json:"plan"`      // The plan.

	// The tenant's own amounts of monthly limits, by the name of the limit.
	Quotas map[string]OwnQuota `json:"quotas,omitempty"`

	From  time.Time `json:"from"`  // When the span begins, but no earlier than the requested time.
	Until time.Time `json:"until"` // When the span ends, but no later than the requested time. This moment is not part of the span.

	// Whether the tenant may have had other terms during the span, because some changes were not recorded.
	Reconstructed bool `json:"reconstructed"`
}

// TenantHistory has the spans of one or more stored tenants.
type TenantHistory struct {
	From  time.Time    `json:"from"`  // The beginning of the time that the spans cover.
	Until time.Time    `json:"until"` // The end of that time.
	Spans []TenantSpan `json:"spans"` // The spans, ordered by tenant and time.

	// The value of `after` for the next page of all tenants. It is absent on the last page.
	Next string `json:"next,omitempty"`
}

// TenantHistoryQuery selects a part of the history. Every field is optional.
type TenantHistoryQuery struct {
	From  string // a date in UTC or a time; the default is 13 months before Until
	Until string // a date in UTC or a time; the default is now

	// These fields are only for the history of all tenants.
	After string // TenantHistory.Next of the previous page
	Limit int    // the most tenants on the page, up to MaxTenantBatch, which is the default
}

func (q TenantHistoryQuery) values() url.Values {
	query := url.Values{}
	for name, value := range map[string]string{"from": q.From, "until": q.Until, "after": q.After} {
		if value != "" {
			query.Set(name, value)
		}
	}
	if q.Limit != 0 {
		query.Set("limit", strconv.Itoa(q.Limit))
	}
	return query
}

// TenantHistory returns the spans of all stored tenants that have had a name.
func (c *Client) TenantHistory(ctx context.Context, name string, q TenantHistoryQuery) (TenantHistory, error) {
	return get[TenantHistory](ctx, c, tenantPath(name)+"/history", q.values())
}

// AllTenantHistory returns a page of the spans of all stored tenants, including removed tenants.
func (c *Client) AllTenantHistory(ctx context.Context, q TenantHistoryQuery) (TenantHistory, error) {
	return get[TenantHistory](ctx, c, "/v1/tenant-history", q.values())
}
