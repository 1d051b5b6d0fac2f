// Package endpoint combines everything that this node knows about an endpoint in one type: its address,
// connections, health, circuit breaker, load and certificates.
//
// An Endpoint is one address of an upstream. If a URL has a host name with several addresses, each
// address gets its own Endpoint, and together they form a group of Siblings. The outcomes of requests,
// health checks and background connections keep the state up to date.
//
// Package forward chooses the endpoint for a request, and sends the request.
package endpoint
