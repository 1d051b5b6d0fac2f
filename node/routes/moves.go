package routes

import (
	"reflect"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable/replica"
)

// movedTenants returns the names of the tenants whose cell or regions p changes.
func movedTenants(p *replica.PreparedEdit) (names []string) {
	for _, c := range p.Diff() {
		before := tenantOf(c.Kind, c.Before)
		after := tenantOf(c.Kind, c.After)
		if before == nil || after == nil {
			continue
		}
		if before.Cell != after.Cell || !reflect.DeepEqual(before.Regions, after.Regions) {
			names = append(names, c.Name)
		}
	}
	return names
}

// delayedMoves warns of the tenants whose new cell or regions are part of a trial, and so do not apply yet.
func delayedMoves(p *replica.PreparedEdit) (warnings []api.Mistake) {
	names := movedTenants(p)
	for _, name := range names[:min(len(names), maxUnserved)] {
		warnings = append(warnings, api.Mistake{
			Warning: true,
			Detail: "tenant " + name + " keeps its cell and regions until the trial is applied: " +
				"to move it now, apply that change by itself",
		})
	}
	return warnings
}

// revertedMoves warns if the rollback or undo p changes the cell or the regions of tenants.
func revertedMoves(p *replica.PreparedEdit) []api.Mistake {
	names := movedTenants(p)
	if len(names) == 0 {
		return nil
	}
	detail := "these tenants return to their earlier cell or regions: " + someNames(names)
	return []api.Mistake{{Warning: true, Detail: detail}}
}
