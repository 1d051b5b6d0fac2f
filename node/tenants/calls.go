package tenants

import (
	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// Calls returns the admin calls that are not part of the released interface admin.Tenants.
func (s *Store) Calls() []admincalls.Call {
	name := admincalls.Path("name", "The name of the tenant.")
	params := append([]admincalls.Param{name}, admincalls.WaitParams()...)
	return admincalls.Group("Stored tenants", []admincalls.Call{
		{
			Pattern: "POST /v1/tenants/{name}/create", ID: "createTenant",
			Roles: admincalls.Write | admincalls.Tenants,
			Needs: datastate.Damaged,
			About: "Create a stored tenant with its first API key. Only this response has the key. " +
				"Two nodes can accept the same name at the same moment, so use your own ID of the customer as the name.",
			Params: params,
			Query:  admincalls.Strict,
			Body:   api.TenantSignUp{}, Result: api.TenantChange{},
			Statuses: admincalls.Statuses{
				409: "The name or the key is in use, the key is revoked, a bound is reached, or a member runs a " +
					"version without stored tenants, billing days or cells.",
				422: "The plan is missing, or a field is invalid.",
				507: admincalls.DiskFull,
			},
			Handle: admincalls.WithBody(func(r *admincalls.Request, ask api.TenantSignUp) (api.TenantChange, error) {
				return s.CreateTenant(r.Context(), r.PathValue("name"), ask, optionsOf(r))
			}),
		},
		{
			Pattern: "POST /v1/tenants/{name}/keys/expire", ID: "setTenantKeyExpiry",
			Roles:  admincalls.Write | admincalls.Tenants,
			Needs:  datastate.Damaged,
			About:  "Give an API key a new expiry. A later expiry makes an expired key work again.",
			Params: params,
			Query:  admincalls.Strict,
			Body:   api.TenantKeyExpiry{}, Result: api.TenantChange{},
			Statuses: admincalls.Statuses{
				404: "There is no such tenant or key.",
				409: "A member runs a version without stored tenants.",
				422: "The expiry is missing or past, or the body has neither a name nor a hash, or both.",
				507: admincalls.DiskFull,
			},
			Handle: admincalls.WithBody(func(r *admincalls.Request, ask api.TenantKeyExpiry) (api.TenantChange, error) {
				return s.SetTenantKeyExpiry(r.Context(), r.PathValue("name"), ask, optionsOf(r))
			}),
		},
	})
}

func optionsOf(r *admincalls.Request) api.TenantOptions {
	wait := admincalls.WaitOptions(r.Query)
	return api.TenantOptions{By: r.Caller, Wait: wait.Wait, Timeout: wait.Timeout}
}
