// Package dataplane is the proxy. It accepts requests, matches them against the route table, forwards
// them to upstreams, and returns the responses.
//
// This package itself handles the client (downstream) side. The prefix of a file says which part it belongs to:
//
//   - server: the Server, its configuration, and how it gets a new table. Start with server.go.
//   - listener: accepting connections.
//   - conn: the life of a client connection, whatever its protocol. conn_registry.go knows all of them.
//   - tls: the handshake, client certificates, and the batching of records.
//   - h1, h2 and h3: reading requests and writing responses in HTTP/1.1, HTTP/2 and HTTP/3.
//   - request: what is the same for a request in every version of HTTP.
//   - side: requests that the gateway makes for another request, such as the parts of a gathered response.
//   - tcp: TCP routes, and the handover of their connections and of upgraded connections to a relay.
//   - memory: what is charged to the memory budget.
//   - status: what the server reports about itself.
//
// Server.handle runs the steps of a request, each of which is a package: match, admit, forward, respond
// and observe. The steps work on an exchange.Exchange, which is the same for all versions of HTTP, and
// read the table of package live. ARCHITECTURE.md describes the steps. Features take part in a request
// through the contract in package feature, which request_filters.go and the side files implement.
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
