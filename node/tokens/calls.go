package tokens

import (
	"cmp"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// calls returns the rows of this part in the table of admin calls. Names travel in the body and not in the path,
// because paths are logged, and users paste tokens in place of their names.
func (s *Store) calls() []admincalls.Call {
	const cannotAdd = "A member runs an older release, or the mesh has the maximum number of tokens and rules."
	audit := admincalls.Names("token", func(change api.AdminTokenChange) string { return change.Tokens[0].Name })
	return admincalls.Group("Admin tokens", []admincalls.Call{
		{
			Pattern: "GET /v1/tokens", ID: "listAdminTokens", Since: "0.11.0", Roles: admincalls.Write,
			Needs:  datastate.Damaged,
			About:  "List the stored admin tokens and the rules for identity providers.",
			Denial: "only the role write may list the admin tokens",
			Query:  admincalls.Strict,
			Result: []api.AdminToken{},
			Handle: admincalls.Show(s.List),
		},
		{
			Pattern: "POST /v1/tokens", ID: "createAdminToken", Since: "0.11.0", Roles: admincalls.Write,
			Needs:  datastate.Damaged,
			About:  "Create an admin token that works at all nodes. Only this response has the token's text.",
			Params: admincalls.WaitParams(), Query: admincalls.Strict,
			Body: api.AdminTokenRequest{}, Result: api.AdminTokenChange{},
			Statuses: admincalls.Statuses{
				409: cannotAdd,
				422: "A field is invalid, or the name is in use with another role.",
				507: admincalls.DiskFull,
			},
			Audit:  audit,
			Handle: handleChange(s, s.Create, ""),
		},
		{
			Pattern: "POST /v1/tokens/trust", ID: "trustAdminTokens", Since: "0.11.0", Roles: admincalls.Write,
			Needs: datastate.Damaged,
			About: "Store a rule that gives a role to tokens of an identity provider. " +
				"Repeating an active rule changes nothing, not even its expiry.",
			Params: admincalls.WaitParams(), Query: admincalls.Strict,
			Body: api.AdminRuleRequest{}, Result: api.AdminTokenChange{},
			Statuses: admincalls.Statuses{
				409: cannotAdd,
				422: "A field is invalid, the rule would admit strangers, or the name is in use with another role.",
				507: admincalls.DiskFull,
			},
			Audit:  audit,
			Handle: handleChange(s, s.Trust, ""),
		},
		{
			Pattern: "POST /v1/tokens/expire", ID: "expireAdminTokens", Since: "0.11.0", Roles: admincalls.Write,
			Needs:  datastate.Damaged,
			About:  "Shorten the lives of stored admin tokens or rules.",
			Params: admincalls.WaitParams(), Query: admincalls.Strict,
			Body: api.AdminTokenExpiry{}, Result: api.AdminTokenChange{},
			Statuses: admincalls.Statuses{
				404: "No active token or rule has this name and ID.",
				409: "The mesh has the maximum number of tokens, expiries and revocations.",
				422: "A field is invalid, or all selected tokens expire earlier.",
				507: admincalls.DiskFull,
			},
			Audit:  audit,
			Handle: handleChange(s, s.Expire, ""),
		},
		{
			Pattern: "POST /v1/tokens/revoke", ID: "revokeAdminTokens", Since: "0.11.0", Roles: admincalls.Write,
			Needs:  datastate.Damaged,
			About:  "Revoke stored admin tokens or rules for good. By default, the call waits for all nodes.",
			Params: admincalls.WaitParams(), Query: admincalls.Strict,
			Body: api.AdminTokenRevocation{}, Result: api.AdminTokenChange{},
			Statuses: admincalls.Statuses{
				404: "No token or rule has this name and ID.",
				422: "The name is invalid.",
				507: admincalls.DiskFull,
			},
			Audit:  audit,
			Handle: handleChange(s, s.Revoke, "all"),
		},
	})
}

// handleChange returns a handler that makes a change, and then waits for the nodes that the query or defaultWait names.
func handleChange[Ask any](s *Store, do func(Ask, api.Caller) (Change, error), defaultWait string) admincalls.Handler {
	return admincalls.WithBody(func(r *admincalls.Request, ask Ask) (any, error) {
		change, err := do(ask, r.Caller)
		if err != nil {
			return nil, err
		}
		o := admincalls.WaitOptions(r.Query)
		o.Wait = cmp.Or(o.Wait, defaultWait)
		if o.Wait != "" {
			request := confirm.Request{Service: confirmService, Flush: s.File.Flush}
			for _, entry := range change.entries {
				request.Body = s.Values().AppendEntry(request.Body, entry)
			}
			change.Wait = new(s.cfg.Mesh.Await(r.Context(), o, request))
		}
		return change.AdminTokenChange, nil
	})
}
