// Package dataplane is the proxy: it accepts requests, decides by the route table what happens to
// them, forwards them to upstreams, and returns the responses.
//
// It has the connections of clients, and reads requests and writes responses in HTTP/1.1 and HTTP/2:
//
//   - h1*.go and h2*.go are the client side (downstream) in either version;
//   - clientconn.go, listener.go, eviction.go and disconnect.go manage client connections.
//
// Server.handle runs the steps of a request, which are packages: match, admit, forward, respond and
// observe. They work on an exchange.Exchange, which is the same for both versions of HTTP, and by the
// table of package live. ARCHITECTURE.md has the steps in a table. Features join a request
// through the contract in internal/filter, which filters.go and subrequest.go implement.
//
// Requests and responses that two parsers could read differently are rejected, to prevent request
// smuggling: clients get 400, 501 or 505, and a response from an endpoint becomes 502. The
// connection is closed. Routes are matched by the canonical host and path. An endpoint gets them as
// received, except that dot segments are resolved, bytes outside ASCII escaped, and the route's
// rewrites applied.
//
// The live state of an endpoint (breaker, counters, connections) is kept when the table changes, as
// long as upstream and URL stay the same.
package dataplane
