// Package policykeys lists the keys that a Policy may set. The tests generate the custom resource definition from these
// lists, and the API server enforces it.
package policykeys

import (
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// Route returns the route keys that a Policy may set, in alphabetical order.
func Route() []string {
	return slices.Sorted(slices.Values(routetable.RouteKeyNames(routetable.InPolicy)))
}

// Upstream returns the upstream keys that a Policy may set. TLS is configured with a BackendTLSPolicy instead.
func Upstream() []string {
	return []string{
		"balance", "circuit_breaker", "failover", "health_check",
		"max_connections", "max_pending", "outlier", "retries", "timeouts",
	}
}
