// Package http3 tests HTTP/3 with nodes that run as processes. The tests of the protocol itself are in
// dataplane/protocol/http3.
package http3
