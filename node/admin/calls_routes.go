package admin

import (
	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/routetable"
)

func (s *Server) routeCalls() []admincalls.Call {
	const (
		changed   = "The route table does not match `If-Match`."
		invalid   = "The route file is invalid. `errors` lists every error with its line and column."
		unknown   = "The history has no such version."
		ambiguous = "Several nodes wrote a version with this number. Use `VERSION@NODE`."
	)
	routeName := []admincalls.Param{admincalls.Required("name", "The name of the route.")}
	return admincalls.Group("Routes", []admincalls.Call{
		{
			Pattern: "GET /v1/routes", ID: "getRoutes", Roles: admincalls.Readers | admincalls.Teams,
			Needs: datastate.Incomplete,
			About: "Get the route table as a route file. The response is JSON, or YAML if you send `Accept: " +
				"application/yaml`. Only the role `write` sees values that may be secret, and a team sees those of " +
				"its own objects.",
			Params: []admincalls.Param{
				admincalls.Text("version", "An earlier version, as `VERSION` or `VERSION@NODE`."),
				admincalls.Boolean("hide_secrets", "Hides the values that may be secret from the role `write` too."),
				admincalls.Header("If-None-Match", "The ETag of the route table that the caller already has."),
			},
			Result: routetable.Spec{}, ETag: true,
			Statuses: admincalls.Statuses{
				304: "The route table matches `If-None-Match`.",
				404: unknown,
				409: ambiguous,
			},
			Audit:  &admincalls.Audit{When: showsSecrets},
			Large:  true,
			Handle: s.document,
		},
		{
			Pattern: "GET /v1/routes/backup", ID: "backUpRoutes", Roles: admincalls.Readers,
			Needs: datastate.Damaged,
			About: "Get the current route table as `GET /v1/routes` does, and also the controllers that own its " +
				"objects, in `owners`. Applying the response restores both.",
			Result: routetable.Spec{},
			Audit:  admincalls.NamesNothing(),
			Large:  true,
			Handle: s.backup,
		},
		{
			Pattern: "POST /v1/routes", ID: "applyRoutes",
			Roles: admincalls.Write | admincalls.Source | admincalls.Team,
			Needs: datastate.Empty,
			About: "Apply a route file to the whole mesh. The file's objects are created or replaced by name, and " +
				"other objects stay.",
			Params: changeParams(scopeParams(), writeParams(), trialParams()),
			Query:  changeRules,
			Body:   routetable.Spec{}, Result: api.Applied{}, ETag: true,
			Statuses: admincalls.Statuses{
				409: "A node could not serve the change, a running trial prevents it, or it declares a team while a " +
					"member runs 0.10.0.",
				412: changed,
				422: invalid,
				507: admincalls.DiskFull,
			},
			Audit:  admincalls.NamesAll(appliedObjects),
			Handle: s.apply,
		},
		{
			Pattern: "POST /v1/routes/validate", ID: "validateRoutes",
			Roles: admincalls.Readers | admincalls.Teams,
			Needs: datastate.Any,
			About: "Validate a route file without applying it.",
			Body:  routetable.Spec{}, Result: api.Validation{},
			Statuses: admincalls.Statuses{422: invalid},
			Audit:    admincalls.ChangesNothing(),
			Handle:   s.validate,
		},
		{
			Pattern: "POST /v1/routes/check", ID: "checkRoutes",
			Roles:  admincalls.Write | admincalls.Source | admincalls.Teams,
			Needs:  datastate.Empty,
			About:  "Ask all nodes whether they could serve a route file. Nothing is changed.",
			Params: changeParams(scopeParams(), []admincalls.Param{ifMatchParam()}),
			Query:  changeRules,
			Body:   routetable.Spec{}, Result: api.RoutesCheck{},
			Statuses: admincalls.Statuses{412: changed, 422: invalid},
			Audit:    admincalls.ChangesNothing(),
			Handle:   s.checkMesh,
		},
		{
			Pattern: "POST /v1/routes/diff", ID: "diffRoutes", Since: "0.11.0",
			Roles:  admincalls.Readers | admincalls.Teams,
			Needs:  datastate.Empty,
			About:  "Get the changes that applying a route file would make. Nothing is changed.",
			Params: append(scopeParams(), ifMatchParam()),
			Query:  admincalls.Strict,
			Body:   routetable.Spec{}, Result: api.Applied{},
			Statuses: admincalls.Statuses{412: changed, 422: invalid},
			Audit:    admincalls.ChangesNothing(),
			Handle:   s.diff,
		},
		{
			Pattern: "GET /v1/teams", ID: "getTeams", Since: "0.11.0", Roles: admincalls.Readers | admincalls.Teams,
			Needs: datastate.Incomplete,
			About: "Get the declarations of the teams as a route file. A team gets only its own. The response is " +
				"JSON, or YAML if you send `Accept: application/yaml`. Values that may be secret are hidden.",
			Query:    admincalls.Strict,
			Result:   routetable.Spec{},
			Statuses: admincalls.Statuses{404: "The route table does not declare the team."},
			Handle:   s.declarations,
		},
		s.routesWaitCall(),
		{
			Pattern: "GET /v1/routes/list", ID: "listRoutes", Roles: admincalls.Readers | admincalls.Teams,
			Needs:  datastate.Any,
			About:  "List the routes with their hosts, conditions and actions.",
			Result: []api.RouteSummary{},
			Handle: func(r *request) (any, error) { return s.routesOf(r).ListRoutes(), nil },
		},
		{
			Pattern: "POST /v1/routes/delete", ID: "deleteRoute", Roles: admincalls.Write | admincalls.Team,
			Needs:  datastate.Incomplete,
			About:  "Delete one route, and keep all other objects.",
			Params: changeParams(routeName, writeParams(), trialParams()),
			Query:  changeRules,
			Result: api.Applied{}, ETag: true,
			Statuses: admincalls.Statuses{
				404: "The route does not exist.",
				409: "A trial of other objects is running.",
				412: changed,
				507: admincalls.DiskFull,
			},
			Audit:  admincalls.NamesAll(appliedObjects),
			Handle: s.deleteRoute,
		},
		{
			Pattern: "GET /v1/routes/history", ID: "listRouteChanges", Roles: admincalls.Readers | admincalls.Teams,
			Needs: datastate.Incomplete,
			About: "List the changes of the route table, newest first. The history has the last 50 changes by users, " +
				"the last 50 by controllers, and the last 10 by each team.",
			Result: []api.Changeset{},
			Handle: func(r *request) (any, error) { return s.routesOf(r).History(), nil },
		},
		{
			Pattern: "POST /v1/routes/rollback", ID: "rollBackRoutes", Roles: admincalls.Write,
			Needs:  datastate.Incomplete,
			About:  "Restore the route table of an earlier version, as a new version.",
			Params: changeParams(versionParams(), writeParams()),
			Query:  changeRules,
			Body:   admincalls.VersionRequest{}, OptionalBody: true, Result: api.Applied{}, ETag: true,
			Statuses: admincalls.Statuses{404: unknown, 409: ambiguous, 412: changed, 507: admincalls.DiskFull},
			Audit:    admincalls.NamesAll(appliedObjects),
			Handle: func(r *request) (any, error) {
				return s.takeBack(r, "rollback", s.routes.Rollback)
			},
		},
		{
			Pattern: "POST /v1/routes/undo", ID: "undoRouteChange", Roles: admincalls.Write | admincalls.Team,
			Needs:  datastate.Incomplete,
			About:  "Revert what one version changed, and keep all other edits.",
			Params: changeParams(versionParams(), writeParams()),
			Query:  changeRules,
			Body:   admincalls.VersionRequest{}, OptionalBody: true, Result: api.Applied{}, ETag: true,
			Statuses: admincalls.Statuses{
				404: unknown,
				409: "Later versions changed the same objects, or several nodes wrote a version with this number.",
				412: changed,
				507: admincalls.DiskFull,
			},
			Audit: admincalls.NamesAll(appliedObjects),
			Handle: func(r *request) (any, error) {
				return s.takeBack(r, "undo", s.routes.Undo)
			},
		},
		{
			Pattern: "POST /v1/routes/retry", ID: "retryRoutes", Roles: admincalls.Write,
			Needs:    datastate.Any,
			About:    "Serve the changes that this node quarantined after a crash.",
			Result:   api.RoutesStatus{},
			Statuses: admincalls.Statuses{409: "The node has no such changes."},
			Audit:    admincalls.NamesNothing(),
			Handle:   s.retry,
		},
		{
			Pattern: "GET /v1/routes/explain",
			ID:      "explainRoute",
			Roles:   admincalls.Readers | admincalls.Teams,
			Needs:   datastate.Any,
			About:   "Find the route that matches a request. With `mesh`, the response has the explanation of every node.",
			Params: []admincalls.Param{
				admincalls.Text("method", "The request's method. The default is GET."),
				admincalls.Required("url", "The request's URL."),
				admincalls.List("header", "A header of the request, as `NAME: VALUE`. You can repeat the parameter."),
				admincalls.Text("client", "The client's IP address, which selects the route table during a trial."),
				admincalls.Text("tenant", "The name of the request's tenant, which can choose the upstream."),
				admincalls.Text("model", "The language model that the request names, for a route with `by_model`."),
				admincalls.Mesh(),
			},
			Result: admincalls.OneOf{api.Explanation{}, api.MeshExplanation{}},
			Handle: s.explain,
		},
	})
}
