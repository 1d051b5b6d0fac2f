// Package ratelimit finds the limit for a descriptor of Envoy's rate limit service. The service itself is
// in dataplane/feature/ratelimits.
package live
