package dataplane

import (
	"net/netip"

	"github.com/meshgw/meshgw/dataplane/upstream/dial"
)

// IsForbiddenAddr reports whether ip is an address that no request may be sent to, such as
// the metadata service of a cloud: see dial.IsForbidden.
func IsForbiddenAddr(ip netip.Addr) bool { return dial.IsForbidden(ip) }
