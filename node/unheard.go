package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/roster"
)

// Serf tells a restarted node only about the members that are alive. This file finds the other nodes among the peers
// that the node has saved, so that it does not take a part of the mesh for the whole.

// defaultForgetAfter is how long the mesh lists a failed node, unless forget_failed_after is set.
const defaultForgetAfter = 72 * time.Hour

// unlistedPeers returns the saved peers that Serf does not list, although the mesh may not have forgotten them yet.
// forgetAfter is the setting forget_failed_after, or zero.
func (m members) unlistedPeers(forgetAfter time.Duration) []gossip.Peer {
	all := m.all()
	return slices.DeleteFunc(m.mesh.Peers(), func(p gossip.Peer) bool {
		_, isListed := slices.BinarySearchFunc(all, p.Name, func(info memberInfo, name string) int { return cmp.Compare(info.member.Name, name) })
		return isListed || time.Since(p.Seen) >= cmp.Or(forgetAfter, defaultForgetAfter)
	})
}

// unheardPeers returns the names of the unlisted peers that may still belong to the mesh. isSynced says that this node
// has the reports of another node.
func (m members) unheardPeers(forgetAfter time.Duration, isSynced bool) (names []string) {
	for _, p := range m.unlistedPeers(forgetAfter) {
		report := m.roster.Find(p.Name)
		switch {
		case !p.Left.IsZero():
		case report != nil && report.Phase == roster.Draining: // it was stopped
		case report == nil && isSynced && m.seemsRemoved(p):
		default:
			names = append(names, p.Name)
		}
	}
	return names
}

// seemsRemoved reports whether a peer of which no node has a report was removed from the mesh. The other explanation is
// that all nodes have restarted since it failed. It then counts for as long as it does for limits.
func (m members) seemsRemoved(p gossip.Peer) bool {
	knewIt := func(info memberInfo) bool {
		return info.alive() && info.report.ID != "" && info.report.StartedAt <= p.Seen.UnixMilli()
	}
	return time.Since(p.Seen) >= absentFor || slices.ContainsFunc(m.all(), knewIt)
}

func (n *Node) unheardPeers() []string {
	return n.members.unheardPeers(n.self.cfg.Gossip.ForgetFailedAfter, isClosed(n.mesh.Synced(nodesState)))
}

func (n *Node) isUnheard(name string) bool { return slices.Contains(n.unheardPeers(), name) }

// expectedNodes returns the names of the other nodes that should serve the route table.
func (n *Node) expectedNodes() []string {
	names := n.unheardPeers()
	for _, info := range n.members.all() {
		if m := &info.member; m.Node && !m.Self && (m.Status == api.MemberAlive || m.Status == api.MemberFailed) {
			names = append(names, m.Name)
		}
	}
	return names
}
