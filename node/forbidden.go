package node

import (
	"net/netip"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/node/machine"
)

// isForbiddenAddr reports whether neither a route nor a key set may use an address.
func (a *addresses) isForbiddenAddr(to netip.AddrPort) bool {
	return dataplane.IsForbiddenAddr(to.Addr()) || a.isManagementAddr(to)
}

// isManagementAddr reports whether an address belongs to the admin API, Serf RPC, gossip or
// the mesh link of this node. No route may forward requests there.
func (a *addresses) isManagementAddr(to netip.AddrPort) bool {
	listening := a.listenAddrs()
	for _, listen := range []string{listening.Admin, listening.RPC, listening.Gossip, a.self.cfg.Gossip.Bind, listening.Mesh} {
		own, err := netip.ParseAddrPort(listen)
		if err != nil || own.Port() != to.Port() {
			continue
		}
		if own.Addr() == to.Addr().Unmap() || ((own.Addr().IsUnspecified() || own.Addr().IsLoopback()) && machine.IsLocalAddr(to.Addr())) {
			return true
		}
	}
	return false
}
