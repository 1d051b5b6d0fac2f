// Package dataplane is the proxy. It accepts requests, matches them against the route table, forwards
// them to upstreams, and returns the responses.
//
// This package itself handles the client (downstream) side:
//
//   - h1*.go, h2*.go and h3*.go read requests and write responses in HTTP/1.1, HTTP/2 and HTTP/3.
//   - conn_registry.go is the registry of client connections, which listener.go, conn_eviction.go and server_stop.go use.
//   - tcp.go serves TCP routes, and tcp_relay.go hands their connections and upgraded connections to a relay.
//
// Server.handle runs the steps of a request, each of which is a package: match, admit, forward, respond
// and observe. The steps work on an exchange.Exchange, which is the same for all versions of HTTP, and
// read the table of package live. ARCHITECTURE.md describes the steps. Features take part in a request
// through the contract in internal/filter, which request_filters.go, side_subrequest.go and side.go implement.
//
// To prevent request smuggling, a message that two parsers could read differently is rejected and its
// connection is closed. The client gets 400, 501 or 505 for such a request, and 502 for such a response
// from an endpoint.
//
// Routes are matched by the canonical host and path. An endpoint gets the host and path as the client
// sent them, except that dot segments are resolved, non-ASCII bytes are escaped, and the route's
// rewrites are applied.
//
// An endpoint keeps its circuit breaker, counters and connections when the table changes, as long as
// its upstream and URL stay the same.
package dataplane
