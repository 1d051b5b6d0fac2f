// Package endpoint has all that this node knows of an endpoint, in one type: address,
// connections, health, circuit breaker, load and certificates.
//
// An Endpoint is one address of an upstream. If its URL has a host name with several
// addresses, there is one Endpoint for each, and together they are Siblings. Besides what
// requests show, health checks and background connections keep the state up to date.
//
// Package dataplane chooses the endpoint of a request, and sends the request.
package endpoint
