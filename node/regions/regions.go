package regions

import (
	"fmt"
	"maps"
	"slices"

	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/routetable"
)

// This file finds the places where a route table names a region that no node belongs to. Such a name is usually a
// typo, or the nodes were started without --region.

// Known has the regions in which the mesh has nodes.
type Known map[string]struct{}

// Reference is a field of an object that names a region without nodes.
type Reference struct {
	Region string
	Object routetable.ID
	Field  string // relative to the object, such as endpoints[0].region
	Effect string // what does not work as a result
}

// OfUpstream returns the references of an upstream, one for each region. An upstream that fails over directly
// needs no nodes in the regions of its endpoints.
func (k Known) OfUpstream(u *routetable.Upstream) (all []Reference) {
	seen := map[string]bool{"": true}
	add := func(region, field, effect string) {
		if _, hasNodes := k[region]; !hasNodes && !seen[region] {
			seen[region] = true
			all = append(all, Reference{region, u.ID(), field, effect})
		}
	}
	f := u.Failover
	isEnabled := f != nil && (f.Enabled == nil || *f.Enabled)
	isDirect := isEnabled && f.Via == "direct"
	for i, e := range u.Endpoints {
		if isDirect {
			seen[e.Region] = true
		}
		add(
			e.Region,
			fmt.Sprintf("endpoints[%d].region", i),
			"its endpoints get no requests unless the upstream has failover: {via: direct}",
		)
	}
	if f != nil {
		for i, region := range f.Regions {
			add(region, fmt.Sprintf("failover.regions[%d]", i), "requests cannot fail over to it")
		}
	}
	return all
}

// OfListener returns the reference of a listener, if it has one.
func (k Known) OfListener(l *routetable.Listener) []Reference {
	if _, hasNodes := k[l.Region]; hasNodes || l.Region == "" {
		return nil
	}
	return []Reference{{l.Region, l.ID(), "region", "no node opens the listener"}}
}

// OfTable returns the references of all objects of a table.
func (k Known) OfTable(t *routetable.Table) (all []Reference) {
	for _, s := range t.CompiledUpstreams() {
		all = append(all, k.OfUpstream(s.Spec)...)
	}
	for _, l := range t.Listeners() {
		all = append(all, k.OfListener(l)...)
	}
	return all
}

// Warnings returns a warning for each reference in a route file.
func (k Known) Warnings(spec *routetable.Spec) (warnings routetable.Problems) {
	warn := func(list string, i int, references []Reference) {
		for _, r := range references {
			warnings = append(warnings, routetable.Problem{
				Severity: routetable.Warning,
				Object:   r.Object.String(),
				Path:     fmt.Sprintf("%s[%d].%s", list, i, r.Field),
				Message:  k.Explain(r.Region, r.Effect),
			})
		}
	}
	for i := range spec.Upstreams {
		warn("upstreams", i, k.OfUpstream(&spec.Upstreams[i]))
	}
	for i := range spec.Listeners {
		warn("listeners", i, k.OfListener(&spec.Listeners[i]))
	}
	return warnings
}

// Explain says that a region has no nodes and what follows from that. It names the regions that have nodes, and the
// likely typo.
func (k Known) Explain(region, effect string) string {
	const most = 10
	names := slices.Sorted(maps.Keys(k))
	list := prose.List(names, most)
	return fmt.Sprintf(
		"no node is in region %q, so %s. The nodes have --region %s%s",
		region,
		effect,
		list,
		routetable.DidYouMean(region, k),
	)
}
