package node

import (
	"cmp"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/version"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/roster"
)

// Status returns the whole state of this node.
func (n *Node) Status() api.Status {
	s := n.statusWithoutUpstreams()
	s.Upstreams = n.upstreams()
	return s
}

func (n *Node) statusWithoutUpstreams() api.Status {
	table := n.routes.Table()
	s := api.Status{
		Node:     members.DescribeNode(n.report.State()),
		Commit:   version.Commit(),
		Listen:   n.addresses.All(),
		Members:  []api.Member{},
		Isolated: n.mesh.Isolated(),
		Routes: api.RoutesStatus{
			Version:   table.Version(),
			Digest:    table.Digest(),
			AppliedAt: n.routes.AppliedAt(),
			Conflicts: n.routes.OpenConflicts(),
			Pending:   n.routes.Pending(),
			Files:     n.members.WatchedFileNames(),
			Blamed:    n.routeTrends().Blame(n.self.Now()),
			Trial:     n.trials.ShowRunning(),
		},
		Drift:  n.drift.Status(n.members.ExpectedNodes()),
		Limits: n.limitStatus(),

		Certificates: n.automatic.Status(),
		DNS:          n.dns.Status(),
		Sources:      n.sources(),
		Load:         members.DescribeLoad(n.report.Load()),
		RestartFor:   loaded(&n.unfinishedWork.restartFor),
		Features:     n.features.status(),
	}
	s.Routes.Pending = append(s.Routes.Pending, n.tableListeners.Pending()...)
	s.Node.DrainKept = n.rotation.IsKept()
	s.Node.StartedAt = n.self.Started
	s.MeshID = n.record.ID().String()
	s.Incomplete = n.record.IsIncomplete() || n.startup.IsOutdated()
	s.Problems = append(n.joinProblems(), n.record.Refusals()...)
	if why := n.routes.SaveError(); why != "" {
		s.Problems = append(s.Problems, "the newest routes are served, but not saved: "+why)
	}
	if why := n.startup.WhyDamaged(); why != "" && !s.Incomplete {
		s.Problems = append(s.Problems, why)
	}
	s.Problems = append(s.Problems, n.features.problems()...)
	for _, v := range n.members.All() {
		s.Members = append(s.Members, members.Describe(v))
	}
	return s
}

// joinProblems returns why this node waits for the routes of the mesh or, if it has routes, which
// seeds it has never reached.
func (n *Node) joinProblems() (all []string) {
	if n.startup.AwaitsRoutes() {
		return []string{"not ready, all requests get 503: " + n.startup.Reason()}
	}
	if _, why := n.startup.Overdue(); why != "" {
		all = append(all, "not ready: "+why)
	}
	for _, s := range n.mesh.UnreachedSeeds() {
		all = append(all, "the seed address "+s.Seed+" has never been reached: "+s.Reason)
	}
	return all
}

// Mesh returns what this node knows about each member.
func (n *Node) Mesh() api.Mesh {
	m := api.Mesh{Node: n.self.Config.Node.Name, Isolated: n.mesh.Isolated(), Members: []api.MeshNode{}}
	for _, v := range n.members.All() {
		node := members.DescribeNode(*v.Report)
		node.Name = v.Member.Name
		node.Region = cmp.Or(node.Region, v.Member.Region)
		m.Members = append(m.Members, api.MeshNode{
			Node:      node,
			Address:   v.Member.Addr,
			Status:    v.Member.Status,
			RTTMillis: members.RTTMillis(v.Member.RTT),
			Listen:    apiListen(v.Report.Listen),
			Listeners: strings.FieldsFunc(v.Report.Listeners, func(r rune) bool { return r == ',' }),
			Load:      members.DescribeLoad(v.Report.Load),
			Routes:    api.RoutesVersion{Version: v.Report.Routes.Version, Digest: v.Report.Routes.Digest},
		})
	}
	return m
}

func apiListen(l roster.Listen) api.Listen {
	return api.Listen{
		HTTP:   l.HTTP,
		HTTPS:  l.HTTPS,
		Mesh:   l.Mesh,
		Admin:  l.Admin,
		Gossip: l.Gossip,
		RPC:    l.RPC,
		DNS:    l.DNS,
	}
}
