package members

import (
	"context"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/node/local"
	"github.com/meshgw/meshgw/node/members/reach"
	"github.com/meshgw/meshgw/node/members/roster"
)

// LimitMesh implements limits.Mesh.
type LimitMesh struct {
	self    *local.Node
	mesh    Transport
	members *List
	reach   *reach.Monitor
	absent  *AbsentPeers
}

// NewLimitMesh returns the mesh as the limiter sees it. It does not use the mesh yet.
func NewLimitMesh(self *local.Node, mesh Transport, list *List, monitor *reach.Monitor) LimitMesh {
	return LimitMesh{self: self, mesh: mesh, members: list, reach: monitor, absent: NewAbsentPeers(self.Config.Gossip)}
}

// Members returns the nodes that can be homes of keys, and those that could.
func (g LimitMesh) Members() []limits.Member { return g.absent.AddTo(g.members.Snapshot().ForLimits()) }

// reportsTimeout is how long a starting node waits for the first reports of the live nodes. It is short, because a
// node that has just failed never reports.
const reportsTimeout = 2 * time.Second

// IntroduceTo waits until the limiter of a starting node knows the other nodes. Until then the limiter takes itself
// for the home of their keys, and would give out again what they have counted.
func (g LimitMesh) IntroduceTo(ctx context.Context, limiter *limits.Limiter) {
	g.absent.Find(ctx, slices.DeleteFunc(g.mesh.Peers(), g.isAccountedFor), g.reach.Answers)
	g.awaitKnown(ctx, limiter, reportsTimeout, func() []string { return append(g.absent.IDs(), g.liveIDs()...) })
	for _, info := range g.members.All() {
		m := info.Member
		isOtherNode := m.Node && !m.Self
		isAliveOrFailed := info.Alive() || m.Status == api.MemberFailed
		if isOtherNode && isAliveOrFailed && info.Report.ID == "" {
			g.absent.Add(gossip.Peer{Name: m.Name, Addr: m.Addr, Region: m.Region, Seen: time.Now()})
		}
	}
	g.awaitKnown(ctx, limiter, AbsentProbeTimeout, g.absent.IDs)
}

// awaitKnown waits until the limiter knows the nodes with the given ids, or until the timeout.
func (g LimitMesh) awaitKnown(
	ctx context.Context,
	limiter *limits.Limiter,
	timeout time.Duration,
	ids func() []string,
) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	limiter.MembersChanged()
	isUnknown := func(id string) bool { return !limiter.Knows(id) }
	for slices.ContainsFunc(ids(), isUnknown) && loop.Pause(ctx, 5*time.Millisecond) {
	}
}

// isAccountedFor reports whether a peer of the previous run is a member, or has told the mesh that it stops.
func (g LimitMesh) isAccountedFor(p gossip.Peer) bool {
	if report := g.members.Roster.Find(p.Name); report != nil && report.Phase == roster.Draining {
		return true
	}
	return slices.ContainsFunc(g.members.All(), func(info Info) bool { return info.Member.Name == p.Name })
}

// liveIDs returns the ids of the other live nodes. The id is empty if the node's first report has not arrived.
func (g LimitMesh) liveIDs() (ids []string) {
	for _, info := range g.members.All() {
		if info.Member.Node && !info.Member.Self && info.Alive() {
			ids = append(ids, info.Report.ID)
		}
	}
	return ids
}

// Send sends a datagram to the limiter of another node.
func (g LimitMesh) Send(member string, data []byte) {
	g.mesh.SendDatagram(member, limits.StateName, data)
}

// Region returns the region of this node.
func (g LimitMesh) Region() string { return g.self.Config.Node.Region }

// SendToService sends a datagram to one of the limiter's further services at another node.
func (g LimitMesh) SendToService(member, service string, data []byte) {
	g.mesh.SendDatagram(member, service, data)
}

// Push sends the changes of the limiter's state to other nodes at once.
func (g LimitMesh) Push() { g.mesh.Push(limits.StateName) }

// MayCreateSecret is true at once for a node that knows no other. In a mesh, the node with
// the lowest name creates the secret, once it has synced. If no node answers, each may after
// a while.
func (g LimitMesh) MayCreateSecret(waited time.Duration) bool {
	if (!g.HasPeers() && IsAlone(g.self)) || waited >= limits.CreateSecretAfter {
		return true
	}
	return loop.IsClosed(g.mesh.Synced(limits.StateName)) && g.members.HasLowestName()
}

// HasPeers reports whether another node is alive. After "serf join", that is so before the node has saved any peer.
func (g LimitMesh) HasPeers() bool { return len(g.liveIDs()) > 0 }

// Peers implements books.Mesh.
func (g LimitMesh) Peers() (peers []books.Peer) {
	for _, info := range g.members.All() {
		m := info.Member
		isMember := info.Alive() || m.Status == api.MemberFailed
		if !m.Node || m.Self || !isMember {
			continue
		}
		peer := books.Peer{Name: m.Name, RTT: m.RTT, IsAlive: info.Alive()}
		if info.Report.ID != "" {
			peer.ID = limits.NodeID(info.Report.ID)
			peer.IsOlder = info.Report.IsUnsupported()
			peer.LacksEstimates = info.Report.Capability < roster.Capability0110
		}
		peers = append(peers, peer)
	}
	return peers
}

// Call implements books.Mesh.
func (g LimitMesh) Call(ctx context.Context, node, service string, request []byte) ([]byte, error) {
	return g.mesh.Call(ctx, node, service, request)
}

// RefusedBy implements books.Refusable.
func (g LimitMesh) RefusedBy() string { return g.mesh.RefusedBy() }
