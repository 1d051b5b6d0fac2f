package exchange

import (
	"bytes"
	"iter"
	"net/netip"
	"slices"
	"strconv"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// ClientNetwork returns the address that stands for all addresses of one client: in IPv6 those of
// its /64, the smallest network that a provider usually assigns.
func ClientNetwork(addr netip.Addr) netip.Addr {
	if addr.Is4() || addr.Is4In6() {
		return addr
	}
	prefix, _ := addr.Prefix(64) // an IPv6 address has 64 bits
	return prefix.Addr()
}

// ContainsAddr reports whether one of networks contains ip.
func ContainsAddr(networks []netip.Prefix, ip netip.Addr) bool {
	for _, n := range networks {
		if n.Contains(ip) {
			return true
		}
	}
	return false
}

// ForwardedHops yields the entries of X-Forwarded-For from right to left.
func ForwardedHops(fields []message.Field) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for _, f := range slices.Backward(fields) {
			if f.ID != message.XForwardedFor {
				continue
			}
			for rest := f.Value; len(rest) > 0; {
				comma := bytes.LastIndexByte(rest, ',')
				if !yield(bytes.Trim(rest[comma+1:], " \t")) {
					return
				}
				rest = rest[:max(comma, 0)]
			}
		}
	}
}

// ParseForwardedAddr parses an address, with or without port and brackets. Azure's Application Gateway appends the port
// to an IPv6 address without brackets. If such an entry is also an address, as 2001:db8::7:4711 is, it is read as one.
func ParseForwardedAddr(hop []byte) (netip.Addr, bool) {
	ip, err := netip.ParseAddr(string(bytes.Trim(hop, "[]")))
	if colon := bytes.LastIndexByte(hop, ':'); err != nil && colon >= 0 && isPort(hop[colon+1:]) {
		ip, err = netip.ParseAddr(string(bytes.Trim(hop[:colon], "[]")))
	}
	return ip.Unmap().WithZone(""), err == nil
}

func isPort(text []byte) bool {
	_, err := strconv.ParseUint(string(text), 10, 16)
	return err == nil
}
