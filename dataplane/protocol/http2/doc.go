// Package http2 implements HTTP/2 connections (RFC 9113). On a connection from a client, a Handler
// serves the requests (server.go). On a connection to an endpoint, the caller opens streams
// (client.go).
//
// One goroutine reads each connection (Conn.Run). Other goroutines append their frames to the
// connection's output buffer, and one goroutine at a time flushes it, so the frames of many streams
// leave in a single write. Received data is buffered in its stream, up to the stream's flow control
// window. The connection's window is always replenished immediately, so a stream that is not being read
// does not block other streams. The streams' windows are in window.go.
//
// The package knows nothing about the gateway's request type. It implements the framing itself, and
// uses golang.org/x/net to decode HPACK.
package http2
