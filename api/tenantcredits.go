package api

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// MaxCredits is the largest total of credits. A JSON reader that uses floating point still gets it exactly.
const MaxCredits = 1 << 50

// TenantCredits are the prepaid credits of a tenant for one limit, in the limit's unit.
type TenantCredits struct {
	Granted   int64 `json:"granted"`   // The total that the tenant has bought or was given.
	Withdrawn int64 `json:"withdrawn"` // The total that was refunded or taken back.
	Drawn     int64 `json:"drawn"`     // The total that the tenant has used, in all months.
	Balance   int64 `json:"balance"`   // `granted` less `withdrawn` and `drawn`. If it is negative, the next purchase pays the debt.
}

// QuotaCredits are the credits of a TenantQuota. In JSON, they are Totals if that is set, and otherwise Drawn.
type QuotaCredits struct {
	Totals *TenantCredits // in the current usage of a limit with credits
	Drawn  int64          // in the row of a statement
}

// MarshalJSON implements json.Marshaler.
func (c QuotaCredits) MarshalJSON() ([]byte, error) {
	if c.Totals != nil {
		return json.Marshal(c.Totals)
	}
	return json.Marshal(c.Drawn)
}

// UnmarshalJSON implements json.Unmarshaler.
func (c *QuotaCredits) UnmarshalJSON(data []byte) error {
	*c = QuotaCredits{}
	if bytes.HasPrefix(data, []byte("{")) {
		return json.Unmarshal(data, &c.Totals)
	}
	return json.Unmarshal(data, &c.Drawn)
}

// TenantCreditsRequest sets the totals of a tenant's credits for one limit. Set `granted`, `withdrawn` or both.
type TenantCreditsRequest struct {
	Limit string `json:"limit"` // The name of a limit with `credits`.

	// All that the tenant has bought or was given since its creation, from 0 to 2^50.
	Granted *int64 `json:"granted,omitempty"`

	// All that was refunded or taken back since the tenant's creation, from 0 to 2^50.
	Withdrawn *int64 `json:"withdrawn,omitempty"`

	// Also lowers a total, to correct a mistake. Without it, the largest total wins.
	Replace bool `json:"replace,omitempty"`
}

// TenantCreditsChange is the result of a change of a tenant's credits.
type TenantCreditsChange struct {
	Tenant   string        `json:"tenant"`             // The name of the tenant.
	Limit    string        `json:"limit"`              // The name of the limit.
	Credits  TenantCredits `json:"credits"`            // The credits after the change.
	Warnings []string      `json:"warnings,omitempty"` // Why the change may not have the intended effect.
	Wait     *TenantWait   `json:"wait,omitempty"`     // The result of `wait`.
}

// CreditsRecord has the credits for one limit in an export or an import.
type CreditsRecord struct {
	Granted   int64 `json:"granted,omitzero"`   // The total that was granted. An import raises the stored total to it.
	Withdrawn int64 `json:"withdrawn,omitzero"` // The total that was withdrawn. An import raises the stored total to it.
	Drawn     int64 `json:"drawn,omitzero"`     // The total that the tenant has used. An import stores it only if it creates the tenant.
}

// CheckCredits returns an error if an amount is out of range.
func CheckCredits(credits map[string]CreditsRecord) error {
	for _, limit := range slices.Sorted(maps.Keys(credits)) {
		c := credits[limit]
		if min(c.Granted, c.Withdrawn, c.Drawn) < 0 || max(c.Granted, c.Withdrawn, c.Drawn) > MaxCredits {
			return fmt.Errorf("expected amounts from 0 to %d for limit %q", int64(MaxCredits), limit)
		}
	}
	return nil
}

// SetTenantCredits sets the totals of a stored tenant's credits. The call can be repeated.
func (c *Client) SetTenantCredits(
	ctx context.Context,
	name string,
	r TenantCreditsRequest,
	o TenantOptions,
) (TenantCreditsChange, error) {
	return changeTenants[TenantCreditsChange](ctx, c, tenantPath(name)+"/credits", r, o)
}
