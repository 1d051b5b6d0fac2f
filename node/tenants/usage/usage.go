// Package usage serves the statements of tenants, for bills.
//
// Read usage.go first, which divides a month's rows into pages. keys.go computes the keys of today's tenants, to name
// the counts that have no heading and to enforce own quotas. calls.go has the admin calls, which also show the current
// use of all quotas, reset them, add extra amounts (extra.go), and accept losses (loss.go).
package usage

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sort"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/limits/archive"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/statement"
	"github.com/meshgw/meshgw/routetable"
)

// A report has the statements of some tenants, for the periods that end in one month.
type report struct {
	statement.Bill

	month billing.Month
	gap   string
}

// parseMonth reads a month that the mesh keeps. An empty text means the current month. Errors are *api.Problem.
func (s *Statements) parseMonth(field, text string) (billing.Month, error) {
	current := billing.MonthAt(s.cfg.Limiter.WallTime())
	month, err := billing.ParseMonth(cmp.Or(text, current.String()))
	if err != nil {
		return 0, api.NewProblem(http.StatusBadRequest, "%s: %v", field, err)
	}
	oldest := current - archive.KeptMonths
	if month < oldest || month > current+1 { // a period with a billing day can end in the next month
		return 0, api.NewProblem(http.StatusNotFound,
			"the mesh has no counts of %s: it keeps the months from %s to %s", month, oldest, current+1)
	}
	return month, nil
}

// newReport returns the report of a selection, which may have further tenants.
func (s *Statements) newReport(month billing.Month, selection statement.Selection) (*report, error) {
	sheet, err := s.cfg.Limiter.Select(month, selection)
	if err != nil {
		return nil, api.NewProblem(http.StatusInternalServerError,
			"%v. Ask another node, and restart this node so that it fetches the file again", err)
	}
	return &report{Bill: sheet.Bill(), month: month, gap: sheet.Gap}, nil
}

// page returns the rows of up to limit tenants whose names come after a name. Errors are *api.Problem.
func (s *Statements) page(monthText, after string, limit int) (api.TenantUsagePage, error) {
	month, err := s.parseMonth("?month", monthText)
	if err != nil {
		return api.TenantUsagePage{}, err
	}
	r, err := s.newReport(month, statement.Selection{After: after, Limit: limit})
	if err != nil {
		return api.TenantUsagePage{}, err
	}
	page := api.TenantUsagePage{Month: month.String(), Notes: r.Notes}
	page.Rows = make([]api.TenantUsageRow, 0, min(limit, len(r.Rows)))
	page.Incomplete, page.Warnings = s.omissions(r)
	tenants := 0
	for _, row := range r.rowsAfter(after) {
		if row.Tenant != after {
			if tenants == limit {
				page.Next = after
				return page, nil
			}
			after = row.Tenant
			tenants++
		}
		page.Rows = append(page.Rows, api.TenantUsageRow{Tenant: row.Tenant, TenantQuota: describe(&row)})
	}
	page.Unlisted = r.unlisted()
	return page, nil
}

// ofTenant returns the rows of all tenants that have had a name. Errors are *api.Problem.
func (s *Statements) ofTenant(name, monthText string) (api.TenantUsage, error) {
	month, err := s.parseMonth("?month", monthText)
	if err != nil {
		return api.TenantUsage{}, err
	}
	r, err := s.newReport(month, statement.Selection{Tenant: name})
	if err != nil {
		return api.TenantUsage{}, err
	}
	usage := api.TenantUsage{Tenant: name, Month: month.String(), Limits: []api.TenantQuota{}}
	usage.Incomplete, usage.Warnings = s.omissions(r)
	for i := range r.Rows {
		if r.Rows[i].Tenant == name {
			usage.Limits = append(usage.Limits, describe(&r.Rows[i]))
		}
	}
	return usage, nil
}

// rowsAfter returns the rows of the tenants whose names come after a name. The requests without a tenant never do.
func (r *report) rowsAfter(name string) []statement.Row {
	return r.Rows[sort.Search(len(r.Rows), func(i int) bool { return r.Rows[i].Tenant > name }):]
}

func describe(row *statement.Row) api.TenantQuota {
	q := limits.DescribeMonth(&row.Terms, row.Used, row.Extra)
	q.Rate = routetable.Rate{N: row.WholeQuota(), Per: routetable.Month}.String()
	q.TenantID = row.TenantID
	q.Plan = row.Plan
	q.Estimated = row.Estimated
	q.Credits.Drawn = row.Drawn()
	q.From = row.Period().Start
	q.Reset = row.Reset != 0
	q.Reconstructed = row.Reconstructed
	if !row.Reconstructed {
		q.Since = row.Since
	}
	return q
}

// omissions reports whether the statements may lack requests, and describes all that they leave out.
func (s *Statements) omissions(r *report) (isIncomplete bool, warnings []string) {
	incomplete := "the usage of " + r.month.String() + " is incomplete: "
	if r.gap != "" {
		warnings = append(warnings, incomplete+r.gap)
	}
	if len(r.Nameless) > 0 {
		const format = "some counts have no tenant's name. If that lasts for a minute, their tenants or limits " +
			"are gone. To accept that, run 'meshgw accept-loss --month %s'"
		warnings = append(warnings, incomplete+fmt.Sprintf(format, r.month))
	}
	isIncomplete = len(warnings) > 0
	for _, l := range s.cfg.Tables()[0].Limits() {
		switch {
		case !l.Spec.HasMonthlyRate() || !slices.Contains(l.Key, routetable.KeyPart{Kind: routetable.KeyTenant}):
		case !l.CountsByTenantAlone():
			warnings = append(warnings, "limit "+l.Name+" is not listed, because its key has more than the tenant")
		case l.PerNode:
			warnings = append(warnings, "limit "+l.Name+" is not listed, because each node counts it separately")
		}
	}
	return isIncomplete, warnings
}

// unlisted adds up the counts that have no name, and those of requests without a tenant.
func (r *report) unlisted() (totals []api.UnlistedUsage) {
	sums := map[string]int64{"": r.Accepted}
	for _, used := range r.Nameless {
		sums[""] += used
	}
	for _, row := range r.Rows[:len(r.Rows)-len(r.rowsAfter(""))] {
		sums[row.Limit] += row.Used
	}
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		if sums[name] != 0 {
			totals = append(totals, api.UnlistedUsage{Name: name, Used: sums[name]})
		}
	}
	return totals
}
