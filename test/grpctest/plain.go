package grpctest

import (
	"bytes"
	"net"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// Plain is a codec for messages that are plain bytes: a *[]byte.
type Plain struct{}

// Marshal implements encoding.Codec.
func (Plain) Marshal(v any) ([]byte, error) { return *v.(*[]byte), nil }

// Unmarshal implements encoding.Codec.
func (Plain) Unmarshal(b []byte, v any) error {
	*v.(*[]byte) = bytes.Clone(b)
	return nil
}

// Name implements encoding.Codec.
func (Plain) Name() string { return "proto" }

// ServePlain starts a gRPC server that has every method, with messages of Plain.
func ServePlain(t *testing.T, h func(method string, s grpc.ServerStream) error, options ...grpc.ServerOption) (server *grpc.Server, addr string) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return ServePlainOn(t, ln, h, options...), ln.Addr().String()
}

// ServePlainOn is like [ServePlain], but accepts the connections of ln.
func ServePlainOn(t *testing.T, ln net.Listener, h func(method string, s grpc.ServerStream) error, options ...grpc.ServerOption) *grpc.Server {
	t.Helper()
	server := grpc.NewServer(append(options, grpc.ForceServerCodec(Plain{}), grpc.UnknownServiceHandler(func(_ any, s grpc.ServerStream) error {
		method, _ := grpc.MethodFromServerStream(s)
		return h(method, s)
	}))...)
	go func() { _ = server.Serve(ln) }()
	t.Cleanup(server.Stop)
	return server
}

// DialPlain returns a client for messages of Plain. Its connection is in clear.
func DialPlain(t *testing.T, target string, options ...grpc.DialOption) *grpc.ClientConn {
	t.Helper()
	c, err := grpc.NewClient(target, append(options, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.ForceCodec(Plain{})))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}
