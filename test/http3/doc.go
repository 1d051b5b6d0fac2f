// Package http3 tests HTTP/3 with nodes that run as processes. The tests of the protocol itself are in
// dataplane/internal/http3.
package http3
