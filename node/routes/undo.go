package routes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// Undo takes back what one version changed, and keeps all other edits. It changes nothing if one of
// the objects was changed again since.
func (r *Routes) Undo(_ context.Context, version string, o api.ApplyOptions) (api.Applied, error) {
	stamp, err := stampOf(version)
	if err != nil {
		return api.Applied{}, err
	}
	edit, err := r.editOf(o)
	if err != nil {
		return api.Applied{}, err
	}
	edit.Message = cmp.Or(edit.Message, "undo of "+version)
	p, err := r.commitEdit(func() (*replica.PreparedEdit, error) {
		p, err := r.store.Undo(stamp, edit)
		if err == nil && o.Team != "" && !p.NoChange() {
			err = checkGuards(p) // the guards around a team's routes may have changed since
		}
		return p, err
	}, o.DryRun)
	if again, ok := errors.AsType[*replica.ChangedAgainError](err); ok {
		err = changedAgain(again.Objects)
	}
	if only, ok := errors.AsType[*replica.OnlyTenantsError](err); ok {
		const format = "nothing was changed: version %s has changed only tenants, and %s"
		err = api.NewProblem(http.StatusConflict, format, version, describeKept(only.KeptTenants))
	}
	return r.takenBack(p, o, err)
}

// changedAgain returns the problem of an undo whose objects were changed by later versions.
func changedAgain(objects []routetable.ID) *api.Problem {
	const most = 50
	var names []string
	for _, id := range objects[:min(len(objects), most)] {
		names = append(names, id.String())
	}
	list := strings.Join(names, ", ")
	if more := len(objects) - most; more > 0 {
		list += fmt.Sprintf(" and %d more objects", more)
	}
	return api.NewProblem(
		http.StatusConflict,
		"nothing was changed: later versions changed %s again. `meshgw routes history` shows them; undo those first, or edit by hand",
		list,
	)
}
