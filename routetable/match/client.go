package match

import (
	"net/netip"
	"slices"

	"github.com/meshgw/meshgw/routetable/canonical"
)

// clientOf returns the client's address, which is invalid if fields do not know it. The address is not a field of
// Request, so that requests to other routes do not have to copy it.
func clientOf(fields Fields) netip.Addr {
	if known, ok := fields.(interface{ ClientIP() netip.Addr }); ok {
		return known.ClientIP()
	}
	return netip.Addr{}
}

// hasClient reports whether the client is in one of the networks. An empty list accepts every client.
func hasClient(fields Fields, networks []netip.Prefix) bool {
	if len(networks) == 0 {
		return true
	}
	return canonical.IsClientIn(networks, clientOf(fields))
}

// clientBreadth returns the number of host bits in the widest network that c accepts. Conditions that accept every
// client are wider than any network. c may be nil.
func (c *Conditions) clientBreadth() int {
	const everyClient = 129
	if c == nil || len(c.Clients) == 0 {
		return everyClient
	}
	widest := 0
	for _, n := range c.Clients {
		widest = max(widest, n.Addr().BitLen()-n.Bits())
	}
	return widest
}

// coversClients reports whether each network of o lies in a network of c. An empty list accepts every client.
func coversClients(c, o []netip.Prefix) bool {
	isOutside := func(inner netip.Prefix) bool {
		return !slices.ContainsFunc(c, func(outer netip.Prefix) bool {
			return outer.Bits() <= inner.Bits() && outer.Contains(inner.Addr())
		})
	}
	return len(c) == 0 || (len(o) > 0 && !slices.ContainsFunc(o, isOutside))
}

// describeClient returns the condition on the client's address for an explanation.
func describeClient(fields Fields, networks []netip.Prefix) string {
	switch client := clientOf(fields); {
	case !client.IsValid():
		return "a client address, which the request does not name"
	case hasClient(fields, networks):
		return "client " + client.String()
	}
	return "another client address"
}
