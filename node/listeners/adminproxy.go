package listeners

import (
	"bufio"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/proxyproto"
)

// optionalProxyListener lets the connections from some networks begin with a PROXY header. AWS's Network Load Balancer
// sends the header in its health checks. It is optional, because Prometheus and the kubelet share those networks.
type optionalProxyListener struct {
	net.Listener
	networks func() []netip.Prefix
}

// Accept implements net.Listener. It reads nothing, so that a silent client delays no other client.
func (l optionalProxyListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	peer, _ := netip.ParseAddrPort(conn.RemoteAddr().String()) // an invalid address is in no network
	if !exchange.ContainsAddr(l.networks(), peer.Addr().Unmap().WithZone("")) {
		return conn, nil
	}
	c := &optionalProxyConn{Conn: conn, reader: bufio.NewReader(conn)}
	c.skipHeaderOnce = sync.OnceValue(c.skipHeader)
	return c, nil
}

// optionalProxyConn discards a PROXY header in its first read. The admin server's deadline for the TLS handshake or the
// request's head therefore covers the header too.
type optionalProxyConn struct {
	net.Conn
	reader         *bufio.Reader
	skipHeaderOnce func() error
	hasHeader      atomic.Bool
}

// Read implements net.Conn.
func (c *optionalProxyConn) Read(p []byte) (int, error) {
	if err := c.skipHeaderOnce(); err != nil {
		return 0, err
	}
	return c.reader.Read(p)
}

// HasProxyHeader lets the admin server know that the caller is not a local program.
func (c *optionalProxyConn) HasProxyHeader() bool { return c.hasHeader.Load() }

func (c *optionalProxyConn) skipHeader() error {
	// Every request and TLS handshake is longer than these prefixes, and begins differently.
	const version1, version2 = "PROXY ", "\r\n\r\n\x00\r"
	start, err := c.reader.Peek(len(version1))
	if err != nil || (string(start) != version1 && string(start) != version2) {
		return err
	}
	c.hasHeader.Store(true)
	_, err = proxyproto.ReadClient(c.reader)
	return err
}
