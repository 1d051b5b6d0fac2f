package tenants

import (
	"context"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// Calls returns the rows of this part in the table of admin calls. Nothing about a key is in the path.
func (s *Store) Calls() []admincalls.Call {
	const unknown = "There is no such stored tenant."
	name := admincalls.Path("name", "The name of the tenant.")
	after := admincalls.Text("after", "The value of `next` in the previous page.")
	wait := admincalls.Text("wait", "Waits until `all` nodes, the nodes of this `region`, or this number of nodes have applied the change.").
		CheckedBy(api.CheckWait)
	timeout := admincalls.Duration(
		"timeout",
		"How long `wait` waits, such as `10s`. The default is `30s`. The status is 200 even if the time runs out.",
	)
	params := append([]admincalls.Param{name}, admincalls.WaitParams()...)
	change := []admincalls.Param{name, wait, timeout}
	audit := admincalls.NamesPath("tenant", s.has)
	return admincalls.Group("Stored tenants", []admincalls.Call{
		{
			Pattern: "GET /v1/tenants", ID: "listTenants",
			Roles: admincalls.Readers | admincalls.Tenants,
			Needs: datastate.Damaged,
			About: "List the stored tenants, one page at a time.",
			Params: []admincalls.Param{
				admincalls.Text("search", "Selects the tenants whose name contains this text, in any case."),
				admincalls.Text("plan", "Selects the tenants with this plan."),
				admincalls.Text("cell", "Selects the tenants in this cell."),
				after,
				admincalls.Text("limit", "The most tenants on a page, up to 1000. The default is 100.").
					CheckedBy(admincalls.CheckTenantPageSize),
			},
			Query:  admincalls.RejectUnknown,
			Result: api.TenantPage{},
			Handle: s.serveList,
		},
		{
			Pattern: "GET /v1/tenants/{name}", ID: "getTenant",
			Roles:    admincalls.Readers | admincalls.Tenants,
			Needs:    datastate.Damaged,
			About:    "Get a stored tenant with the names of its keys.",
			Params:   []admincalls.Param{name},
			Result:   api.Tenant{},
			Statuses: admincalls.Statuses{404: unknown},
			Handle: func(r *admincalls.Request) (any, error) {
				return s.Tenant(r.PathValue("name"))
			},
		},
		{
			Pattern: "POST /v1/tenants/{name}", ID: "putTenant",
			Roles:  admincalls.Write | admincalls.Tenants,
			Needs:  datastate.Damaged,
			About:  "Create a stored tenant, or change its plan, billing day, own quotas or other settings.",
			Params: change,
			Query:  admincalls.RejectUnknown,
			Body:   api.TenantRequest{}, Result: api.TenantChange{},
			Statuses: admincalls.Statuses{
				409: "The route table has a tenant with this name, the mesh is full, or a member is too old for `from`.",
				422: "A name, the priority, the billing day, a quota or `from` is invalid, or a new tenant has no plan.",
				507: admincalls.DiskFull,
			},
			Audit:  audit,
			Handle: changeTenant(s.PutTenant),
		},
		{
			Pattern: "POST /v1/tenants/{name}/suspend", ID: "suspendTenant",
			Roles:    admincalls.Write | admincalls.Tenants,
			Needs:    datastate.Damaged,
			About:    "Reject the requests of a stored tenant with 403.",
			Params:   change,
			Query:    admincalls.RejectUnknown,
			Result:   api.TenantChange{},
			Statuses: admincalls.Statuses{404: unknown, 507: admincalls.DiskFull},
			Audit:    audit,
			Handle:   changeTenant(withoutBody(s.SuspendTenant)),
		},
		{
			Pattern: "POST /v1/tenants/{name}/resume", ID: "resumeTenant",
			Roles:  admincalls.Write | admincalls.Tenants,
			Needs:  datastate.Damaged,
			About:  "End the suspension of a stored tenant.",
			Params: change,
			Query:  admincalls.RejectUnknown,
			Result: api.TenantChange{},
			Statuses: admincalls.Statuses{
				404: unknown,
				507: admincalls.DiskFull,
			},
			Audit:  audit,
			Handle: changeTenant(withoutBody(s.ResumeTenant)),
		},
		{
			Pattern: "POST /v1/tenants/{name}/remove", ID: "removeTenant",
			Roles:    admincalls.Write | admincalls.Tenants,
			Needs:    datastate.Damaged,
			About:    "Remove a stored tenant with all its keys.",
			Params:   change,
			Query:    admincalls.RejectUnknown,
			Result:   api.TenantChange{},
			Statuses: admincalls.Statuses{404: unknown, 507: admincalls.DiskFull},
			Audit:    audit,
			Handle:   changeTenant(withoutBody(s.RemoveTenant)),
		},
		{
			Pattern: "POST /v1/tenants/{name}/keys", ID: "createTenantKey",
			Roles:  admincalls.Write | admincalls.Tenants,
			Needs:  datastate.Damaged,
			About:  "Create an API key, or add the hash of an existing key. Only this response has the new key.",
			Params: change,
			Query:  admincalls.RejectUnknown,
			Body:   api.TenantKeyRequest{}, OptionalBody: true, Result: api.TenantChange{},
			Statuses: admincalls.Statuses{
				404: unknown,
				409: "The name or the key is in use, the key is revoked or has other scopes, or a bound is reached.",
				422: "The name, the expiry, a scope or the hash is invalid.",
				507: admincalls.DiskFull,
			},
			Audit:  audit,
			Handle: changeTenant(s.CreateTenantKey),
		},
		{
			Pattern: "POST /v1/tenants/{name}/keys/revoke", ID: "revokeTenantKey",
			Roles:  admincalls.Write | admincalls.Tenants,
			Needs:  datastate.Damaged,
			About:  "Revoke an API key. The call also succeeds if the key is already revoked.",
			Params: change,
			Query:  admincalls.RejectUnknown,
			Body:   api.TenantKeyRevocation{}, Result: api.TenantChange{},
			Statuses: admincalls.Statuses{
				404: "There is no such tenant or key.",
				422: "The body has neither a name nor a hash, or both.",
				507: admincalls.DiskFull,
			},
			Audit:  audit,
			Handle: changeTenant(s.RevokeTenantKey),
		},
		{
			Pattern: "POST /v1/tenants/{name}/create", ID: "createTenant",
			Roles: admincalls.Write | admincalls.Tenants,
			Needs: datastate.Damaged,
			About: "Create a stored tenant with its first API key. Only this response has the key. " +
				"Without `wait=all`, two nodes can accept the same name at the same moment.",
			Params: params,
			Query:  admincalls.Strict,
			Body:   api.TenantSignUp{}, Result: api.TenantChange{},
			Statuses: admincalls.Statuses{
				409: "The name or the key is in use, the key is revoked, or a bound is reached.",
				422: "The plan is missing, or a field is invalid.",
				507: admincalls.DiskFull,
			},
			Audit: audit,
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
				422: "The expiry is missing or past, or the body has neither a name nor a hash, or both.",
				507: admincalls.DiskFull,
			},
			Audit: audit,
			Handle: admincalls.WithBody(func(r *admincalls.Request, ask api.TenantKeyExpiry) (api.TenantChange, error) {
				return s.SetTenantKeyExpiry(r.Context(), r.PathValue("name"), ask, optionsOf(r))
			}),
		},
		s.creditsCall(),
		{
			Pattern: "GET /v1/tenant-export", ID: "exportTenants",
			Roles: admincalls.Write | admincalls.Tenants,
			Needs: datastate.Damaged,
			About: "Export the stored tenants and the revocations, one page at a time. It needs the role `write` or " +
				"`tenants`.",
			Params: []admincalls.Param{after},
			Denial: "an export has the hashes of keys, so it needs the role write or tenants",
			Result: api.TenantBatch{},
			Statuses: admincalls.Statuses{
				409: "The page has scopes or credits, and the client has Go's default `User-Agent`, like the command " +
					"of 0.10.0, which would drop them. Or the page has credits, and a file of statements is damaged.",
			},
			Audit: admincalls.NamesAll(s.objectsOf),
			Handle: func(r *admincalls.Request) (any, error) {
				page, err := s.ExportTenants(r.Query.Text("after"))
				if err != nil {
					return nil, err
				}
				return page, checkKeepsFields(r.UserAgent(), page)
			},
		},
		{
			Pattern: "POST /v1/tenant-import", ID: "importTenants",
			Roles: admincalls.Write | admincalls.Tenants,
			Needs: datastate.Damaged,
			About: "Create or change up to 1000 tenants, with up to 5000 keys and revocations. The call applies all " +
				"of them or none.",
			Params: []admincalls.Param{
				wait,
				timeout,
				admincalls.Boolean("dry_run", "Checks the import, but changes nothing."),
				admincalls.Boolean("restore", "Also creates the tenants that were removed after their `created`.").
					AddedIn("0.11.0"),
				importSourceParam(),
			},
			Query: admincalls.RejectUnknown,
			Body:  api.TenantBatch{}, Result: api.TenantImport{},
			Statuses: admincalls.Statuses{
				404: "The route table lacks a tenant that has `from_routes`.",
				409: "A name or a key belongs to another tenant, a stored key has more rights than its record, or a bound is reached.",
				422: "A field is invalid.",
				507: admincalls.DiskFull,
			},
			Audit: admincalls.NamesNothing(), // the handler names the tenants
			Handle: admincalls.WithBody(func(r *admincalls.Request, ask api.TenantBatch) (any, error) {
				result, err := s.ImportTenants(r.Context(), ask, optionsOf(r))
				r.Objects = s.objectsOf(ask)
				return result, err
			}),
		},
	})
}

func (s *Store) has(name string) bool { return s.Find(name) != nil }

// objectsOf returns the stored tenants that a batch names, for the audit log.
func (s *Store) objectsOf(batch api.TenantBatch) (objects []string) {
	add := func(name string) {
		if s.has(name) {
			objects = append(objects, admincalls.Object("tenant", name))
		}
	}
	for _, t := range batch.Tenants {
		add(t.Name)
	}
	for _, key := range batch.Revoked {
		add(key.Tenant)
	}
	return objects
}

func (s *Store) serveList(r *admincalls.Request) (any, error) {
	return s.ListTenants(api.TenantQuery{
		Search: r.Query.Text("search"),
		Plan:   r.Query.Text("plan"),
		Cell:   r.Query.Text("cell"),
		After:  r.Query.Text("after"),
		Limit:  r.Query.Int("limit"),
	})
}

func optionsOf(r *admincalls.Request) api.TenantOptions {
	return api.TenantOptions{
		By:      r.Caller,
		Wait:    r.Query.Text("wait"),
		Timeout: admincalls.WaitOptions(r.Query).Timeout,
		DryRun:  r.Query.Bool("dry_run"),
		Restore: r.Query.Bool("restore"),
		FromCSV: r.Header.Get(api.TenantSourceHeader) == "csv",
	}
}

func importSourceParam() admincalls.Param {
	return admincalls.Header(api.TenantSourceHeader, "The value `csv` says that `created` may be the date of a key. "+
		"The import then skips an older record only if both the record and the stored tenant have keys.")
}

// tenantChange changes the named tenant as a request body of the type Ask says.
type tenantChange[Ask any] func(ctx context.Context, name string, ask Ask, o api.TenantOptions) (api.TenantChange, error)

// changeTenant returns the handler for a change. An empty body counts as an empty object.
func changeTenant[Ask any](change tenantChange[Ask]) admincalls.Handler {
	return func(r *admincalls.Request) (any, error) {
		var ask Ask
		if err := r.DecodeOptional(&ask); err != nil {
			return nil, err
		}
		return change(r.Context(), r.PathValue("name"), ask, optionsOf(r))
	}
}

func withoutBody(
	change func(context.Context, string, api.TenantOptions) (api.TenantChange, error),
) tenantChange[struct{}] {
	return func(ctx context.Context, name string, _ struct{}, o api.TenantOptions) (api.TenantChange, error) {
		return change(ctx, name, o)
	}
}
