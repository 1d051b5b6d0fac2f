package nameserver

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/nameserver/dnszone"
)

const (
	// Resolvers use TCP rarely, so small bounds suffice. They reserve the file descriptors for requests.
	maxConnections           = 256
	maxConnectionsPerNetwork = 32

	// exchangeTimeout is the time in which a client must send its next query and read the response.
	exchangeTimeout = 10 * time.Second

	// socketBuffer bounds the kernel's memory for a client that sends queries and reads no responses.
	socketBuffer = 16 << 10
)

// serveTCP accepts connections until the listener is closed, and then closes them.
func (s *Server) serveTCP(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	defer s.connections.closeAll()
	for {
		conn, err := s.cfg.Streams.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) || !loop.Pause(ctx, errorPause) {
				return
			}
			continue
		}
		began := time.Now()
		if tcp, ok := conn.(*net.TCPConn); ok {
			_ = tcp.SetReadBuffer(socketBuffer)
			_ = tcp.SetWriteBuffer(socketBuffer)
		}
		s.connections.add(conn)
		running.Go(func() {
			defer s.connections.remove(conn)
			for s.exchange(ctx, conn) {
			}
		})
		s.rest(ctx, began)
	}
}

// exchange answers the next query of a connection, and reports whether the connection can be used again.
func (s *Server) exchange(ctx context.Context, conn net.Conn) bool {
	var length uint16
	if conn.SetDeadline(time.Now().Add(exchangeTimeout)) != nil {
		return false
	}
	if binary.Read(conn, binary.BigEndian, &length) != nil || length > maxQuery {
		return false
	}
	message := make([]byte, length)
	if _, err := io.ReadFull(conn, message); err != nil {
		return false
	}
	defer s.rest(ctx, time.Now())
	response := s.respond(dnszone.Query{Message: message, TCP: true}, &s.cfg.Metrics.tcp, nil)
	if response == nil {
		return false
	}
	_, err := conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(response))), response...))
	return err == nil
}

// connections bounds the open TCP connections. It is safe for concurrent use.
type connections struct {
	mu   sync.Mutex
	open []connection // the oldest comes first
}

type connection struct {
	conn    net.Conn
	network netip.Prefix
}

// add records a new connection. At a bound it closes the oldest connection of the same network, or the oldest of all.
// Refusing the new connection instead would let idle clients lock everyone out.
func (c *connections) add(conn net.Conn) {
	if evicted := c.insert(connection{conn: conn, network: networkOf(conn.RemoteAddr())}); evicted != nil {
		c.remove(evicted)
	}
}

// insert returns the connection that has to make room, or nil.
func (c *connections) insert(added connection) net.Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open = append(c.open, added)
	var oldest net.Conn
	neighbours := 0
	for _, other := range slices.Backward(c.open) {
		if other.network == added.network {
			oldest = other.conn
			neighbours++
		}
	}
	switch {
	case neighbours > maxConnectionsPerNetwork:
		return oldest
	case len(c.open) > maxConnections:
		return c.open[0].conn
	}
	return nil
}

// remove closes and forgets a connection. It may be called more than once.
func (c *connections) remove(conn net.Conn) {
	_ = conn.Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open = slices.DeleteFunc(c.open, func(other connection) bool { return other.conn == conn })
}

func (c *connections) closeAll() {
	c.mu.Lock()
	open := slices.Clone(c.open)
	c.mu.Unlock()
	for _, other := range open {
		c.remove(other.conn)
	}
}
