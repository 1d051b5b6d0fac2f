package replica

import (
	"maps"
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// restrictedBy returns the table to serve while next cannot be served: the table of s, less all that next takes away.
// It has the version and the digest of s. old is the table in service.
//
// next may have ended a process, so as little of it as possible is compiled: the access rules, the declarations of
// teams, the identities and placements of tenants, and the conditions of routes.
func (s *state) restrictedBy(next *state, old *routetable.Table) *routetable.Table {
	standIns := map[routetable.ID]*entry{}
	for _, e := range next.entries {
		served := s.entries.get(e.ID)
		if served != nil && served.sum == e.sum {
			continue
		}
		if standIn := standInFor(served, e); standIn != nil {
			standIns[e.ID] = standIn
		}
	}
	all := s.entries.filter(func(e *entry) bool { return standIns[e.ID] == nil })
	all = slices.AppendSeq(slices.Clip(all), maps.Values(standIns))
	slices.SortFunc(all, func(a, b *entry) int { return a.Compare(b.ID) })
	restricted := state{entries: all}
	return old.Recompile(restricted.servable(), s.newest(), s.contentDigest)
}

// standInFor returns what to serve in place of served, which may be nil, while its successor waits. It returns nil if
// the successor takes nothing away.
func standInFor(served, waiting *entry) *entry {
	var before routetable.Object
	if served != nil {
		before = served.object
	}
	standIn := *waiting
	switch waiting.Kind {
	case routetable.KindAccess:
		if waiting.fault != "" {
			return nil // the old rules are better than none
		}
		return waiting
	case routetable.KindTeam:
		if waiting.deleted() || (waiting.fault != "" && waiting.bare == nil) {
			return nil // the old areas are better than none
		}
		return waiting
	case routetable.KindTenant:
		was, _ := before.(*routetable.Tenant)
		now, _ := waiting.object.(*routetable.Tenant)
		if was.LossIn(now) == "" {
			return nil
		}
		if now != nil {
			standIn.object = was.WithAccessOf(now)
		}
		return &standIn
	case routetable.KindRoute:
		if waiting.refusing != nil {
			return waiting // what this version cannot parse may be a guard
		}
		was, _ := before.(*routetable.Route)
		now, _ := waiting.object.(*routetable.Route)
		if now == nil || !now.MayRestrict(was) {
			return nil
		}
		refusing, err := routetable.RefusingRoute(waiting.data)
		if err != nil {
			return nil // the route is invalid, so the new table would not serve it either
		}
		refusing.Respond.Body = "This node cannot serve a change that restricts this route.\n"
		standIn.object = refusing
		standIn.fault = ""
		return &standIn
	}
	return nil
}
