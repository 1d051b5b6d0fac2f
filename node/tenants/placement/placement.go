// Package placement compares the plans, cells and regions of tenants with a route table. It finds the routes that admit
// tenants, but have no upstream or no endpoint for them, and the routes that send their requests to a wrong place.
// It is pure, and reads neither the clock nor a store.
package placement

import (
	"fmt"
	"maps"
	"slices"

	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/routetable"
)

// Group has what decides where the requests of a tenant go.
type Group struct {
	Plan    string
	Cell    string
	Regions routetable.RegionSet
}

// GroupOf returns the group of a tenant.
func GroupOf(t *routetable.CompiledTenant) Group { return Group{t.Plan, t.Cell, t.Regions} }

// storedTenant returns a tenant that all routes treat like the stored tenants of the group.
func (g Group) storedTenant() *routetable.CompiledTenant {
	return &routetable.CompiledTenant{StoredID: "any", Plan: g.Plan, Cell: g.Cell, Regions: g.Regions}
}

// Counts has the number of tenants in each group.
type Counts map[Group]int

// Add changes the count of a group, and forgets the group when it is empty.
func (c Counts) Add(g Group, change int) {
	c[g] += change
	if c[g] == 0 {
		delete(c, g)
	}
}

// Gaps describes up to limit cases in which a route must respond with 503 to tenants that it admits. stored counts
// stored tenants, and inTable has tenants of the table.
func Gaps(table *routetable.Table, stored Counts, inTable []*routetable.CompiledTenant, limit int) (gaps []string) {
	all := candidatesOf(stored, inTable)
	withRegions := slices.DeleteFunc(slices.Clone(all), func(c candidate) bool { return !c.Regions.IsRestricted() })
	for _, rule := range table.CompiledRoutes() {
		affected := withRegions
		if rule.Spec.RoutesByTenant() {
			affected = all
		}
		if len(affected) == 0 || rule.TCP || rule.Broken != "" {
			continue
		}
		gaps = append(gaps, gapsOf(table, rule, affected)...)
		if len(gaps) >= limit {
			return gaps[:limit]
		}
	}
	return gaps
}

// candidate represents count tenants that all routes treat alike.
type candidate struct {
	*routetable.CompiledTenant
	count int
}

func candidatesOf(stored Counts, inTable []*routetable.CompiledTenant) (all []candidate) {
	for g, count := range stored {
		all = append(all, candidate{g.storedTenant(), count})
	}
	for _, t := range inTable {
		all = append(all, candidate{t, 1})
	}
	return all
}

func gapsOf(table *routetable.Table, rule *routetable.CompiledRoute, candidates []candidate) (gaps []string) {
	byReason := map[string]int{}
	for _, c := range candidates {
		if !rule.AdmitsTenant(c.CompiledTenant) || !canIdentify(table, rule, c.CompiledTenant) {
			continue
		}
		if why := rule.WhyUnserved(c.CompiledTenant); why != "" {
			byReason[why] += c.count
		}
	}
	for _, why := range slices.Sorted(maps.Keys(byReason)) {
		tenants := prose.Count(byReason[why], "tenant")
		gaps = append(gaps, fmt.Sprintf("route %s responds with 503 to %s, because %s", rule.Name, tenants, why))
	}
	return gaps
}

// canIdentify reports whether a route can recognize the requests of a tenant. An open route admits every tenant of the
// table, but reads neither keys nor tokens.
func canIdentify(table *routetable.Table, rule *routetable.CompiledRoute, t *routetable.CompiledTenant) bool {
	if t.IsStored() {
		return true
	}
	id := t.Spec.Identify
	switch {
	case id == nil, table.TenantsOf(rule).ByName(t.Name) == nil:
		return false
	case id.APIKeySHA256 != nil:
		return slices.ContainsFunc(rule.Auth, func(a routetable.Auth) bool { return a.APIKey != nil })
	case id.JWTClaim != nil:
		return slices.ContainsFunc(rule.Auth, hasClaims)
	}
	return true
}

func hasClaims(a routetable.Auth) bool { return a.JWT != nil || a.Login != nil || a.Introspect != nil }
