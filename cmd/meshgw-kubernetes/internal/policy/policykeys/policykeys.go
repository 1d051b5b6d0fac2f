// Package policykeys lists the keys that a Policy may set. The tests generate the custom resource definition from these
// lists, and the API server enforces it.
package policykeys

// Route returns the route keys that a Policy may set. None of them selects hosts, paths, listeners, endpoints, priority
// or files. Headers, redirects, mirrors and CORS are left out because the Gateway API has filters for them.
func Route() []string {
	return []string{
		"allow", "auth", "buffer_body", "cache", "compress", "deny", "encoded_slashes", "error_pages",
		"limits", "max_body", "retries", "satisfy", "tenants", "timeouts", "upgrade",
	}
}

// Upstream returns the upstream keys that a Policy may set. TLS is configured with a BackendTLSPolicy instead.
func Upstream() []string {
	return []string{
		"balance", "circuit_breaker", "failover", "health_check",
		"max_connections", "max_pending", "outlier", "retries", "timeouts",
	}
}
