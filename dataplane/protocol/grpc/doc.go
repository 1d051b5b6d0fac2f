// Package grpc implements the parts of gRPC over HTTP/2 that a proxy needs: statuses, deadlines,
// message framing, and the messages of the health checking protocol. It does no I/O. It imports no gRPC
// library, because those libraries decode calls, whereas a proxy forwards them as bytes.
//
// See github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md.
package grpc
