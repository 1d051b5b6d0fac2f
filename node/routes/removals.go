package routes

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/node/tenants/placement"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/filesync"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// Nothing is taken away from a tenant on trial. The clients of the old table would keep it, and a rollback of the trial
// would give it back to all clients.

// maxLosses bounds the tenants that an error names.
const maxLosses = 5

// checkNoLoss returns an error if p takes something away from a tenant, and so cannot go on trial.
func checkNoLoss(p *replica.PreparedEdit) error {
	var losses []string
	for _, c := range p.Diff() {
		before := routetable.ParseTenant(c.Kind, c.Before)
		if loss := before.LossIn(routetable.ParseTenant(c.Kind, c.After)); loss != "" {
			losses = append(losses, "tenant "+c.Name+" "+loss)
		}
	}
	if len(losses) == 0 {
		return nil
	}
	text := strings.Join(losses[:min(len(losses), maxLosses)], ", ")
	if more := len(losses) - maxLosses; more > 0 {
		text += fmt.Sprintf(", and %d more tenants are affected", more)
	}
	return api.NewProblem(http.StatusUnprocessableEntity,
		"the change cannot go on trial, because %s. Apply that part by itself first, "+
			"or use --now instead of a trial to apply everything for all clients at once", text)
}

// applyLosses applies the part of p that takes something away from tenants, and reports whether there is such a part.
// edit is the edit of the watched file from which p was prepared.
func (f *routeFile) applyLosses(p *replica.PreparedEdit, edit replica.Edit) (isChanged bool, err error) {
	losses, heirs := splitLosses(tenantChanges(p.Diff()))
	if len(losses) == 0 {
		return false, nil
	}
	refusal := keepCellsThatNeedTheTrial(losses, f.routes.store.Table(), p)
	if isChanged, err = f.applyAhead(losses, heirs, edit); isChanged {
		return true, nil
	}
	return false, cmp.Or(err, refusal)
}

// revokeDespiteMistakes applies what a refused change takes away from tenants, so that a mistake in a route keeps no
// removed key valid. Moves to other cells wait, because they may need the refused routes.
func (f *routeFile) revokeDespiteMistakes(file *routefile.File, change *filesync.Change) {
	table := f.routes.store.Table()
	if change.Before.Path != f.path || f.record.IsOverruled(table) {
		return // nothing of this file is in use yet, or the next look drops the change
	}
	var changes []tenantChange
	for _, t := range file.Spec.Tenants {
		if !change.Edit.Write[t.ID()] {
			continue
		}
		c := tenantChange{after: &t}
		if stored := table.Tenant(t.Name); stored != nil {
			c.before = stored.Spec
			t.Cell = stored.Spec.Cell
		}
		changes = append(changes, c)
	}
	for _, object := range change.Edit.Remove {
		if id := routetable.ParseID(object); id.Kind == routetable.KindTenant && table.Tenant(id.Name) != nil {
			changes = append(changes, tenantChange{before: table.Tenant(id.Name).Spec})
		}
	}
	losses, heirs := splitLosses(changes)
	if len(losses) == 0 {
		return
	}
	if _, err := f.applyAhead(losses, heirs, f.newEdit()); err != nil {
		f.log.Error().
			Str(zerolog.ErrorFieldName, printable.RedactProblems(err.Error())).
			Str("file", f.path).
			Msg("could not apply what the refused route file takes away from tenants")
	}
}

// applyAhead applies the result of splitLosses, and reports whether that has changed the table.
func (f *routeFile) applyAhead(losses, heirs []tenantChange, edit replica.Edit) (isChanged bool, err error) {
	applied, err := f.applyAccess(slices.Concat(losses, heirs), edit)
	if err != nil && len(heirs) > 0 { // an heir may need something that only the rest of the file has
		applied, err = f.applyAccess(losses, edit)
	}
	if err != nil || applied.NoChange() {
		return false, err
	}
	f.log.Info().
		Str("file", f.path).
		Uint64("routes_version", applied.Stamp().Version).
		Int("changes", len(applied.Diff())).
		Msg("changes of tenants in the route file applied ahead of its other changes")
	return true, nil
}

// tenantChange has a tenant before and after an edit. Each is nil while the tenant does not exist.
type tenantChange struct{ before, after *routetable.Tenant }

// tenantChanges parses changes. Those of other kinds have neither tenant.
func tenantChanges(changes []replica.Change) []tenantChange {
	all := make([]tenantChange, len(changes))
	for i, c := range changes {
		all[i] = tenantChange{routetable.ParseTenant(c.Kind, c.Before), routetable.ParseTenant(c.Kind, c.After)}
	}
	return all
}

// splitLosses returns the changes that take something away from a tenant, and the other changes that give a tenant the
// credentials of these, as a rename does. Clients whose credentials stay in the file must not wait for a trial.
func splitLosses(changes []tenantChange) (losses, heirs []tenantChange) {
	formerKeys := map[string]bool{}
	var formerIdentities []*routetable.Tenant
	for _, t := range changes {
		if t.before.LossIn(t.after) == "" {
			heirs = append(heirs, t)
			continue
		}
		losses = append(losses, t)
		maps.Copy(formerKeys, t.before.Keys())
		if id := t.before.Identify; id != nil && id.APIKeySHA256 == nil {
			formerIdentities = append(formerIdentities, t.before)
		}
	}
	return losses, slices.DeleteFunc(heirs, func(t tenantChange) bool {
		for sum := range t.after.Keys() {
			if formerKeys[sum] {
				return false
			}
		}
		return t.after == nil || !slices.ContainsFunc(formerIdentities, t.after.HasIdentityOf)
	})
}

// keepCellsThatNeedTheTrial takes the moves out of losses after which only the table on trial could serve the tenant.
// If there are any, it returns why the file cannot be applied.
func keepCellsThatNeedTheTrial(losses []tenantChange, current *routetable.Table, p *replica.PreparedEdit) error {
	proposed := sync.OnceValue(p.ProposedTable)
	var names []string
	for _, c := range losses {
		if c.after == nil || c.after.Cell == c.before.Cell {
			continue
		}
		moved := proposed().Tenant(c.after.Name)
		gapsIn := func(table *routetable.Table) int {
			return len(placement.Gaps(table, nil, []*routetable.CompiledTenant{moved}, math.MaxInt))
		}
		if moved != nil && gapsIn(current) > gapsIn(proposed()) {
			c.after.Cell = c.before.Cell
			names = append(names, c.after.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("the change cannot go on trial, because the current routes cannot serve the new cells of "+
		"these tenants: %s. Change the routes first and move the tenants afterwards, "+
		"or run: meshgw routes apply --now FILE", someNames(names))
}

// applyAccess adds and removes tenants, and changes their keys, identities, cells and regions.
func (f *routeFile) applyAccess(changes []tenantChange, edit replica.Edit) (*replica.PreparedEdit, error) {
	edit.Spec = new(routetable.Spec)
	edit.Delete = nil
	edit.AllowsMissingTenants = true // the routes that name a removed tenant change only after the trial
	for _, c := range changes {
		if c.after == nil {
			edit.Delete = append(edit.Delete, c.before.ID().String())
		} else {
			edit.Spec.Add(cmp.Or(c.before, c.after).WithAccessOf(c.after))
		}
	}
	r := f.routes
	return r.commitEdit(func() (*replica.PreparedEdit, error) { return r.store.Prepare(edit) }, false)
}
