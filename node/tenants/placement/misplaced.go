package placement

import (
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/routetable"
)

// A Leak is a route that sends the requests of tenants to a place where they may not belong: out of their cell, or to
// an auth service whose region is unknown.
type Leak struct {
	Route   string
	Name    string // the name by which the route's ignore_warnings accepts the leak
	Tenants int
}

// String describes the leak and what to do about it.
func (l Leak) String() string {
	tenants := prose.Count(l.Tenants, "tenant")
	if l.Name == routetable.WarnIgnoresCells {
		return fmt.Sprintf("route %s ignores the cell of %s. Give the route cell_upstreams, "+
			"or add %s to its ignore_warnings if its upstream may serve every cell", l.Route, tenants, l.Name)
	}
	return fmt.Sprintf("route %s sends the requests of %s with regions to an auth service, which has no region. "+
		"Add %s to the route's ignore_warnings if that service is in their regions", l.Route, tenants, l.Name)
}

// Leaks returns all leaks of a table. stored counts the stored tenants.
func Leaks(table *routetable.Table, stored Counts) []Leak {
	return LeaksOfEdit(new(routetable.Table), table, stored)
}

// LeaksOfEdit returns the leaks that a change of the route table adds. stored counts the stored tenants.
func LeaksOfEdit(before, after *routetable.Table, stored Counts) []Leak {
	var all []transition
	for _, c := range candidatesOf(stored, after.Tenants()) {
		if !GroupOf(c.CompiledTenant).isPlaced() {
			continue
		}
		was := c.CompiledTenant
		if !was.IsStored() {
			was = before.Tenant(c.Name)
		}
		all = append(all, transition{was, c})
	}
	if len(all) == 0 {
		return nil
	}
	return addedLeaks(viewOf(before), viewOf(after, before), all)
}

// A Move is a change of a stored tenant. From is zero for a new tenant.
type Move struct{ From, To Group }

// LeaksOfMoves returns the leaks that changes of stored tenants add. moves has the number of tenants for each change.
func LeaksOfMoves(table *routetable.Table, moves map[Move]int) []Leak {
	var all []transition
	for m, count := range moves {
		if m.To.isPlaced() {
			all = append(all, transition{m.From.storedTenant(), candidate{m.To.storedTenant(), count}})
		}
	}
	if len(all) == 0 {
		return nil
	}
	v := viewOf(table)
	return addedLeaks(v, v, all)
}

func (g Group) isPlaced() bool { return g.Cell != "" || g.Regions.IsRestricted() }

// transition has tenants before and after a write. was is nil if they are new.
type transition struct {
	was *routetable.CompiledTenant
	now candidate
}

// view is a table with the routes and upstreams that are known to be divided into cells.
type view struct {
	table     *routetable.Table
	routes    map[string]bool
	upstreams map[string]bool
}

// viewOf returns the view of the first table. The other tables only show what was divided into cells earlier.
func viewOf(tables ...*routetable.Table) view {
	v := view{table: tables[0], routes: map[string]bool{}, upstreams: map[string]bool{}}
	for _, table := range tables {
		for _, rule := range table.CompiledRoutes() {
			if rule.Spec.CellUpstreams == nil {
				continue
			}
			v.routes[rule.Name] = true
			for _, target := range rule.Targets {
				v.upstreams[target.Upstream.Name] = true
			}
		}
	}
	return v
}

func addedLeaks(before, after view, tenants []transition) (leaks []Leak) {
	for _, rule := range after.table.CompiledRoutes() {
		for _, name := range [...]string{routetable.WarnIgnoresCells, routetable.WarnAuthServiceRegion} {
			if !after.mayLeak(name, rule) {
				continue
			}
			former := before.table.CompiledRoute(rule.Name)
			couldLeak := former != nil && before.mayLeak(name, former)
			leak := Leak{Route: rule.Name, Name: name}
			for _, t := range tenants {
				isOld := couldLeak && t.was != nil && before.affects(name, former, t.was)
				if !isOld && after.affects(name, rule, t.now.CompiledTenant) {
					leak.Tenants += t.now.count
				}
			}
			if leak.Tenants > 0 {
				leaks = append(leaks, leak)
			}
		}
	}
	return leaks
}

// mayLeak reports whether a route has the leak with this name for some tenants.
func (v view) mayLeak(name string, rule *routetable.CompiledRoute) bool {
	switch {
	case slices.Contains(rule.Spec.IgnoreWarnings, name):
		return false
	case name == routetable.WarnAuthServiceRegion:
		return slices.ContainsFunc(rule.Auth, func(a routetable.Auth) bool { return a.Forward != nil })
	}
	return rule.Spec.CellUpstreams == nil && v.hasCells(rule, rule.Targets)
}

// hasCells reports whether a route forwards to one of the targets although its service is divided into cells.
func (v view) hasCells(rule *routetable.CompiledRoute, targets []routetable.Target) bool {
	return slices.ContainsFunc(targets, func(t routetable.Target) bool {
		return v.routes[rule.Name] || v.upstreams[t.Upstream.Name]
	})
}

// affects reports whether a leak that the route may have applies to a tenant.
func (v view) affects(name string, rule *routetable.CompiledRoute, t *routetable.CompiledTenant) bool {
	if !rule.AdmitsTenant(t) || !canIdentify(v.table, rule, t) {
		return false
	}
	if name == routetable.WarnAuthServiceRegion {
		return t.Regions.IsRestricted()
	}
	return t.Cell != "" && v.hasCells(rule, rule.TargetsFor(t))
}

// Describe returns the text of an error about some leaks, of which there must be at least one.
func Describe(leaks []Leak) string {
	const most = 3
	var sentences []string
	for _, l := range leaks[:min(len(leaks), most)] {
		sentences = append(sentences, l.String())
	}
	text := "nothing was changed, because tenants would be misplaced: " + strings.Join(sentences, ". Also, ")
	if more := len(leaks) - most; more > 0 {
		text += fmt.Sprintf(". There are %d more such cases", more)
	}
	return text
}
