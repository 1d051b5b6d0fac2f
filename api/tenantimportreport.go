package api

// The kinds of TenantImportEffect.
const (
	ImportTenantCreated     = "tenant_created"
	ImportKeyAdded          = "key_added"
	ImportKeyRevoked        = "key_revoked"
	ImportPlanChanged       = "plan_changed"
	ImportPriorityChanged   = "priority_changed"
	ImportBillingDayChanged = "billing_day_changed"
	ImportQuotasChanged     = "quotas_changed"
	ImportSuspended         = "suspended"
	ImportExpiryShortened   = "expiry_shortened"
	ImportCellSet           = "cell_set"
	ImportRegionsSet        = "regions_set"
	ImportChangeScheduled   = "change_scheduled"
	ImportCreditsRaised     = "credits_raised"

	// The remaining kinds are facts that the import has not applied as they were written.

	ImportKeyRenamed     = "key_renamed"
	ImportKeyNameKept    = "key_name_kept"
	ImportExpiryKept     = "expiry_kept"
	ImportScopesKept     = "scopes_kept"
	ImportSuspensionKept = "suspension_kept"
	ImportTenantSkipped  = "tenant_skipped"
	ImportCellKept       = "cell_kept"
	ImportRegionsKept    = "regions_kept"
	ImportPlanKept       = "plan_kept"
	ImportQuotasKept     = "quotas_kept"
	ImportRemovalKept    = "removal_kept"
	ImportCreditsKept    = "credits_kept"
	ImportDrawnKept      = "drawn_kept"
)

// MaxImportExamples is the maximum length of TenantImportEffect.First.
const MaxImportExamples = 10

// TenantImportEffect counts one kind of change that an import has made, or has declined to make.
type TenantImportEffect struct {
	// A change is `tenant_created`, `key_added`, `key_revoked`, `plan_changed`, `priority_changed`,
	// `quotas_changed`, `change_scheduled`, `credits_raised`,
	// `billing_day_changed`, `cell_set`, `regions_set`, `suspended` or `expiry_shortened`. The kinds `key_renamed`,
	// `key_name_kept`, `expiry_kept`, `scopes_kept`, `suspension_kept`, `plan_kept`, `quotas_kept`,
	// `removal_kept`, `credits_kept`, `drawn_kept`, `cell_kept`, `regions_kept` and
	// `tenant_skipped` mean that the mesh now differs from the import.
	Kind string `json:"kind"`

	Count int                   `json:"count"` // The number of tenants or keys.
	First []TenantImportExample `json:"first"` // The first ten of them.
}

// TenantImportExample is a tenant or a key that an import has changed, or has declined to change.
type TenantImportExample struct {
	Tenant string `json:"tenant,omitempty"` // The name of the tenant.
	Key    string `json:"key,omitempty"`    // The name of the key.
	Detail string `json:"detail,omitempty"` // The values that differ, such as `from free to pro`.
}
