package tenants

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/tenants/placement"
	"github.com/meshgw/meshgw/routetable"
)

// A new tenant's cell and regions are in its creation entry. Entries replicate separately, and no key works without
// that entry, so no node serves the tenant before it knows both.

// attribute is the cell or the regions of a tenant.
type attribute struct {
	value   string
	version uint64 // zero if the tenant has never had the attribute
}

// follow takes the value of an entry if it is the latest so far. Only the attribute's own entry can clear it.
func (a *attribute) follow(value string, isOwnEntry bool, version uint64) {
	if (value != "" || isOwnEntry) && version > a.version {
		*a = attribute{value, version}
	}
}

func joinRegions(names []string) string { return strings.Join(names, ",") }

func splitRegions(list string) []string {
	if list == "" {
		return nil
	}
	return strings.Split(list, ",")
}

// orZero returns the value of an optional field.
func orZero[T any](field *T) (value T) {
	if field != nil {
		value = *field
	}
	return value
}

func checkPlacement(cell string, regions []string) error {
	if cell != "" && !routetable.IsName(cell) {
		return invalid("cell", errName)
	}
	if err := routetable.CheckRegions(regions); err != nil {
		return invalid("regions", err)
	}
	return nil
}

// notePlacement counts a tenant for the warnings about routes that cannot serve it.
func (d *draft) notePlacement(plan, cell, regions string) {
	d.placed.Add(placement.Group{Plan: plan, Cell: cell, Regions: routetable.NewRegionSet(splitRegions(regions))}, 1)
}

// putPlacement writes the cell and the regions that a request has for an existing tenant.
func (d *draft) putPlacement(a *account, r api.TenantRequest) {
	cell := a.tenant.Cell
	if r.Cell != nil {
		cell = *r.Cell
		d.set(kindCell, a.name, a.ids, &record{cell: cell})
	}
	regions := a.tenant.Regions.String()
	if r.Regions != nil {
		regions = joinRegions(*r.Regions)
		d.set(kindRegions, a.name, a.ids, &record{regions: regions})
	}
	d.notePlacement(cmp.Or(r.Plan, a.tenant.Plan), cell, regions)
}

// importPlacement gives an existing tenant the cell and the regions of a record, unless it has ever had its own. An old
// export must not move a tenant back.
func (im *importer) importPlacement(t api.TenantRecord, ids []uint64, old settings) error {
	cell := old.cell.value
	switch {
	case t.Cell == "", t.Cell == cell:
	case old.cell.version != 0:
		im.report(api.ImportCellKept, t.Name, "", keptInsteadOf(cell, t.Cell))
	default:
		if err := checkPlacement(t.Cell, nil); err != nil {
			return err
		}
		cell = t.Cell
		im.set(kindCell, t.Name, ids, &record{cell: cell})
		im.report(api.ImportCellSet, t.Name, "", cell)
	}
	regions := old.regions.value
	switch {
	case len(t.Regions) == 0, areSameRegions(t.Regions, splitRegions(regions)):
	case old.regions.version != 0:
		im.report(api.ImportRegionsKept, t.Name, "", keptInsteadOf(regions, joinRegions(t.Regions)))
	default:
		if err := checkPlacement("", t.Regions); err != nil {
			return err
		}
		regions = joinRegions(t.Regions)
		im.set(kindRegions, t.Name, ids, &record{regions: regions})
		im.report(api.ImportRegionsSet, t.Name, "", regions)
	}
	im.notePlacement(cmp.Or(t.Plan, old.plan), cell, regions)
	return nil
}

func keptInsteadOf(stored, imported string) string {
	return cmp.Or(stored, "none") + " instead of " + imported
}

func areSameRegions(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// Groups returns the number of stored tenants by plan, cell and regions.
func (s *Store) Groups() placement.Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.index.groups)
}

// Unserved describes up to limit cases in which a route of a table must respond with 503 to tenants that it admits.
func (s *Store) Unserved(table *routetable.Table, limit int) []string {
	return placement.Gaps(table, s.Groups(), table.Tenants(), limit)
}
