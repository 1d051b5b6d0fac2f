// Package usage lists what tenants have used of their monthly quotas, for bills.
//
// The limiter knows a count only by the hash of its limit, month and tenant. So the list computes the keys of each
// tenant, for every rate that the tenant may have had. Read rows.go first. usage.go divides the rows into pages.
// calls.go has the admin calls, which also show the current use of all quotas, reset them, and add extra amounts.
package usage

import (
	"cmp"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/routetable"
)

// Limiter is the part of limits.Limiter that a Report reads.
type Limiter interface {
	billing.Limiter
	CountsOf(month billing.Month) billing.Counts
}

// StoredTenants are the tenants that the mesh keeps outside the route table.
type StoredTenants interface {
	// RulesAfter returns up to limit tenants whose names come after a name, in order.
	RulesAfter(name string, limit int) ([]*routetable.CompiledTenant, error)
}

// Open returns the report of a month, such as 2027-01. An empty text means the current month. Errors are *api.Problem.
func Open(limiter Limiter, table *routetable.Table, monthText string) (*Report, error) {
	current := billing.MonthAt(limiter.WallTime())
	month, err := billing.ParseMonth(cmp.Or(monthText, current.String()))
	if err != nil {
		return nil, api.NewProblem(http.StatusBadRequest, "?month: %v", err)
	}
	if month < current-1 || month > current+1 { // a period with a billing day can end in the next month
		return nil, api.NewProblem(http.StatusNotFound,
			"the mesh has no counts of %s: it keeps the months from %s to %s", month, current-1, current+1)
	}
	return newReport(limiter, table, month), nil
}

// Tenant returns the usage of one tenant.
func (r *Report) Tenant(t *routetable.CompiledTenant) api.TenantUsage {
	usage := api.TenantUsage{Tenant: t.Name, Plan: t.Plan, Month: r.month.String(), Limits: []api.TenantQuota{}}
	usage.Incomplete, usage.Warnings = r.omissions()
	usage.Limits = slices.AppendSeq(usage.Limits, r.quotasOf(t))
	return usage
}

// Page returns the usage of up to limit tenants whose names come after a name.
func (r *Report) Page(stored StoredTenants, after string, limit int) (api.TenantUsagePage, error) {
	page := api.TenantUsagePage{Month: r.month.String(), Rows: []api.TenantUsageRow{}}
	page.Incomplete, page.Warnings = r.omissions()
	tenants, err := r.tenantsAfter(stored, after, limit+1)
	if err != nil {
		return page, err
	}
	if len(tenants) > limit {
		tenants = tenants[:limit]
		page.Next = tenants[limit-1].Name
	}
	for _, t := range tenants {
		for q := range r.quotasOf(t) {
			page.Rows = append(page.Rows, api.TenantUsageRow{Tenant: t.Name, TenantQuota: q})
		}
	}
	if page.Next == "" {
		page.Unlisted, err = r.unlisted(stored)
	}
	return page, err
}

// omissions reports whether the mesh may have lost counts, and describes all that the report leaves out.
func (r *Report) omissions() (isIncomplete bool, warnings []string) {
	gap := r.counts.Gap()
	if gap != "" {
		warnings = append(warnings, "the usage of "+r.month.String()+" is incomplete: "+gap)
	}
	for _, l := range r.table.Limits() {
		switch {
		case !l.Spec.HasMonthlyRate() || !slices.Contains(l.Key, routetable.KeyPart{Kind: routetable.KeyTenant}):
		case !l.CountsByTenantAlone():
			warnings = append(warnings, "limit "+l.Name+" is not listed, because its key has more than the tenant")
		case l.PerNode:
			warnings = append(warnings, "limit "+l.Name+" is not listed, because each node counts it separately")
		}
	}
	return gap != "", warnings
}

// tenantsAfter returns up to limit tenants of both kinds, in order. As for requests, the route table wins a name.
func (r *Report) tenantsAfter(stored StoredTenants, after string, limit int) ([]*routetable.CompiledTenant, error) {
	ofStore, err := stored.RulesAfter(after, limit)
	if err != nil {
		return nil, err
	}
	isBefore := func(t *routetable.CompiledTenant) bool { return t.Name <= after }
	ofTable := slices.DeleteFunc(slices.Clone(r.table.Tenants()), isBefore)
	all := slices.Concat(ofTable[:min(limit, len(ofTable))], ofStore)
	slices.SortStableFunc(all, func(a, b *routetable.CompiledTenant) int { return strings.Compare(a.Name, b.Name) })
	all = slices.CompactFunc(all, func(a, b *routetable.CompiledTenant) bool { return a.Name == b.Name })
	return all[:min(limit, len(all))], nil
}

// unlisted adds up the counts that no tenant's row has. It leaves out the table's limits that have other keys.
func (r *Report) unlisted(stored StoredTenants) (totals []api.UnlistedUsage, err error) {
	tenants, err := r.tenantsAfter(stored, "", math.MaxInt)
	if err != nil {
		return nil, err
	}
	counts := maps.Clone(r.counts.All())
	for _, t := range tenants {
		for _, key := range r.keysOf(t) {
			delete(counts, key)
		}
	}
	limitOf := map[uint64]*routetable.CompiledLimit{}
	for _, l := range r.table.Limits() {
		for _, rule := range append(l.OwnRates(), l) {
			limitOf[limits.RateOf(rule).RecordID()] = l
		}
	}
	sums := map[string]int64{}
	for _, count := range counts {
		switch l := limitOf[count.Limit]; {
		case count.Used == 0:
		case l == nil:
			sums[""] += count.Used
		case l.CountsByTenantAlone():
			sums[l.Name] += count.Used
		}
	}
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		totals = append(totals, api.UnlistedUsage{Name: name, Used: sums[name]})
	}
	return totals, nil
}
