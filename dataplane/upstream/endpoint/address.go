package endpoint

import (
	"net/netip"

	"github.com/meshgw/meshgw/routetable"
)

// Address is the address of an endpoint: the one in the route table and, if that has a host
// name, one of the addresses that it resolves to.
type Address struct {
	Configured routetable.Address
	IP         netip.Addr // zero if Address has an IP address, or the host name is not resolved yet

	// Sharing is the number of addresses of the host name that share the weight and the
	// connections of the endpoint. It is 0 if this one gets no requests, because it could
	// never be reached while others could.
	Sharing int

	Gone bool // the host name does not exist any more
}

// Connections returns this address's part of an endpoint's maximum of connections.
func (p Address) Connections(maximum int) int {
	return (maximum + max(1, p.Sharing) - 1) / max(1, p.Sharing)
}

// HostPort returns where connections go, as host:port. The host is a name only if it is not resolved yet.
func (p Address) HostPort() string {
	if p.IP.IsValid() {
		return netip.AddrPortFrom(p.IP, uint16(p.Configured.Port)).String()
	}
	return p.Configured.HostPort
}

// IsLocal reports whether an address is in this node's region. One without a region is
// local everywhere.
func (n *Node) IsLocal(a routetable.Address) bool { return a.Region == "" || a.Region == n.Region }
