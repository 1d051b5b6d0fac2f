package table

import (
	"cmp"
	"context"
	"encoding/json"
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
		rev, err := r.store.Show(stamp)
		if err != nil {
			return nil, err
		}
		if err := r.takeBack(rev, &edit); err != nil {
			return nil, err
		}
		return r.store.Prepare(edit)
	}, o.DryRun)
	return r.apiApplied(p, o, err)
}

// takeBack has the edit restore what the objects of a version were before.
func (r *Routes) takeBack(rev replica.Revision, edit *replica.Edit) error {
	edit.Spec, edit.Part, edit.Delete = new(routetable.Spec), true, nil
	var changed []string
	for _, c := range rev.Changes {
		id := routetable.ID{Kind: c.Kind, Name: c.Name}
		switch now := r.store.Trace(id, c.After); {
		case now.There && r.store.Trace(id, c.Before).Holds, !now.There && c.Before == nil:
			continue // taken back already
		case !now.Holds && (now.There || c.After != nil):
			changed = append(changed, id.String())
		case c.Before == nil:
			edit.Delete = append(edit.Delete, id.String())
		default:
			object := routetable.NewObject(c.Kind)
			if err := json.Unmarshal(c.Before, object); err != nil {
				return fmt.Errorf("read %s: %w", id, err)
			}
			edit.Spec.Add(object)
		}
	}
	if len(changed) > 0 {
		return api.NewProblem(http.StatusConflict, "nothing was changed: later versions changed %s again. `meshgw routes history` shows them; undo those first, or edit by hand", strings.Join(changed, ", "))
	}
	return nil
}
