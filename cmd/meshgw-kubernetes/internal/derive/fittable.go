package derive

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/meshgw/meshgw/internal/text/textfile"
	"github.com/meshgw/meshgw/routetable"
)

// routeGroup is the routes of a namespace that share hosts. They stay or go together, because a request for a protected
// path must not fall through to a wider route of the same host.
type routeGroup struct {
	namespace string
	routes    []*routetable.Route
	created   string // the creation time of the youngest route
}

// fitTable removes the listeners and route groups that do not fit in the table, together with the objects that only they
// use.
func (p *Plan) fitTable() {
	sizes := map[string]int{}
	total := 0
	objects := p.Table.Objects()
	for o := range objects.All {
		size := tableSize(o)
		sizes[o.ID().String()] = size
		total += size
	}
	if total <= tableCapacity.bytes && len(sizes) <= tableCapacity.items {
		return
	}
	var (
		all     []usage
		members [][]string // the objects of each usage
	)
	add := func(namespace string, own, used []string) {
		u := usage{namespace: namespace}
		slices.Sort(used)
		for _, id := range slices.Concat(own, slices.Compact(used)) {
			u.bytes += sizes[id]
			u.items++
		}
		all = append(all, u)
		members = append(members, own)
	}
	for _, l := range p.Table.Listeners {
		add(p.owners["listener/"+l.Name], []string{"listener/" + l.Name}, nil)
	}
	for _, g := range p.routeGroups() {
		var own, used []string
		for _, r := range g.routes {
			own = append(own, "route/"+r.Name)
			used = append(used, usedBy(r)...)
		}
		add(g.namespace, own, used)
	}
	isRemoved := map[string]bool{}
	for _, i := range tableCapacity.exceeding(all) {
		for _, id := range members[i] {
			isRemoved[id] = true
			p.LeftOut[id] = tableCapacity.reason(all[i].namespace)
		}
	}
	p.remove(isRemoved)
}

// tableSize returns how many bytes of the table an object counts for. The table travels as a route file, in which some
// characters are escaped, and which may have only one separator for every four bytes of its largest size.
func tableSize(o routetable.Object) int {
	data, _ := routetable.StoredJSON(o) // the types of the table always encode
	separators := 0
	for _, separator := range []byte(",:[{") {
		separators += bytes.Count(data, []byte{separator})
	}
	return max(len(textfile.EscapeBreaks(data))+bytes.Count(data, []byte("${")), 4*separators)
}

// remove removes listeners and routes, and the upstreams and limits that no other route uses.
func (p *Plan) remove(isRemoved map[string]bool) {
	t := p.Table
	t.Listeners = slices.DeleteFunc(t.Listeners, func(l routetable.Listener) bool {
		return isRemoved["listener/"+l.Name]
	})
	isUsed := map[string]bool{}
	routes := t.Routes[:0]
	for _, r := range t.Routes {
		r.Listeners = slices.DeleteFunc(slices.Clone(r.Listeners), func(name string) bool {
			return isRemoved["listener/"+name]
		})
		if isRemoved["route/"+r.Name] || len(r.Listeners) == 0 {
			continue
		}
		routes = append(routes, r)
		for _, id := range usedBy(&r) {
			isUsed[id] = true
		}
	}
	t.Routes = routes
	t.Upstreams = slices.DeleteFunc(t.Upstreams, func(u routetable.Upstream) bool {
		return !isUsed["upstream/"+u.Name]
	})
	t.Limits = slices.DeleteFunc(t.Limits, func(l routetable.Limit) bool { return !isUsed["limit/"+l.Name] })
}

// routeGroups returns the groups of all routes, the oldest first.
func (p *Plan) routeGroups() (all []*routeGroup) {
	type place struct{ namespace, host string }
	joined := map[place]place{} // leads to the place that represents a group
	find := func(at place) place {
		for next, found := joined[at]; found; next, found = joined[at] {
			if after, found := joined[next]; found {
				joined[at] = after // keeps the chains short
			}
			at = next
		}
		return at
	}
	placeOf := func(r *routetable.Route, host int) place {
		at := place{namespace: p.owners["route/"+r.Name]}
		if len(r.Hosts) > 0 {
			at.host = r.Hosts[host]
		}
		return find(at)
	}
	for i := range p.Table.Routes {
		r := &p.Table.Routes[i]
		for host := range r.Hosts {
			if first, other := placeOf(r, 0), placeOf(r, host); first != other {
				joined[other] = first
			}
		}
	}
	groups := map[place]*routeGroup{}
	for i := range p.Table.Routes {
		r := &p.Table.Routes[i]
		at := placeOf(r, 0)
		if groups[at] == nil {
			groups[at] = &routeGroup{namespace: at.namespace}
			all = append(all, groups[at])
		}
		g := groups[at]
		g.routes = append(g.routes, r)
		g.created = max(g.created, r.Created)
	}
	slices.SortStableFunc(all, func(a, b *routeGroup) int { return cmp.Compare(a.created, b.created) })
	return all
}

// usedBy returns the upstreams and limits of a route, as KIND/NAME.
func usedBy(r *routetable.Route) (ids []string) {
	addUpstream := func(name string) {
		if name != "" {
			ids = append(ids, "upstream/"+name)
		}
	}
	addUpstream(r.Upstream)
	for _, s := range r.Split {
		addUpstream(s.Upstream)
	}
	if r.Mirror != nil {
		addUpstream(r.Mirror.Upstream)
	}
	for _, m := range r.Mirrors {
		addUpstream(m.Upstream)
	}
	for i := range r.ErrorPages {
		addUpstream(r.ErrorPages[i].Upstream)
	}
	for _, name := range r.Limits {
		ids = append(ids, "limit/"+name)
	}
	return ids
}
