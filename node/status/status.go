package status

import (
	"cmp"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/version"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/roster"
)

// Status returns the whole state of this node.
func (rep *Reporter) Status() api.Status {
	s := rep.statusWithoutUpstreams()
	s.Upstreams = rep.upstreams()
	return s
}

func (rep *Reporter) statusWithoutUpstreams() api.Status {
	table := rep.Routes.Table()
	s := api.Status{
		Node:     members.DescribeNode(rep.Report.State()),
		Commit:   version.Commit(),
		Listen:   rep.Addresses.All(),
		Members:  []api.Member{},
		Isolated: rep.Gossip.Isolated(),
		Routes: api.RoutesStatus{
			Version:   table.Version(),
			Digest:    table.Digest(),
			AppliedAt: rep.Routes.AppliedAt(),
			Conflicts: rep.Routes.OpenConflicts(),
			Pending:   rep.Routes.Pending(),
			Files:     rep.Members.WatchedFileNames(),
			Blamed:    rep.routeTrends().Blame(rep.Self.Now()),
			Trial:     rep.Trials.ShowRunning(),
		},
		Drift:  rep.Drift.Status(rep.Members.ExpectedNodes()),
		Limits: rep.Limits.All(),

		Certificates: rep.ACME.Status(),
		DNS:          rep.DNS.Status(),
		Sources:      rep.sources(),
		Load:         members.DescribeLoad(rep.Report.Load()),
		RestartFor:   loaded(&rep.Reloads.restartFor),
		Features:     rep.FeatureStatus(),
	}
	s.Routes.Pending = append(s.Routes.Pending, rep.Listeners.Pending()...)
	s.HTTPSRedirect = rep.Self.Config.Listen.RedirectToHTTPS
	s.ProxyHeaders = rep.proxyHeaders()
	s.Node.DrainKept = rep.Rotation.IsKept()
	s.Node.StartedAt = rep.Self.Started
	s.MeshID = rep.Record.ID().String()
	s.Incomplete = rep.Record.IsIncomplete() || rep.Startup.IsOutdated()
	s.Problems = append(rep.joinProblems(), rep.Record.Refusals()...)
	if why := rep.Routes.SaveError(); why != "" {
		s.Problems = append(s.Problems, "the newest routes are served, but not saved: "+why)
	}
	if why := rep.Startup.WhyDamaged(); why != "" && !s.Incomplete {
		s.Problems = append(s.Problems, why)
	}
	s.Problems = append(s.Problems, rep.FeatureProblems()...)
	for _, v := range rep.Members.All() {
		s.Members = append(s.Members, members.Describe(v))
		s.HasEnvoys = s.HasEnvoys || v.Report.HasEnvoys
	}
	return s
}

// proxyHeaders returns the headers that the settings accept only from trusted proxies.
func (rep *Reporter) proxyHeaders() []string {
	live := rep.Self.Live.Load()
	names := append([]string{live.Forwarded.Host, live.Forwarded.Prefix, live.Forwarded.Cert}, live.ForwardedHeaders...)
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// joinProblems returns why this node waits for the routes of the mesh or, if it has routes, which
// seeds it has never reached.
func (rep *Reporter) joinProblems() (all []string) {
	if rep.Startup.AwaitsRoutes() {
		return []string{"not ready, all requests get 503: " + rep.Startup.Reason()}
	}
	if _, why := rep.Startup.Overdue(); why != "" {
		all = append(all, "not ready: "+why)
	}
	for _, s := range rep.Gossip.UnreachedSeeds() {
		all = append(all, "the seed address "+s.Seed+" has never been reached: "+s.Reason)
	}
	return all
}

// Mesh returns what this node knows about each member.
func (rep *Reporter) Mesh() api.Mesh {
	m := api.Mesh{Node: rep.Self.Config.Node.Name, Isolated: rep.Gossip.Isolated(), Members: []api.MeshNode{}}
	for _, v := range rep.Members.All() {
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

			KnowsEnvoys: v.Report.Capability >= roster.Capability0100,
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
