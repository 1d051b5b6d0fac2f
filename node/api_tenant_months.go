package node

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/node/tenants/usage"
	"github.com/meshgw/meshgw/routetable"
)

// billingCalls returns the admin calls with which an application bills its tenants.
func (n *Node) billingCalls() []admincalls.Call {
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
			Statuses: admincalls.Statuses{404: "There is no such tenant, or the mesh does not keep that month."},
			Handle: func(r *admincalls.Request) (any, error) {
				if r.Query.Has("month") {
					return n.TenantUsageIn(r.PathValue("name"), r.Query.Text("month"))
				}
				return n.TenantUsage(r.Context(), r.PathValue("name"))
			},
		},
		{
			Pattern: "GET /v1/tenant-usage", ID: "listTenantUsage",
			Roles: admincalls.Readers | admincalls.Tenants,
			Needs: datastate.Damaged,
			About: "List what all tenants have used of their monthly quotas, one page at a time.",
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
			Handle:   n.listTenantUsage,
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
			Handle: admincalls.WithBody(func(r *admincalls.Request, ask api.TenantQuotaReset) (api.LimitReset, error) {
				return n.resetTenantQuota(r.Context(), r.PathValue("name"), ask.Limit, r.Caller.Name)
			}),
		},
		n.extraCall(),
	})
}

func (n *Node) listTenantUsage(r *admincalls.Request) (any, error) {
	report, err := n.usageReport(r.Query.Text("month"))
	if err != nil {
		return nil, err
	}
	return report.Page(n.tenants, r.Query.Text("after"), cmp.Or(r.Query.Int("limit"), api.MaxTenantBatch))
}

// TenantUsageIn returns what a tenant has used of its monthly quotas in the period that ends in a month. Errors are
// *api.Problem.
func (n *Node) TenantUsageIn(name, month string) (api.TenantUsage, error) {
	report, err := n.usageReport(month)
	if err != nil {
		return api.TenantUsage{}, err
	}
	tenant := n.tenants.FindInService(n.routes.Table(), name)
	if tenant == nil {
		return api.TenantUsage{}, unknownTenant(name)
	}
	return report.Tenant(tenant), nil
}

func (n *Node) usageReport(month string) (*usage.Report, error) {
	return usage.Open(n.limiter, n.routes.Table(), month)
}

// resetTenantQuota is ResetLimit for the role tenants, which must not reset a count that others share.
func (n *Node) resetTenantQuota(ctx context.Context, name, limit, by string) (api.LimitReset, error) {
	if limit == dataplane.TenantLimit(name) {
		return n.ResetLimit(ctx, api.LimitResetRequest{Limit: limit}, by)
	}
	isWanted := func(l *routetable.CompiledLimit) bool { return l.Name == limit && l.CountsByTenantAlone() }
	if !slices.ContainsFunc(n.routes.Table().Limits(), isWanted) {
		return api.LimitReset{}, api.NewProblem(http.StatusNotFound,
			"there is no limit %q that counts by tenant alone", limit)
	}
	return n.ResetLimit(ctx, api.LimitResetRequest{Limit: limit, Subject: map[string]string{"tenant": name}}, by)
}
