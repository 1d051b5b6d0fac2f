// Package hostaddr finds the addresses that gossip needs. choose.go finds the address at which other nodes most
// likely reach this machine, without opening a connection. seeds.go resolves seeds to the addresses of nodes.
package hostaddr

import (
	"net"
	"net/netip"
	"slices"
)

// An Interface is a network interface that is up.
type Interface struct {
	Name string
	// Bridge marks a bridge without a network card, which most likely serves containers or virtual machines. Such an
	// interface exists on every machine, often with the same address.
	Bridge             bool
	Default4, Default6 bool         // the interface has the default route of IPv4 or IPv6
	Addrs              []netip.Addr // most suitable first
}

// Hints are what is known of the other nodes and of the way to them.
type Hints struct {
	SeenByPeers netip.Addr   // the IP from which this node's calls come, as seen by peers that cannot reach its advertised address
	SeedAddrs   []netip.Addr // the IPs of seeds, which may include this node's
	SourceAddrs []netip.Addr // this machine's addresses from which it would send to known nodes
}

// Choose returns the address at which other nodes most likely reach this machine. In
// this order: the address that peers have seen; the first address of the interface that a
// seed names; the address from which this machine sends to other nodes; the address of the
// default route; any other address that does not belong to a bridge. The result is invalid
// if there is none. only4 leaves out IPv6.
func Choose(nics []Interface, hints Hints, only4 bool) netip.Addr {
	usable := func(ip netip.Addr) bool { return ip.IsValid() && !ip.IsLoopback() && (ip.Is4() || !only4) }
	holder := func(ip netip.Addr) *Interface {
		for i := range nics {
			if usable(ip) && slices.Contains(nics[i].Addrs, ip) {
				return &nics[i]
			}
		}
		return nil
	}
	if holder(hints.SeenByPeers) != nil {
		return hints.SeenByPeers
	}
	for _, ip := range hints.SeedAddrs {
		// Use the first address of that interface. A later address may be shared, as between two load balancers.
		if n := holder(ip); n != nil {
			isCandidate := func(first netip.Addr) bool { return usable(first) && first.Is4() == ip.Is4() }
			return n.Addrs[slices.IndexFunc(n.Addrs, isCandidate)]
		}
	}
	for _, four := range []bool{true, false} {
		var toward []netip.Addr
		for _, ip := range hints.SourceAddrs {
			if ip.Is4() == four && holder(ip) != nil && !slices.Contains(toward, ip) {
				toward = append(toward, ip)
			}
		}
		if len(toward) == 1 {
			return toward[0]
		}
		if len(toward) > 1 {
			break // nodes are in several networks: the default route decides
		}
	}
	best := netip.Addr{}
	most := 0
	for _, n := range nics {
		for _, ip := range n.Addrs {
			if rank := n.rank(ip); usable(ip) && rank > most {
				best = ip
				most = rank
			}
		}
	}
	return best
}

// rank rates how likely other nodes reach ip; 0 means never. IPv4 is preferred to IPv6,
// and private addresses to public ones, except on the interface with the default route,
// where the first address wins.
func (n Interface) rank(ip netip.Addr) int {
	byDefault := (ip.Is4() && n.Default4) || (ip.Is6() && n.Default6)
	rank := 10
	switch {
	case ip.IsLinkLocalUnicast() && ip.Is6():
		return 0 // the address needs a zone, which differs between machines
	case byDefault:
		rank = 20
	case n.Bridge:
		return 0
	case ip.IsLinkLocalUnicast():
		return 1
	}
	if ip.Is4() {
		rank += 2
	}
	if ip.IsPrivate() && !byDefault {
		rank++
	}
	return rank
}

// SourceOf returns the address from which this machine would send to ip. The result is invalid if there is no route
// to ip. No packet is sent.
func SourceOf(ip netip.Addr) netip.Addr {
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, 7946)))
	if err != nil {
		return netip.Addr{}
	}
	defer func() { _ = c.Close() }()
	return c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

// upInterfaces returns what every system tells of the interfaces that are up: names and addresses.
func upInterfaces() ([]Interface, error) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var all []Interface
	for _, i := range interfaces {
		addrs, err := i.Addrs()
		if i.Flags&net.FlagUp == 0 || err != nil {
			continue // the interface is down, or was removed meanwhile
		}
		n := Interface{Name: i.Name}
		for _, a := range addrs {
			if prefix, err := netip.ParsePrefix(a.String()); err == nil {
				n.Addrs = append(n.Addrs, prefix.Addr().Unmap())
			}
		}
		all = append(all, n)
	}
	return all, nil
}
