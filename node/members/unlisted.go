package members

import (
	"cmp"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/members/roster"
)

// Serf tells a restarted node only about the members that are alive. This file finds the other nodes among the peers
// that the node has saved, so that it does not take a part of the mesh for the whole.

// defaultForgetAfter is how long the mesh lists a failed node, unless forget_failed_after is set.
const defaultForgetAfter = 72 * time.Hour

// UnlistedPeers returns the saved peers that Serf does not list, although the mesh may not have forgotten them yet.
func (m *List) UnlistedPeers() []gossip.Peer {
	all := m.All()
	return slices.DeleteFunc(m.mesh.Peers(), func(p gossip.Peer) bool {
		_, isListed := slices.BinarySearchFunc(all, p.Name, func(info Info, name string) int {
			return cmp.Compare(info.Member.Name, name)
		})
		return isListed || time.Since(p.Seen) >= cmp.Or(m.forgetAfter, defaultForgetAfter)
	})
}

// UnheardPeers returns the names of the unlisted peers that probably still belong to the mesh. A peer of which no node
// has a report counts for as long as it does for limits.
func (m *List) UnheardPeers() []string {
	return m.unlistedNames(func(p gossip.Peer) bool { return time.Since(p.Seen) >= absentFor || m.wasRemoved(p) })
}

// MissingPeers returns the names of the unlisted peers that are not known to have left the mesh. It includes
// UnheardPeers, and is for changes that would lock out a peer that returns, such as after a long power cut.
func (m *List) MissingPeers() []string { return m.unlistedNames(m.wasRemoved) }

// unlistedNames returns the names of the unlisted peers that have not left. isGone decides about those of which no node
// has a report.
func (m *List) unlistedNames(isGone func(gossip.Peer) bool) (names []string) {
	isSynced := m.isSynced()
	for _, p := range m.UnlistedPeers() {
		report := m.Roster.Find(p.Name)
		switch {
		case !p.Left.IsZero():
		case report != nil && report.Phase == roster.Draining: // it was stopped
		case report == nil && isSynced && isGone(p):
		default:
			names = append(names, p.Name)
		}
	}
	return names
}

// Unreachable returns the names of the nodes that still belong to the mesh but do not answer: the failed members, and
// the unheard peers.
func (m *List) Unreachable() []string {
	names := m.UnheardPeers()
	for _, info := range m.All() {
		if info.Member.Node && info.Member.Status == api.MemberFailed {
			names = append(names, info.Member.Name)
		}
	}
	slices.Sort(names)
	return names
}

// wasRemoved reports whether a peer of which no node has a report was removed from the mesh. The other explanation is
// that all nodes have restarted since it failed.
func (m *List) wasRemoved(p gossip.Peer) bool {
	knewIt := func(info Info) bool {
		return info.Alive() && info.Report.ID != "" && info.Report.StartedAt <= p.Seen.UnixMilli()
	}
	return slices.ContainsFunc(m.All(), knewIt)
}

// ExpectedNodes returns the names of the other nodes that should serve the route table.
func (m *List) ExpectedNodes() []string {
	names := m.UnheardPeers()
	for _, info := range m.All() {
		member := &info.Member
		isOtherNode := member.Node && !member.Self
		if isOtherNode && (info.Alive() || member.Status == api.MemberFailed) {
			names = append(names, member.Name)
		}
	}
	return names
}
