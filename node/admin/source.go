package admin

import (
	"net/http"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// checkSource checks the options of a change by a program, which is never a trial.
func checkSource(r *request, o *api.ApplyOptions) error {
	own := r.Source()
	switch {
	case o.Team != "" && o.Source != "":
		return api.NewProblem(
			http.StatusBadRequest,
			"?source: a team is no controller. To delete the team's objects that the file leaves out, use ?prune or --prune",
		)
	case own != "" && o.Source != own:
		return api.NewProblem(
			http.StatusForbidden,
			"token %s has the role source: add ?source=%s, which changes only the objects of this controller",
			own,
			own,
		)
	case o.Source == "" && o.Partial:
		return api.NewProblem(
			http.StatusBadRequest,
			"?partial: this needs ?source, because other changes already keep the objects that they leave out",
		)
	case o.Delete != "" && !o.Partial:
		return api.NewProblem(http.StatusBadRequest, "?delete: this needs ?source and ?partial=true")
	case o.Source == "":
		return nil
	case o.Prune:
		return api.NewProblem(
			http.StatusBadRequest,
			"?prune: a change with ?source already deletes the controller's objects that it leaves out, and cannot delete other objects",
		)
	case o.Trial != nil:
		return api.NewProblem(http.StatusBadRequest, "?trial: a change with ?source is for all clients")
	}
	o.Now = true
	return nil
}

// neededState returns the lowest data state in which the node serves a request. An operator may write to an empty
// node, but a controller's write would never reach the real mesh.
func neededState(call admincalls.Call, r *http.Request) datastate.State {
	isByController := callerOf(r).Role == RoleSource || r.URL.Query().Get("source") != ""
	if call.Needs == datastate.Empty && isByController {
		return datastate.Incomplete
	}
	return call.Needs
}
