package admin

import (
	"net/http"
	"strconv"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// awaitRoutes waits until enough nodes serve a version and have saved it.
func (s *Server) awaitRoutes(r *request, version uint64) api.Wait {
	return confirm.Routes(r.Context(), admincalls.WaitOptions(r.Query), version, s.node.Status, s.routes.ConfirmRoutes)
}

func (s *Server) routesWaitCall() admincalls.Call {
	version := admincalls.Required("version", "The number of the version. A newer version also counts.")
	return admincalls.Call{
		Pattern: "GET /v1/routes/wait",
		ID:      "waitForRoutes",
		Roles:   admincalls.Readers,
		Needs:   datastate.Any,
		About:   "Wait until nodes serve a version of the route table and have saved it. By default, the call waits for all nodes.",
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
