package bans

import "net/netip"

// Set is an immutable set of networks for fast lookups of addresses. The zero Set is empty.
type Set struct {
	// networks is an interface in order to hide bart.Lite. If the field had that type, every package that can reach
	// the field would compile bart's generic methods again.
	networks interface{ Lookup(netip.Addr) bool }
}

// Contains reports whether an address is in one of the networks. It does not
// allocate.
func (s *Set) Contains(ip netip.Addr) bool { return s.networks != nil && s.networks.Lookup(ip) }
