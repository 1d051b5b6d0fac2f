package tenants

import (
	"cmp"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/tenants/placement"
	"github.com/meshgw/meshgw/node/tenants/terms"
	"github.com/meshgw/meshgw/routetable"
)

// A new tenant's cell and regions are in its creation entry. Entries replicate separately, and no key works without
// that entry, so no node serves the tenant before it knows both.

// attribute is the cell or the regions of a tenant.
type attribute struct {
	value   string
	version uint64 // zero if the tenant has never had the attribute
	written int64  // when an operator wrote the value, in milliseconds since 1970
}

// follow takes the value of an entry if it is the latest so far. Only the attribute's own entry can clear it, or an
// imported entry. imported is as record.cellTime.
func (a *attribute) follow(value string, isOwnEntry bool, version uint64, imported int64) {
	if (value != "" || isOwnEntry || imported != 0) && version > a.version {
		*a = attribute{value, version, cmp.Or(imported, int64(version))}
	}
}

// changedAt returns when an operator wrote the attribute, or the zero time if the tenant has never had it.
func (a *attribute) changedAt() time.Time {
	if a.version == 0 {
		return time.Time{}
	}
	return time.UnixMilli(min(a.written, lastSecond*1000)).UTC()
}

// yieldsTo reports whether an imported value replaces the attribute. A value without a time may be outdated, so it is
// only for a tenant that has never had the attribute.
func (a *attribute) yieldsTo(value string, changed time.Time) bool {
	if changed.IsZero() {
		return a.version == 0 && value != ""
	}
	return millisecondsOf(changed) > a.written
}

// millisecondsOf converts a time for record.cellTime. Only the zero time becomes zero.
func millisecondsOf(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return max(t.UnixMilli(), 1)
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

// notePlacement counts a tenant for the checks of the routes that admit it. before is nil for a new tenant.
func (d *draft) notePlacement(before *account, plan, cell, regions string) {
	var from placement.Group
	if before != nil {
		from = placement.GroupOf(before.tenant.CompiledTenant)
	}
	d.noteMove(from, plan, cell, regions)
}

func (d *draft) noteMove(from placement.Group, plan, cell, regions string) {
	move := placement.Move{
		From: from,
		To:   placement.Group{Plan: plan, Cell: cell, Regions: routetable.NewRegionSet(splitRegions(regions))},
	}
	d.placed.Add(move.To, 1)
	d.moves[move]++
}

// checkLeaks returns an error if a route would send the requests of a changed tenant out of its cell or its regions.
func (d *draft) checkLeaks() error {
	for _, table := range d.tables {
		if leaks := placement.LeaksOfMoves(table, d.moves); len(leaks) > 0 {
			return api.NewProblem(http.StatusConflict, "%s", placement.Describe(leaks))
		}
	}
	return nil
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
	d.notePlacement(a, cmp.Or(r.Plan, a.tenant.Plan), cell, regions)
	if pending := a.withPendingPlan(); pending != nil && r.Plan == "" {
		d.notePendingPlan(a, pending.Plan, cell, regions)
	}
}

// maxClockSkew is how far in the future the time of an imported setting may be.
const maxClockSkew = time.Hour

var errFuture = errors.New("the time is in the future")

// checkPlacementTimes rejects times in the future, with which a file would win over every later move.
func (im *importer) checkPlacementTimes(t api.TenantRecord) error {
	switch latest := im.now.Add(maxClockSkew); {
	case t.CellChanged.After(latest):
		return invalid("cell_changed", errFuture)
	case t.RegionsChanged.After(latest):
		return invalid("regions_changed", errFuture)
	}
	return nil
}

// importPlacement gives an existing tenant the cell and the regions of a record if they are newer than its own. It also
// writes a newer value that is the same, because its time keeps an export of the meantime from moving the tenant.
// plan is what the tenant has after the import.
func (im *importer) importPlacement(t api.TenantRecord, ids []uint64, old settings, plan terms.State) {
	cell := old.cell.value
	if old.cell.yieldsTo(t.Cell, t.CellChanged) {
		cell = t.Cell
		im.set(kindCell, t.Name, ids, &record{cell: cell, cellTime: millisecondsOf(t.CellChanged)})
	}
	switch {
	case cell != old.cell.value:
		im.report(api.ImportCellSet, t.Name, "", cmp.Or(cell, "none"))
	case cell != t.Cell && (t.Cell != "" || !t.CellChanged.IsZero()):
		im.report(api.ImportCellKept, t.Name, "", keptInsteadOf(cell, t.Cell))
	}
	regions := old.regions.value
	imported := joinRegions(t.Regions)
	if old.regions.yieldsTo(imported, t.RegionsChanged) {
		regions = imported
		im.set(kindRegions, t.Name, ids, &record{regions: regions, regionsTime: millisecondsOf(t.RegionsChanged)})
	}
	switch {
	case !areSameRegions(splitRegions(regions), splitRegions(old.regions.value)):
		im.report(api.ImportRegionsSet, t.Name, "", cmp.Or(regions, "none"))
	case !areSameRegions(splitRegions(regions), t.Regions) && (imported != "" || !t.RegionsChanged.IsZero()):
		im.report(api.ImportRegionsKept, t.Name, "", keptInsteadOf(regions, imported))
	}
	im.notePlacement(im.find(t.Name), plan.Value, cell, regions)
	im.notePendingPlan(im.find(t.Name), plan.Next, cell, regions)
}

func keptInsteadOf(stored, imported string) string {
	return cmp.Or(stored, "none") + " instead of " + cmp.Or(imported, "none")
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

// Misplaced describes up to limit routes of a table that send the requests of tenants out of their cells or regions.
func (s *Store) Misplaced(table *routetable.Table, limit int) (all []string) {
	leaks := placement.Leaks(table, s.Groups())
	for _, leak := range leaks[:min(len(leaks), limit)] {
		all = append(all, leak.String())
	}
	return all
}

// PlanHasRegions reports whether a tenant with this plan has regions. Requests may call it.
func (s *Store) PlanHasRegions(plan string) bool {
	s.index.lookupMu.RLock()
	defer s.index.lookupMu.RUnlock()
	return s.index.restricted[plan] > 0
}

func (x *index) countRestricted(t *routetable.CompiledTenant, change int) {
	if !t.Regions.IsRestricted() {
		return
	}
	x.lookupMu.Lock()
	defer x.lookupMu.Unlock()
	x.restricted[t.Plan] += change
	if x.restricted[t.Plan] == 0 {
		delete(x.restricted, t.Plan)
	}
}
