package usage

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/routetable"
)

// Admin serves the admin calls with which an application bills its tenants.
type Admin struct {
	Limits     limits.Admin
	Books      *books.Books
	Peers      func() []books.Peer
	Statements *Statements
	Damage     Damage
	Node       string
	CallLive   calls.Caller
}

// Calls returns the rows of this part in the table of admin calls.
func (a Admin) Calls() []admincalls.Call { return append(a.tenantCalls(), a.lossCalls()...) }

func (a Admin) tenantCalls() []admincalls.Call {
	return admincalls.Group("Stored tenants", []admincalls.Call{
		{
			Pattern: "GET /v1/tenants/{name}/usage", ID: "getTenantUsage",
			Roles: admincalls.Readers | admincalls.Tenants,
			Needs: datastate.Damaged,
			About: "Get what a stored tenant, or a tenant of the route table, has used of its quotas.",
			Params: []admincalls.Param{
				admincalls.Path("name", "The name of the tenant."),
				admincalls.Text("month", "Selects the monthly quotas of the period whose last day is in this month, "+
					"such as `2027-01`."),
			},
			Result:   api.TenantUsage{},
			Statuses: admincalls.Statuses{404: "There is no such tenant or row, or the month is not kept."},
			Handle: func(r *admincalls.Request) (any, error) {
				if r.Query.Has("month") {
					return a.tenantUsageIn(r.PathValue("name"), r.Query.Text("month"))
				}
				return a.tenantUsage(r.Context(), r.PathValue("name"))
			},
		},
		{
			Pattern: "GET /v1/tenant-usage", ID: "listTenantUsage",
			Roles: admincalls.Readers | admincalls.Tenants,
			Needs: datastate.Damaged,
			About: "List the statements of all tenants for one of the last 13 months, one page at a time.",
			Params: []admincalls.Param{
				admincalls.Text("month", "Selects the periods whose last day is in this month, such as `2027-01`. "+
					"The default is the current month."),
				admincalls.Text("after", "The value of `next` in the previous page."),
				admincalls.Text("limit", "The most tenants on a page, up to 1000, which is the default.").
					CheckedBy(admincalls.CheckTenantPageSize),
			},
			Query:    admincalls.Strict,
			Result:   api.TenantUsagePage{},
			Statuses: admincalls.Statuses{404: "The mesh does not keep the counts of that month."},
			Large:    true,
			Handle:   a.listTenantUsage,
		},
		{
			Pattern: "POST /v1/tenants/{name}/usage/reset", ID: "resetTenantQuota",
			Roles: admincalls.Write | admincalls.Tenants,
			Needs: datastate.Damaged,
			About: "Give a tenant its whole quota of one limit again, on all nodes. " +
				"The limit must count by tenant alone.",
			Params: []admincalls.Param{admincalls.Path("name", "The name of the tenant.")},
			Query:  admincalls.Strict,
			Body:   api.TenantQuotaReset{}, Result: api.LimitReset{},
			Statuses: admincalls.Statuses{
				404: "There is no such tenant, or no such limit that counts by tenant alone.",
				422: "The limit has no rate.",
				507: admincalls.DiskFull,
			},
			Audit: a.auditTenant(),
			Handle: admincalls.WithBody(func(r *admincalls.Request, ask api.TenantQuotaReset) (api.LimitReset, error) {
				return a.resetTenantQuota(r.Context(), r.PathValue("name"), ask.Limit, r.Caller.Name)
			}),
		},
		a.extraCall(),
	})
}

// auditTenant has the audit log name the tenant in the path.
func (a Admin) auditTenant() *admincalls.Audit {
	return admincalls.NamesPath("tenant", func(name string) bool { return a.Limits.FindTenant(name) != nil })
}

func (a Admin) listTenantUsage(r *admincalls.Request) (any, error) {
	limit := cmp.Or(r.Query.Int("limit"), api.MaxTenantBatch)
	page, err := a.Statements.page(r.Query.Text("month"), r.Query.Text("after"), limit)
	for i := range page.Rows {
		a.Statements.addSpans(page.Rows[i].Tenant, &page.Rows[i].TenantQuota)
	}
	return page, err
}

// tenantUsageIn returns what a tenant has used of its monthly quotas in the period that ends in a month. Errors are
// *api.Problem.
func (a Admin) tenantUsageIn(name, month string) (api.TenantUsage, error) {
	usage, err := a.Statements.ofTenant(name, month)
	if err != nil {
		return usage, err
	}
	for i := range usage.Limits {
		a.Statements.addSpans(name, &usage.Limits[i])
	}
	if tenant := a.Limits.FindTenant(name); tenant != nil {
		usage.Plan = tenant.Plan
	} else if len(usage.Limits) == 0 {
		return api.TenantUsage{}, unknownTenant(name)
	}
	return usage, nil
}

// resetTenantQuota is ResetLimit for the role tenants, which must not reset a count that others share.
func (a Admin) resetTenantQuota(ctx context.Context, name, limit, by string) (api.LimitReset, error) {
	if limit == live.TenantLimit(name) {
		return a.Limits.ResetLimit(ctx, api.LimitResetRequest{Limit: limit}, by)
	}
	isWanted := func(l *routetable.CompiledLimit) bool { return l.Name == limit && l.CountsByTenantAlone() }
	if !slices.ContainsFunc(a.Limits.Table().Limits(), isWanted) {
		return api.LimitReset{}, api.NewProblem(http.StatusNotFound,
			"there is no limit %q that counts by tenant alone", limit)
	}
	return a.Limits.ResetLimit(ctx, api.LimitResetRequest{Limit: limit, Subject: map[string]string{"tenant": name}}, by)
}
