package listeners

import (
	"net/netip"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/node/machine"
)

// IsForbiddenAddr reports whether neither a route nor a key set may use an address.
func (a *Addresses) IsForbiddenAddr(to netip.AddrPort) bool {
	return dataplane.IsForbiddenAddr(to.Addr()) || a.IsManagementAddr(to)
}

// IsManagementAddr reports whether an address belongs to the admin API, Serf RPC, gossip or
// the mesh link of this node. No route may forward requests there.
func (a *Addresses) IsManagementAddr(to netip.AddrPort) bool {
	bound := &a.ports.Bound
	for _, listen := range []string{bound.Admin, a.mesh.RPCAddr(), a.mesh.Addr(), a.self.Config.Gossip.Bind, bound.Mesh} {
		own, err := netip.ParseAddrPort(listen)
		if err != nil || own.Port() != to.Port() {
			continue
		}
		if own.Addr() == to.Addr().Unmap() {
			return true
		}
		isAnyOrLoopback := own.Addr().IsUnspecified() || own.Addr().IsLoopback()
		if isAnyOrLoopback && machine.IsLocalAddr(to.Addr()) {
			return true
		}
	}
	return false
}
