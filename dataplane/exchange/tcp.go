package exchange

import "net/netip"

// TCPDownstream is the Downstream of a TCP connection. The connection is one exchange, whose response is a tunnel.
type TCPDownstream interface {
	Downstream

	// Addresses returns the client's address, and the address to which it has connected.
	Addresses() (from, to netip.AddrPort)
}

// TCPAddresses returns the addresses of the client's connection if the exchange is a TCP connection, which another
// gateway may have forwarded.
func (x *Exchange) TCPAddresses() (from, to netip.AddrPort) {
	if x.Forwarded != nil {
		return netip.AddrPortFrom(x.Client, x.Forwarded.ClientPort), x.Forwarded.Destination
	}
	if d, ok := x.Downstream.(TCPDownstream); ok {
		return d.Addresses()
	}
	return from, to
}
