package usage

import (
	"errors"
	"net/http"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/quota/ledger"
)

// maxExtra is the largest extra amount, which is also the largest rate of a route file.
const maxExtra = 1 << 40

// extraCall returns the admin call that raises a tenant's monthly quota for one period.
func (a Admin) extraCall() admincalls.Call {
	return admincalls.Call{
		Pattern: "POST /v1/tenants/{name}/usage/extra", ID: "setTenantExtra",
		Roles: admincalls.Write | admincalls.Tenants,
		Needs: datastate.Damaged,
		About: "Set how much a tenant may use beyond a monthly quota, in its current period. " +
			"The amount replaces an earlier amount, so the call can be repeated. The limit must count by tenant alone.",
		Params: []admincalls.Param{admincalls.Path("name", "The name of the tenant.")},
		Query:  admincalls.Strict,
		Body:   api.TenantExtra{}, Result: api.TenantQuota{},
		Statuses: admincalls.Statuses{
			404: "There is no such tenant, or it has no such limit that counts by tenant alone.",
			409: "The mesh has no room for more extra amounts.",
			422: "The amount is missing or out of range, or the limit is not a monthly quota of the whole mesh.",
			507: admincalls.DiskFull,
		},
		Audit: a.auditTenant(),
		Handle: admincalls.WithBody(func(r *admincalls.Request, ask api.TenantExtra) (api.TenantQuota, error) {
			return a.setTenantExtra(r.PathValue("name"), ask, r.Caller.Name)
		}),
	}
}

func (a Admin) setTenantExtra(name string, ask api.TenantExtra, by string) (api.TenantQuota, error) {
	if ask.Amount == nil || *ask.Amount < 0 || *ask.Amount > maxExtra {
		return api.TenantQuota{}, api.NewProblem(http.StatusUnprocessableEntity,
			"amount: expected a whole number from 0 to %d", int64(maxExtra))
	}
	usage, err := a.knownTenantUsage(name)
	if err != nil {
		return api.TenantQuota{}, err
	}
	key, terms, err := usage.MonthlyKey(ask.Limit)
	if err != nil {
		return api.TenantQuota{}, err
	}
	switch err := a.Books.SetExtra(key, terms, *ask.Amount); {
	case errors.Is(err, ledger.ErrTooManyExtras):
		return api.TenantQuota{}, api.NewProblem(http.StatusConflict, "nothing was changed: %v", err)
	case err != nil:
		return api.TenantQuota{}, saved.Problem("limit "+ask.Limit, err)
	}
	a.Limits.Log.Info().
		Str("tenant", name).
		Str("name", ask.Limit).
		Int64("amount", *ask.Amount).
		Str("by", by).
		Msg("extra amount set")
	usage, err = a.knownTenantUsage(name)
	return usage.Quota(ask.Limit), err
}
