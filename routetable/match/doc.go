// Package match finds the route of a request by host, path, method, headers, query
// parameters and cookies, with the precedence of HTTPRoute in the Kubernetes Gateway API, and explains the
// choice.
//
// It does not know what a route does. The type parameter R is the caller's type for a route.
//
// Rivals and Search help validation to decide whether two routes can compete for a request.
package match
