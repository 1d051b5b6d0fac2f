package routetable

import (
	"slices"

	"github.com/meshgw/meshgw/routetable/guard"
	"github.com/meshgw/meshgw/routetable/match"
)

// A routeSet has the routes that compete for a request: those of one team, or those outside all areas. The lookups for
// other spellings of a path stay within the set. Tables may share a set, so it does not refer to its table.
type routeSet struct {
	rules  []*CompiledRoute // sorted by name
	index  match.Index[CompiledRoute]
	guards guard.Table[CompiledRoute]
	first  *routeSet // routes that come before these, whatever their hosts are; may be nil

	hasHTTPSOnlyRules bool // without such rules, a request behind a proxy that ends TLS is matched only once
}

func newRouteSet(first *routeSet, rules []*CompiledRoute, indexLimit int) *routeSet {
	s := new(routeSet)
	if first != nil && len(first.rules) > 0 {
		s.first = first
	}
	s.update(new(routeSet), rules, rules, indexLimit)
	return s
}

// update fills a new set, and reuses the work of the old one. changed has the routes that are in only one of the two.
func (s *routeSet) update(old *routeSet, rules, changed []*CompiledRoute, indexLimit int) {
	s.rules = rules
	s.index = old.index.Update(conditionsOf(rules), conditionsOf(changed), older)
	s.hasHTTPSOnlyRules = slices.ContainsFunc(rules, (*CompiledRoute).isHTTPSOnly)
	s.guards = guard.Table[CompiledRoute]{
		Routes:             rules,
		Index:              &s.index,
		Describe:           func(r *CompiledRoute) *guard.Route[CompiledRoute] { return &r.protection },
		Find:               func(r guard.Request) *CompiledRoute { return s.match((*Request)(&r)).Rule },
		FindBehindRedirect: func(r guard.Request) *CompiledRoute { return s.behindRedirect((*Request)(&r)) },
	}
	if s.first != nil {
		s.hasHTTPSOnlyRules = s.hasHTTPSOnlyRules || s.first.hasHTTPSOnlyRules
		s.guards.First = &s.first.guards
	}
	s.guards.Update(&old.guards, changed, older, indexLimit)
}

// match is Table.Match within the set. The Rule of the result is nil if no route matches.
func (s *routeSet) match(r *Request) Hit {
	if s.hasHTTPSOnlyRules && r.isHTTPSAtProxy() {
		if rule, prefix := s.find(r.forMatchOnHTTPS()); rule != nil && rule.isHTTPSOnly() {
			if s.first == nil || !belongsToTeam(rule) || s.first.match(r).Rule == nil {
				return Hit{rule, prefix}
			}
		}
	}
	rule, prefix := s.find(r.forMatch())
	return Hit{rule, prefix}
}

func (s *routeSet) find(r *match.Request) (rule *CompiledRoute, prefix int) {
	if s.first != nil {
		if rule, prefix = s.first.index.Find(r); rule != nil {
			return rule, prefix
		}
	}
	return s.index.Find(r)
}

// behindRedirect is Table.RouteBehindRedirect within the set.
func (s *routeSet) behindRedirect(r *Request) *CompiledRoute {
	rule := s.match(r).Rule
	if rule != nil && rule.Redirect != nil && r.isHTTPSAtProxy() {
		rule, _ = s.find(r.forMatchOnHTTPS())
	}
	return rule
}
