package routes

import (
	"fmt"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/filesync"
	"github.com/meshgw/meshgw/routetable/replica"
)

// orphanedRoutes warns of each listener that p deletes or renames while routes still list it.
func (r *Routes) orphanedRoutes(p *replica.PreparedEdit) (warnings routetable.Problems) {
	listedBy := map[string][]filesync.Object{}
	var deleted []string
	for _, c := range p.Diff() {
		if c.Kind == routetable.KindListener && c.After == nil {
			deleted = append(deleted, c.Name)
			listedBy[c.Name] = nil
		}
	}
	if len(deleted) == 0 || p.Table() == nil {
		return nil
	}
	for _, rule := range p.Table().CompiledRoutes() {
		for _, name := range rule.Spec.Listeners {
			if routes, isDeleted := listedBy[name]; isDeleted {
				listedBy[name] = append(routes, filesync.Object{ID: rule.Spec.ID().String()})
			}
		}
	}
	inSettings := r.restriction().SettingsListeners
	for _, name := range deleted {
		if routes := listedBy[name]; len(routes) > 0 && !slices.Contains(inSettings, name) {
			warnings = append(warnings, routetable.Problem{
				Severity: routetable.Warning,
				Object:   routetable.ID{Kind: routetable.KindListener, Name: name}.String(),
				Message: fmt.Sprintf(
					"listener %s is deleted, but is still listed by %s, which can no longer be reached there",
					name,
					summaryOfNames(routes),
				),
			})
		}
	}
	return warnings
}

// takenBack returns the result of a rollback or an undo. The nodes are not asked about these edits, so it warns
// of what the restored objects need and the mesh no longer has.
func (r *Routes) takenBack(p *replica.PreparedEdit, o api.ApplyOptions, err error) (api.Applied, error) {
	applied, err := r.apiApplied(p, o, err)
	if err != nil {
		return applied, err
	}
	warnings := slices.Concat(p.Warnings(), r.orphanedRoutes(p), r.tenantWarnings(p), r.restartedQuotas(p))
	if o.Team != "" {
		warnings = ofChanged(p, warnings)
	}
	warnings = append(warnings, lostRequests(p)...)
	if next := p.Table(); next != nil {
		warnings = append(warnings, ofChanged(p, r.mesh.MissingSecrets(next))...)
	}
	shown := apiMistakes(warnings[:min(len(warnings), maxDiffs)])
	applied.Warnings = append(applied.Warnings, shown...)
	if kept := p.KeptTenants(); len(kept.Names) > 0 {
		applied.Warnings = append(applied.Warnings, api.Mistake{Warning: true, Detail: describeKept(kept)})
	}
	return applied, nil
}

// describeKept names the tenants that a rollback or an undo does not restore, and says how to restore them.
func describeKept(kept replica.KeptTenants) string {
	source := "`meshgw routes history` shows their earlier content"
	if !kept.Version.IsZero() {
		source = fmt.Sprintf("`meshgw routes show %s` prints their earlier content", kept.Version)
	}
	return fmt.Sprintf("a rollback or an undo never changes tenants, so these stay as they are: %s. "+
		"%s, which you can apply with `meshgw routes apply`", someNames(kept.Names), source)
}

// ofChanged drops the warnings about objects that p does not change.
func ofChanged(p *replica.PreparedEdit, warnings routetable.Problems) routetable.Problems {
	isChanged := changedBy(p)
	return slices.DeleteFunc(warnings, func(w routetable.Problem) bool {
		return !isChanged(routetable.ParseID(w.Object))
	})
}

// changedBy returns a function that reports whether p changes an object.
func changedBy(p *replica.PreparedEdit) func(routetable.ID) bool {
	changed := map[routetable.ID]bool{}
	for _, c := range p.Diff() {
		changed[routetable.ID{Kind: c.Kind, Name: c.Name}] = true
	}
	return func(id routetable.ID) bool { return changed[id] }
}
