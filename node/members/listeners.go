package members

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/node/regions"
)

// LinkedNodes returns the live nodes with the addresses of their mesh links.
func (m *List) LinkedNodes() (all []regions.LinkedNode) {
	for _, info := range m.All() {
		if info.Alive() {
			all = append(all, regions.LinkedNode{
				Name:   info.Report.Name,
				Region: info.Report.Region,
				Link:   ListenerAddr(info.Report.Listen.Mesh, info.Member.Addr),
			})
		}
	}
	return all
}

// KnownListeners returns the names of the listeners of all nodes. own are those of the node self.
func (m *List) KnownListeners(self string, own []string) []string {
	names := own
	for _, report := range m.Roster.Nodes() {
		if report.ID != self {
			names = append(names, strings.Split(report.Listeners, ",")...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ListenerAddr returns the address of a peer's listener as seen from this node. A listener on
// all interfaces is reached at the gossip address. The result is empty if the listener is on
// the loopback interface of another machine.
func ListenerAddr(listen, gossip string) string {
	at, err := netip.ParseAddrPort(listen)
	if err != nil {
		return ""
	}
	peer, err := netip.ParseAddrPort(gossip)
	switch {
	case err != nil, at.Addr().IsLoopback() && !peer.Addr().IsLoopback():
		return ""
	case at.Addr().IsUnspecified():
		return netip.AddrPortFrom(peer.Addr(), at.Port()).String()
	}
	return listen
}
