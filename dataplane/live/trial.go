package live

import (
	"slices"
	"sync/atomic"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/trial"
)

// TrialTable is a route table that some clients get instead of the one in use.
type TrialTable struct {
	Ref     string            // identifies it in messages between gateways
	Table   *routetable.Table // compiled as the successor of the table in use, so that unchanged rules are the same
	All     bool              // tenants or access differ, so that any request may get another response
	Team    string            // if set, only the requests in this team's areas take part
	Split   trial.Split
	Key     trial.Key
	Preview string         // value of PreviewHeader that gets the table at any share
	Counter *trial.Counter // counts the requests of the clients that are compared
}

// servicesOf returns the services of a table and of the one on trial beside it, or nil.
func servicesOf(table *routetable.Table, t *TrialTable) []*routetable.CompiledUpstream {
	if t == nil {
		return table.CompiledUpstreams()
	}
	return slices.Concat(table.CompiledUpstreams(), t.Table.CompiledUpstreams())
}

// Trial is a TrialTable with the live state of its table.
type Trial struct {
	*TrialTable
	Live       *Table      // has only the upstreams of rules that differ
	maintained []*Upstream // the upstreams of both tables
}

// buildTrial returns the live state of a trial beside the live table p. It takes over from old, the
// previous live table or nil, what has not changed.
//
// Upstreams of the trial have breakers, health and retry budgets of their own, even if the trial does
// not change them. Otherwise its failures would take endpoints out of use for all clients.
func (b *Builder) buildTrial(t *TrialTable, p, old *Table) *Trial {
	if t == nil {
		return nil
	}
	var before *Table
	if old != nil && old.Trial != nil && old.Trial.Ref == t.Ref {
		before = old.Trial.Live
	}
	next := &Table{
		Compiled:       t.Table,
		rules:          make([]atomic.Pointer[Route], t.Table.RouteIndexLimit()),
		UpstreamByName: map[string]*Upstream{},
		authServices:   map[string]*AuthService{},
		region:         b.Region,
		stored:         b.StoredTenants,
	}
	live := &Trial{TrialTable: t, Live: next}
	for _, service := range live.services(p) {
		u := b.trialUpstream(t.Ref, service, p, before)
		next.Upstreams = append(next.Upstreams, u)
		next.UpstreamByName[u.Name] = u
	}
	next.addLimits(p, t.Ref)
	next.keepPlacements(p.Compiled)
	for _, r := range t.Table.CompiledRoutes() {
		if len(r.Auth) > 0 && live.differs(r, p) {
			b.Route(r, next)
		}
	}
	live.maintained = slices.Concat(p.Upstreams, next.Upstreams)
	return live
}

// keepPlacements gives the tenants of a table on trial the cells and regions that they have in the table in use. A
// tenant would otherwise write to two cells while the trial runs.
func (p *Table) keepPlacements(inUse *routetable.Table) {
	for i, t := range p.Tenants {
		current := inUse.Tenant(t.Name)
		if current == nil || (current.Cell == t.Cell && current.Regions == t.Regions) {
			continue
		}
		kept := *t
		kept.CompiledTenant = new(*t.CompiledTenant)
		kept.Cell = current.Cell
		kept.Regions = current.Regions
		p.Tenants[i] = &kept
	}
}

// differs reports whether a rule of the trial's table may get requests that p serves in another
// way.
func (t *Trial) differs(r *routetable.CompiledRoute, p *Table) bool {
	return t.All || p.Compiled.CompiledRoute(r.Name) != r
}

// services returns the services that rules use which differ from p, sorted by name.
func (t *Trial) services(p *Table) (all []*routetable.CompiledUpstream) {
	used := map[*routetable.CompiledUpstream]bool{}
	isNamed := map[string]bool{} // by error pages and monitors
	for _, r := range t.Table.CompiledRoutes() {
		if !t.differs(r, p) {
			continue
		}
		for _, target := range r.Targets {
			used[target.Upstream] = true
		}
		for m := r.Mirror; m != nil; m = m.Next {
			used[m.Upstream] = true
		}
		for i := range r.Spec.ErrorPages {
			isNamed[r.Spec.ErrorPages[i].Upstream] = true
		}
		if r.Respond != nil && r.Respond.Monitor != nil {
			isNamed[r.Respond.Monitor.Upstream] = true
		}
	}
	for _, service := range t.Table.CompiledUpstreams() {
		if used[service] || isNamed[service.Name] {
			all = append(all, service)
		}
	}
	return all
}

// trialUpstream returns the live upstream of a service on trial. before is the previous live table
// of the same trial, or nil.
func (b *Builder) trialUpstream(ref string, service *routetable.CompiledUpstream, p, before *Table) *Upstream {
	var previous *Upstream
	if before != nil {
		previous = before.UpstreamByName[service.Name]
	}
	present := p.UpstreamByName[service.Name]
	if previous == nil && present != nil {
		previous = present.fork(service)
	}
	u := b.Regions.newUpstream(service, previous)
	if u != previous {
		u.Trial = ref
		u.checkedAlone = u.checkedAlone || present == nil || present.CompiledUpstream != service
		b.completeUpstream(u)
	}
	return u
}

// fork returns a previous upstream for one on trial that takes the place of u: it has u's
// connections, unless their number or timeout differs, and nothing else.
func (u *Upstream) fork(service *routetable.CompiledUpstream) *Upstream {
	f := &Upstream{Shared: newUpstreamState(u.Shared.Pending)}
	if u.MaxConnections == service.MaxConnections && u.Timeouts.Connect == service.Timeouts.Connect {
		for _, e := range u.Endpoints {
			f.Endpoints = append(f.Endpoints, e.Fork())
		}
	}
	return f
}

// previousUpstream returns what the live upstream of a service takes over from p, the previous table or
// nil. When a trial is applied, the new table gets its endpoints with their connections.
func (p *Table) previousUpstream(service *routetable.CompiledUpstream) *Upstream {
	if p == nil {
		return nil
	}
	present := p.UpstreamByName[service.Name]
	if p.Trial == nil || (present != nil && present.CompiledUpstream == service) {
		return present
	}
	tried := p.Trial.Live.UpstreamByName[service.Name]
	switch {
	case tried == nil:
		return present
	case present == nil:
		return &Upstream{Endpoints: tried.Endpoints, Shared: tried.Shared}
	}
	return &Upstream{Endpoints: slices.Concat(present.Endpoints, tried.Endpoints), Shared: present.Shared}
}

// label returns the upstream's name for the log.
func (u *Upstream) label() string {
	if u.Trial == "" {
		return u.Name
	}
	return u.Name + " (on trial)"
}

// Maintained returns the upstreams whose endpoints are checked and whose connections are kept: those
// of the table and of the one on trial.
func (p *Table) Maintained() []*Upstream {
	if p.Trial == nil {
		return p.Upstreams
	}
	return p.Trial.maintained
}

// CompiledRoute returns the rule of that name in the table or in the one on trial, or nil.
func (p *Table) CompiledRoute(name string) *routetable.CompiledRoute {
	r := p.Compiled.CompiledRoute(name)
	if r == nil && p.Trial != nil {
		r = p.Trial.Table.CompiledRoute(name)
	}
	return r
}

// CompiledUpstream returns the service of that name in the table or in the one on trial, or nil.
func (p *Table) CompiledUpstream(name string) *routetable.CompiledUpstream {
	u := p.Compiled.CompiledUpstream(name)
	if u == nil && p.Trial != nil {
		u = p.Trial.Table.CompiledUpstream(name)
	}
	return u
}

// NamesStayIn reports whether next has all routes and upstreams of p. It is false whenever a trial ends.
func (p *Table) NamesStayIn(next *Table) bool {
	if p.Trial != nil && (next.Trial == nil || next.Trial.Table != p.Trial.Table) {
		return false
	}
	was := p.Compiled
	is := next.Compiled
	if was == is {
		return true
	}
	isSameRule := func(a, b *routetable.CompiledRoute) bool { return a == b || a.Name == b.Name }
	isSameService := func(a, b *routetable.CompiledUpstream) bool { return a.Name == b.Name }
	return isSubsequence(was.CompiledRoutes(), is.CompiledRoutes(), isSameRule) &&
		isSubsequence(was.CompiledUpstreams(), is.CompiledUpstreams(), isSameService)
}

// isSubsequence reports whether all has the elements of part, in the same order.
func isSubsequence[E any](part, all []E, equal func(a, b E) bool) bool {
	for _, e := range all {
		if len(part) > 0 && equal(part[0], e) {
			part = part[1:]
		}
	}
	return len(part) == 0
}

// HasUpstreams reports whether p has all upstreams of a rule. A table on trial has only those of
// rules that differ.
func (p *Table) HasUpstreams(r *routetable.CompiledRoute) bool {
	for m := r.Mirror; m != nil; m = m.Next {
		if p.UpstreamByName[m.Upstream.Name] == nil {
			return false
		}
	}
	return !slices.ContainsFunc(r.Targets, func(t routetable.Target) bool {
		return p.UpstreamByName[t.Upstream.Name] == nil
	})
}
