package ads

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"syscall"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

// Watch returns a listener whose connections remember which side has closed them. gRPC ends a stream in the same way
// whether its Envoy has stopped, or has been cut off and still serves its old routes.
func Watch(ln net.Listener) net.Listener { return watchedListener{ln} }

type watchedListener struct{ net.Listener }

func (l watchedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &watchedConn{Conn: conn}, nil
}

// The states of a connection.
const (
	connOpen int32 = iota
	connClosedByClient
	connClosedHere
)

type watchedConn struct {
	net.Conn
	state atomic.Int32
}

func (c *watchedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		c.state.CompareAndSwap(connOpen, connClosedByClient)
	}
	return n, err
}

func (c *watchedConn) Close() error {
	c.state.CompareAndSwap(connOpen, connClosedHere)
	return c.Conn.Close()
}

// LocalAddr leads from a stream to its connection, because gRPC shows a handler only the addresses.
func (c *watchedConn) LocalAddr() net.Addr { return watchedAddr{c.Conn.LocalAddr(), c} }

type watchedAddr struct {
	net.Addr
	conn *watchedConn
}

// connOf returns the connection of a stream and its client's address. The connection is nil if it is not watched.
func connOf(ctx context.Context) (conn *watchedConn, client net.Addr) {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return nil, nil
	}
	local, _ := p.LocalAddr.(watchedAddr)
	return local.conn, p.Addr
}

// isClosedByClient reports whether the client has ended a stream or its connection. err is what has ended the stream.
func isClosedByClient(ctx context.Context, err error) bool {
	conn, _ := connOf(ctx)
	if conn == nil {
		return false
	}
	if state := conn.state.Load(); state != connOpen {
		return state == connClosedByClient
	}
	return errors.Is(err, io.EOF) || errors.Is(err, context.Canceled) || status.Code(err) == codes.Canceled
}

// isSameMachine reports whether the client of a stream runs on this machine.
func isSameMachine(ctx context.Context) bool {
	conn, address := connOf(ctx)
	if conn == nil {
		return false
	}
	client, isClientTCP := address.(*net.TCPAddr)
	local, isLocalTCP := conn.Conn.LocalAddr().(*net.TCPAddr)
	return isClientTCP && isLocalTCP && (client.IP.IsLoopback() || client.IP.Equal(local.IP))
}
