package envoy

import (
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-xds/internal/ads"
	proxyless "github.com/meshgw/meshgw/cmd/meshgw-xds/internal/translate"
)

// View is what a node knows at one moment.
type View struct {
	Region  string
	Named   map[string]*proxyless.Upstream // the upstreams whose endpoints Envoys may ask for by name
	Drained []api.RegionScope

	// The other fields are needed only if Rules is set.
	Rules *Rules
	Nodes []Host
	Local map[string][]Host // by upstream: the endpoints that Envoys may call now

	// IsBesideNode is true if a loopback address means the same here as on the node.
	IsBesideNode bool
}

// Rules are what routes and clusters depend on.
type Rules struct {
	Table        *routetable.Table // if nil, all requests go to the nodes
	OnlyHTTPS    bool              // requests without TLS go to the nodes
	ProxyHeaders []string          // the headers that the node's settings keep clients from sending, in lower case
}

func (r *Rules) equals(other *Rules) bool {
	return r.Table == other.Table && r.OnlyHTTPS == other.OnlyHTTPS && slices.Equal(r.ProxyHeaders, other.ProxyHeaders)
}

// Builder makes snapshots. It translates a route table only once. The zero value is ready for use.
type Builder struct {
	rules     Rules
	routing   *ads.Routing
	upstreams map[string]*routetable.CompiledUpstream // those that have a cluster
}

// Snapshot returns the resources for a view.
func (b *Builder) Snapshot(v *View) *ads.Snapshot {
	s := new(ads.Snapshot)
	if v.Rules != nil {
		if b.routing == nil || !b.rules.equals(v.Rules) {
			b.translate(v.Rules)
		}
		s.Routing = b.routing
	}
	s.Endpoints = b.endpoints(v, false)
	s.SameMachineEndpoints = b.endpoints(v, v.IsBesideNode)
	return s
}

// HasCluster reports whether a route of the last snapshot leads directly to an upstream.
func (b *Builder) HasCluster(upstream string) bool { return b.upstreams[upstream] != nil }

func (b *Builder) translate(rules *Rules) {
	tr := translate(rules.Table, rules.OnlyHTTPS)
	routing := &ads.Routing{Clusters: ads.Resources{}, Routes: ads.Resources{}, SafeRoutes: ads.Resources{}}
	routing.Routes.Add(RoutesName, tr.routes)
	routing.SafeRoutes.Add(RoutesName, translate(nil, false).routes)
	routing.Clusters.Add(nodesCluster, clusterOfNodes())
	for name, u := range tr.upstreams {
		routing.Clusters.Add(clusterName(name), clusterOf(u, rules.ProxyHeaders))
	}
	*b = Builder{rules: *rules, routing: routing, upstreams: tr.upstreams}
}

// endpoints returns the endpoints of all clusters and of the named upstreams. Unless Envoy shares the node's machine, its
// clusters get no loopback address, which would lead to another program there.
func (b *Builder) endpoints(v *View, sharesMachine bool) ads.Resources {
	all := ads.Resources{}
	for name, u := range v.Named {
		all.Add(name, assignment(name, regionsOf(u, v.Region, v.Drained)...))
	}
	if v.Rules == nil {
		return all
	}
	nodes := level{region: v.Region, hosts: v.Nodes, metadata: nodeMetadata}
	if !sharesMachine {
		nodes.hosts = slices.DeleteFunc(slices.Clone(v.Nodes), Host.isLoopback)
	}
	all.Add(nodesCluster, assignment(nodesCluster, nodes))
	for name := range b.upstreams {
		local := level{region: v.Region}
		if sharesMachine || !slices.ContainsFunc(v.Local[name], Host.isLoopback) {
			local.hosts = v.Local[name]
		}
		all.Add(clusterName(name), assignment(clusterName(name), local, nodes))
	}
	return all
}
