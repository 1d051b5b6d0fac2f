package api

import (
	"context"
	"net/url"
	"time"
)

// Bounds of one import, and of one page of a list or an export.
const (
	MaxTenantBatch    = 1000 // tenants
	MaxTenantKeyBatch = 5000 // keys and revocations together
)

// Bounds of a mesh.
const (
	MaxTenants    = 200_000 // stored tenants
	MaxTenantKeys = 500_000 // their keys and revocations together
)

// TenantSourceHeader is the request header that has the value csv for TenantOptions.FromCSV. It is a header because
// nodes reject the fields and query parameters that they do not know.
const TenantSourceHeader = "Meshgw-Import-Source"

// TenantBatch has stored tenants with the hashes of their keys. It is a page of an export, and the body of an import.
type TenantBatch struct {
	Tenants []TenantRecord `json:"tenants,omitempty"` // The tenants.
	Revoked []RevokedKey   `json:"revoked,omitempty"` // The keys that were revoked in the last 90 days.

	// The value of `after` for the next page of an export. It is absent on the last page, and an import ignores it.
	Next string `json:"next,omitempty"`
}

// TenantRecord is a tenant in an export or an import.
type TenantRecord struct {
	Name      string            `json:"name"`                // The name of the tenant.
	Plan      string            `json:"plan,omitempty"`      // The plan. A new tenant needs one.
	Priority  string            `json:"priority,omitempty"`  // The priority for load shedding.
	Suspended bool              `json:"suspended,omitempty"` // Whether the tenant is suspended. An import never ends a suspension.
	Created   time.Time         `json:"created,omitzero"`    // When the tenant was created. An import skips a record that is older than the stored tenant and shares no key with it, or older than a removal of the name.
	Keys      []TenantKeyRecord `json:"keys,omitempty"`      // The keys. An import adds them to the keys that the tenant has.

	// The day from 1 to 31 on which the tenant's monthly quotas start again.
	BillingDay *int `json:"billing_day,omitempty"`

	// The tenant's own amounts of monthly limits, by the name of the limit. Without `quotas_changed`, an import
	// keeps the amounts that are absent.
	Quotas map[string]OwnQuota `json:"quotas,omitempty"`

	// The cell. An import sets it if `cell_changed` is later than the stored tenant's. Without that time, it sets the
	// cell only if the tenant has never had one.
	Cell string `json:"cell,omitempty"`

	// When the cell was last set or cleared.
	CellChanged time.Time `json:"cell_changed,omitzero"`

	// The only regions whose endpoints get the tenant's requests. An import treats them like `cell`.
	Regions []string `json:"regions,omitempty"`

	// When the regions were last set or cleared.
	RegionsChanged time.Time `json:"regions_changed,omitzero"`

	// The changes of the plan and of the own quotas that have not begun yet. An import treats each as part of its setting.
	Pending []PendingChange `json:"pending,omitempty"`

	// When the plan was last set or scheduled. If the record has this time, an import sets the plan only if the time is
	// later than the stored tenant's.
	PlanChanged time.Time `json:"plan_changed,omitzero"`

	// When the own quotas were last set, cleared or scheduled. An import treats it like `plan_changed`, and then
	// replaces all own quotas.
	QuotasChanged time.Time `json:"quotas_changed,omitzero"`

	// The tenant's prepaid credits, by the name of the limit.
	Credits map[string]CreditsRecord `json:"credits,omitempty"`

	// Imports the route table's tenant with this name: its keys, and its plan, priority, cell and regions unless the
	// record has others. It needs the role `write`.
	FromRoutes bool `json:"from_routes,omitempty"`
}

// BatchWeight returns how much of MaxTenantKeyBatch a client should reserve for the record's keys. A key with long scopes
// counts as several keys, and the credits of a limit count as a key, so that the batch fits into a request.
func (t TenantRecord) BatchWeight() int {
	const bytesPerKey = 256 // about the size of a key's other fields
	size := 0
	for _, key := range t.Keys {
		if key.Scopes != nil {
			for _, scope := range *key.Scopes {
				size += len(scope) + len(`"",`)
			}
		}
	}
	return len(t.Keys) + len(t.Credits) + size/bytesPerKey
}

// TenantKeyRecord is an API key in an export or an import.
type TenantKeyRecord struct {
	Name    string    `json:"name,omitempty"`   // The name of the key. If it is absent, an import chooses a name.
	SHA256  string    `json:"sha256"`           // The SHA-256 hash of the key, in hexadecimal.
	Created time.Time `json:"created,omitzero"` // When the key was created.
	Expires time.Time `json:"expires,omitzero"` // When the key expires. An import shortens the expiry of a stored key, but never extends it.

	// The key's scopes. An import never changes those of a stored key, and fails if that key has more rights.
	Scopes *[]string `json:"scopes,omitempty"`
}

// RevokedKey is a revocation in an export or an import.
type RevokedKey struct {
	SHA256  string    `json:"sha256"`           // The SHA-256 hash of the key, in hexadecimal.
	Tenant  string    `json:"tenant,omitempty"` // The tenant that had the key.
	Name    string    `json:"name,omitempty"`   // The name that the key had.
	Revoked time.Time `json:"revoked,omitzero"` // When the key was revoked. If it is absent or over 90 days ago, an import uses the current time.
}

// TenantImport is the result of an import.
type TenantImport struct {
	Created  int          `json:"created"`            // The number of new tenants.
	Existing int          `json:"existing"`           // The number of tenants that the mesh already had.
	Keys     int          `json:"keys"`               // The number of new keys.
	Revoked  int          `json:"revoked"`            // The number of new revocations.
	Skipped  []SkippedKey `json:"skipped"`            // The keys that were left out because they are revoked.
	Warnings []string     `json:"warnings,omitempty"` // Why the import may not have the intended effect.
	Wait     *TenantWait  `json:"wait,omitempty"`     // The result of `wait`.

	// Each kind of change that the import has made, and each kind of fact that it has not applied.
	Effects []TenantImportEffect `json:"effects,omitempty"`

	// The room that the mesh has, in a dry run. With it, a client can check whether several imports fit together.
	Room *TenantRoom `json:"room,omitempty"`
}

// TenantRoom compares an import with the bounds of the mesh.
type TenantRoom struct {
	FreeTenants int `json:"free_tenants"` // How many more tenants the mesh can store before the import.
	FreeKeys    int `json:"free_keys"`    // How many more keys and revocations the mesh can store before the import.
	NeededKeys  int `json:"needed_keys"`  // How many of these keys and revocations the import takes.
}

// SkippedKey is a revoked key that an import has left out.
type SkippedKey struct {
	Tenant string `json:"tenant"` // The name of the tenant in the import.
	Name   string `json:"name"`   // The name of the key.
}

// ExportTenants returns a page of the stored tenants and revocations. after is empty for the first page, and otherwise
// Next of the previous page.
func (c *Client) ExportTenants(ctx context.Context, after string) (TenantBatch, error) {
	query := url.Values{}
	if after != "" {
		query.Set("after", after)
	}
	return get[TenantBatch](ctx, c, "/v1/tenant-export", query)
}

// ImportTenants creates or changes several tenants. It applies the whole batch or nothing.
func (c *Client) ImportTenants(ctx context.Context, batch TenantBatch, o TenantOptions) (TenantImport, error) {
	return changeTenants[TenantImport](ctx, c, "/v1/tenant-import", batch, o)
}
