package admin

import (
	"context"
	"net/http"
	"strconv"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// awaitRoutes waits until enough nodes serve a version and have saved it. A wait for all nodes includes the
// Envoys.
func (s *Server) awaitRoutes(r *request, version uint64) (w api.Wait) {
	o := admincalls.WaitOptions(r.Query)
	late := confirm.Envoys(s.node.AwaitEnvoys).After(r.Context(), o, func(ctx context.Context) bool {
		w = confirm.Routes(ctx, o, version, s.node.Status, s.routes.ConfirmRoutes)
		return w.Done()
	})
	w.LateEnvoys = late
	w.Wanted += len(late)
	return w
}

func (s *Server) routesWaitCall() admincalls.Call {
	version := admincalls.Required("version", "The number of the version. A newer version also counts.")
	return admincalls.Call{
		Pattern: "GET /v1/routes/wait",
		ID:      "waitForRoutes",
		Roles:   admincalls.Readers | admincalls.Teams,
		Needs:   datastate.Any,
		About:   "Wait until nodes serve a version of the route table and have saved it. By default, the call waits for all nodes and Envoys.",
		Params:  append(admincalls.WaitParams(), version),
		Query:   admincalls.Strict,
		Result:  api.Wait{},
		Handle: func(r *request) (any, error) {
			text := r.Query.Text("version")
			number, err := strconv.ParseUint(text, 10, 64)
			if err != nil {
				return nil, api.NewProblem(http.StatusBadRequest, "?version=%s: must be the number of a version", text)
			}
			return s.awaitRoutes(r, number), nil
		},
	}
}
