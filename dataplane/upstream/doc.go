// Package upstream manages the connections to endpoints. It opens them, sends requests, and reads
// responses.
//
// For HTTP/1.1, a Pool holds idle connections and limits concurrent requests with a fair queue. Conn is
// one connection, and Response is one response. These types expose details that a proxy needs and an
// ordinary client hides: how much of a request was written, whether the response came early, and
// whether its body is complete. HTTP2Pool and HTTP2Conn do the same for HTTP/2, on top of package
// http2. Call is a whole round trip, for the requests to mirrors and auth services.
//
// Package forward decides what is sent to which endpoint, and what is retried.
package upstream
