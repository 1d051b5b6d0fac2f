package node

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/doctor"
	"github.com/meshgw/meshgw/node/internal/regions"
	"github.com/meshgw/meshgw/routetable"
)

// This file reports what may have been left behind: the objects of each controller, and references to regions
// without nodes.

// sources returns the controllers that own anything, sorted by name.
func (n *Node) sources() (all []api.Source) {
	byName := map[string]*api.Source{}
	source := func(name string, wrote time.Time) *api.Source {
		if byName[name] == nil {
			byName[name] = &api.Source{Name: name}
		}
		s := byName[name]
		if wrote.After(s.LastWrite) {
			s.LastWrite = wrote
		}
		return s
	}
	for _, p := range n.routes.Store().Programs() {
		source(p.Name, p.WrittenAt).Objects = p.Objects
	}
	for name, s := range n.sets.Sources() {
		source(name, s.WrittenAt).EndpointSets = s.Values
	}
	for name, s := range n.secrets.Sources() {
		source(name, s.WrittenAt).Secrets = s.Values
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		all = append(all, *byName[name])
	}
	return all
}

// knownRegions returns the regions that have nodes. A failed node counts, because it is reported as such.
func (g *gateway) knownRegions() regions.Known {
	known := regions.Known{g.self.Config.Node.Region: {}}
	for _, m := range g.members.All() {
		if region := cmp.Or(m.Report.Region, m.Member.Region); region != "" && m.Member.Node && m.Member.Status != api.MemberLeft {
			known[region] = struct{}{}
		}
	}
	return known
}

// unknownRegions implements table.Hooks.UnknownRegions.
func (g *gateway) unknownRegions(spec *routetable.Spec) routetable.Problems {
	return g.knownRegions().Warnings(spec)
}

// emptyRegions returns the regions without nodes that the route table or endpoint sets refer to.
func (n *Node) emptyRegions() (all []doctor.EmptyRegion) {
	known, place := n.knownRegions(), map[[2]string]int{}
	add := func(region, effect, kind, name string) {
		i, ok := place[[2]string{region, effect}]
		if !ok {
			i, place[[2]string{region, effect}] = len(all), len(all)
			all = append(all, doctor.EmptyRegion{Region: region, Kind: kind, Name: name, Reason: known.Explain(region, effect)})
		}
		all[i].Objects++
	}
	for _, r := range known.OfTable(n.routes.Table()) {
		add(r.Region, r.Effect, r.Object.Kind, r.Object.Name)
	}
	for name, region := range n.sets.Parts() {
		if _, hasNodes := known[region]; !hasNodes {
			add(region, "nothing updates its addresses", doctor.KindEndpointSet, name)
		}
	}
	return all[:min(len(all), maxFailures)]
}

// RenewEndpointSets restarts the lifetime of the endpoint sets that source has written to this node.
func (n *Node) RenewEndpointSets(source string) api.RenewedEndpointSets { return n.sets.Renew(source) }
