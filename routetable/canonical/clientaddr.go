package canonical

import (
	"net/netip"
	"slices"
)

// UnknownClient returns the address of an unknown client, which is "::". It is not the zero netip.Addr, because the link header
// would omit that, and the next node would take the sending gateway for the client.
func UnknownClient() netip.Addr { return netip.IPv6Unspecified() }

// IsClientIn reports whether a client is in one of the networks. An unknown client is in none, not even in ::/0.
func IsClientIn(networks []netip.Prefix, client netip.Addr) bool {
	return client != UnknownClient() &&
		slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(client) })
}
