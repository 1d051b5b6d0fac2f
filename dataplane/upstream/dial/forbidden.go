package dial

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
)

// ErrForbidden is returned for an address that routes must not reach.
var ErrForbidden = errors.New("address that no route may reach")

var (
	nat64       = netip.MustParsePrefix("64:ff9b::/96")  // RFC 6052
	awsServices = netip.MustParsePrefix("fd00:ec2::/32") // metadata, credentials of containers, name servers

	// metadataServices lacks 169.254.169.254, because that address is link-local.
	metadataServices = []netip.Addr{
		netip.MustParseAddr("fd20:ce::254"),       // Google
		netip.MustParseAddr("fd00:c1::a9fe:a9fe"), // Oracle
		netip.MustParseAddr("100.100.100.200"),    // Alibaba
		netip.MustParseAddr("168.63.129.16"),      // Azure
	}
)

// check protects against server-side request forgery: no route may send requests to the
// node's management ports, or to an address that IsForbidden. It sees the address after
// the DNS lookup, so a host name cannot circumvent it.
func (d *Dialer) check(to netip.AddrPort) error {
	if IsForbidden(to.Addr()) || (d.Forbidden != nil && d.Forbidden(to)) {
		return fmt.Errorf("%s: %w", to, ErrForbidden)
	}
	return nil
}

// IsForbidden reports whether ip is an address that no request may be sent to: link-local
// addresses and others where clouds serve metadata and credentials to their machines,
// multicast, and the unspecified address. An address behind NAT64 counts as the IPv4
// address that it contains.
func IsForbidden(ip netip.Addr) bool {
	ip = ip.Unmap().WithZone("")
	if ip.Is6() && nat64.Contains(ip) {
		b := ip.As16()
		ip = netip.AddrFrom4([4]byte(b[12:]))
	}
	return ip.IsLinkLocalUnicast() || ip.IsMulticast() || ip.IsUnspecified() || isMetadata(ip)
}

// isMetadata reports whether ip is the metadata service of a cloud.
func isMetadata(ip netip.Addr) bool {
	return awsServices.Contains(ip) || slices.Contains(metadataServices, ip)
}
