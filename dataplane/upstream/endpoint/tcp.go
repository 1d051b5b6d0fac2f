package endpoint

import (
	"context"
	"net"
	"net/netip"

	"github.com/meshgw/meshgw/dataplane/protocol/proxyproto"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/dial"
)

// DialFor opens a connection for the client of a TCP route, which has connected from one address to another.
// If the upstream uses the PROXY protocol, the connection begins with these addresses.
func (e *Endpoint) DialFor(ctx context.Context, from, to netip.AddrPort) (net.Conn, error) {
	if e.proxyProtocol != 0 {
		ctx = dial.WithPreamble(ctx, proxyproto.AppendHeader(nil, e.proxyProtocol, from, to))
	}
	return e.Pool.Dial(ctx)
}

// SendsAddresses reports whether DialFor uses the addresses of the client's connection.
func (e *Endpoint) SendsAddresses() bool { return e.proxyProtocol != 0 }

// withProxyHeader returns a dialer that also sends a PROXY header for the node's own connections: health checks and probes.
func (e *Endpoint) withProxyHeader(connect upstream.Dialer) upstream.Dialer {
	if e.proxyProtocol == 0 {
		return connect
	}
	local := proxyproto.AppendHeader(nil, e.proxyProtocol, netip.AddrPort{}, netip.AddrPort{})
	return func(ctx context.Context) (net.Conn, error) { return connect(dial.WithPreamble(ctx, local)) }
}
