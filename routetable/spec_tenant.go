package routetable

// Users read the comments in this file. See spec.go for how to write them.

// Tenant is a customer or an application that calls your API. A tenant can have its own limits and priority, and
// routes can be restricted to certain tenants.
type Tenant struct {
	// The tenant's name, by which routes and logs refer to it.
	Name string `json:"name"`

	// How the tenant's requests are recognized. Every tenant needs this block.
	Identify *Identify `json:"identify,omitempty"`

	// The priority of the tenant's requests for load shedding.
	// Default: the route's priority.
	Priority string `json:"priority,omitempty"`

	// The limits that apply to the tenant across all routes.
	Limits *TenantLimits `json:"limits,omitempty"`

	// The name of the tenant's plan, which routes list in `plans` and limits in `plan_rates`.
	// Default: no plan.
	Plan string `json:"plan,omitempty"`

	// The name of the tenant's cell, which routes map to an upstream in `cell_upstreams`.
	// Default: no cell.
	Cell string `json:"cell,omitempty"`

	// The only regions whose endpoints may receive the tenant's requests. Without a usable endpoint there, a request
	// gets 503.
	// Allowed: up to 128 bytes, counting a comma between the names.
	// Default: all regions.
	Regions *[]string `json:"regions,omitempty"`
}

// Identify says how the requests of a tenant are recognized. Set exactly one of `header`, `api_key_sha256`,
// `jwt_claim` and `mtls_san`. Two tenants cannot have the same identity.
type Identify struct {
	// The name of a header that identifies the tenant. It requires `value`. The header counts only in requests from a
	// trusted proxy.
	Header string `json:"header,omitempty"`

	// The value that `header` must have.
	Value string `json:"value,omitempty"`

	// The SHA-256 hash of each of the tenant's API keys. With an empty list, the tenant has no valid key.
	// Allowed: 64 hexadecimal digits.
	APIKeySHA256 []string `json:"api_key_sha256,omitzero"`

	// A claim of a verified JSON Web Token, with the value that it must have.
	JWTClaim *NameValue `json:"jwt_claim,omitempty"`

	// A subject alternative name of a verified client certificate.
	MTLSSAN string `json:"mtls_san,omitempty"`
}

// TenantLimits limits the requests of a tenant across all routes and all nodes.
type TenantLimits struct {
	// The sustained rate of the tenant's requests.
	// Default: no rate limit.
	Rate *Rate `json:"rate,omitempty"`

	// The number of requests that may arrive at once. It requires `rate`, and is an error with a rate per month.
	// Allowed: at least `1`.
	// Default: the rate per second, but at least 1; N for a rate of `N/h` or `N/d`.
	Burst *int64 `json:"burst,omitempty"`

	// The maximum number of the tenant's requests in progress.
	// Allowed: `1` to `1073741824`.
	// Default: no concurrency limit.
	Concurrency int `json:"concurrency,omitempty"`

	// Makes the limits a dry run: they count the requests that they would reject, but reject none.
	Shadow bool `json:"shadow,omitempty"`
}
