package routes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/tenants/placement"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/check"
	"github.com/meshgw/meshgw/routetable/replica"
)

// StoredTenants are the tenants that the mesh keeps outside the route table. Its methods are called concurrently.
type StoredTenants interface {
	// Has reports whether a stored tenant has a name.
	Has(name string) bool
	// KeyName returns the name under which a stored tenant has the key with this hash, or "".
	KeyName(tenant, sha256 string) string
	// CountPlan returns the number of stored tenants that have a plan.
	CountPlan(plan string) int
	// Clash describes how a tenant of the route table conflicts with the stored tenants, or returns "".
	Clash(t *routetable.Tenant) string
	// Find returns the stored tenant with a name, or nil.
	Find(name string) *routetable.CompiledTenant
	// Unserved describes up to limit cases in which a route must respond with 503 to tenants that it admits.
	Unserved(table *routetable.Table, limit int) []string
	// Groups returns the number of stored tenants by plan, cell and regions.
	Groups() placement.Counts
}

// checkPlacement returns an error if p would send a tenant's requests out of its cell or its regions. A controller's
// edit passes, because the controller cannot correct it. The doctor then reports the route.
func (r *Routes) checkPlacement(p *replica.PreparedEdit) error {
	if _, isController := replica.ProgramOf(p.Author()); isController || p.NoChange() {
		return nil
	}
	var stored placement.Counts
	if r.cfg.StoredTenants != nil {
		stored = r.cfg.StoredTenants.Groups()
	}
	if leaks := placement.LeaksOfEdit(r.store.Table(), p.ProposedTable(), stored); len(leaks) > 0 {
		return api.NewProblem(http.StatusUnprocessableEntity, "%s", placement.Describe(leaks))
	}
	return nil
}

// checkStoredCopies returns an error if p takes something away from a tenant, but the stored tenant with the same name
// keeps it. It would return as soon as the tenant leaves the route table.
func (r *Routes) checkStoredCopies(p *replica.PreparedEdit) error {
	if _, isController := replica.ProgramOf(p.Author()); isController || r.cfg.StoredTenants == nil {
		return nil
	}
	for _, c := range p.Diff() {
		if c.Kind != routetable.KindTenant || !r.cfg.StoredTenants.Has(c.Name) {
			continue
		}
		before := routetable.ParseTenant(c.Kind, c.Before)
		after := routetable.ParseTenant(c.Kind, c.After)
		if after == nil || before.LossIn(after) == "" {
			continue
		}
		if kept := keptByStoredCopy(r.cfg.StoredTenants, before, after); kept != "" {
			return api.NewProblem(http.StatusConflict,
				"nothing was changed, because tenant %s is also a stored tenant, which would keep %s", c.Name, kept)
		}
	}
	return nil
}

// keptByStoredCopy says what the stored tenant with the same name would keep, and what to do about it. It returns "" if
// that tenant keeps nothing that the change takes away.
func keptByStoredCopy(tenants StoredTenants, before, after *routetable.Tenant) string {
	stored := tenants.Find(before.Name)
	if stored == nil {
		return ""
	}
	remaining := after.Keys()
	for _, sum := range slices.Sorted(maps.Keys(before.Keys())) {
		if name := tenants.KeyName(before.Name, sum); name != "" && !remaining[sum] {
			return fmt.Sprintf("a removed key. Run 'meshgw tenant key revoke %s %s' first", before.Name, name)
		}
	}
	placed := routetable.Tenant{Regions: new(stored.Regions.Names())}
	if (before.Cell != after.Cell && stored.Cell != after.Cell) ||
		(!before.HasRegionsOf(after) && !placed.HasRegionsOf(after)) {
		return "its cell and regions. Remove the tenant from the route file first, and then use 'meshgw tenant put'"
	}
	return ""
}

// maxUnserved bounds the warnings about unserved tenants, which usually have one cause.
const maxUnserved = 20

// unservedTenants warns of the routes that have no upstream or no endpoint for some of their tenants after p.
func (r *Routes) unservedTenants(p *replica.PreparedEdit) (warnings routetable.Problems) {
	next := p.Table()
	if p.NoChange() {
		next = r.store.Table()
	}
	if next == nil {
		return nil
	}
	for _, text := range r.cfg.StoredTenants.Unserved(next, maxUnserved) {
		warnings = append(warnings, routetable.Problem{Severity: routetable.Warning, Message: text})
	}
	return warnings
}

// takenTenantNames returns an error for each new tenant that has the name of a stored tenant. source is as in
// replica.Edit.
func (r *Routes) takenTenantNames(spec *routetable.Spec, source string) (errs routetable.Problems) {
	if r.cfg.StoredTenants == nil {
		return nil
	}
	program, isProgram := replica.ProgramOf(source)
	isNew := func(id routetable.ID) bool {
		if isProgram {
			return r.store.ProgramOf(id) != program
		}
		return !r.store.Trace(id, nil).There
	}
	for i := range spec.Tenants {
		t := &spec.Tenants[i]
		if r.cfg.StoredTenants.Has(t.Name) && isNew(t.ID()) {
			errs = append(errs, routetable.Problem{
				Object:  t.ID().String(),
				Path:    check.Element("tenants", i) + ".name",
				Message: "a stored tenant has this name: remove one of the two, or use another name",
			})
		}
	}
	return errs
}

// tenantWarnings warns of the tenants that p locks out: by a clash, by removing their plan from its last route, or by
// leaving them without an upstream.
func (r *Routes) tenantWarnings(p *replica.PreparedEdit) (warnings routetable.Problems) {
	if r.cfg.StoredTenants == nil {
		return nil
	}
	warnings = r.unservedTenants(p)
	var formerPlans []string
	for _, c := range p.Diff() {
		formerPlans = append(formerPlans, plansOf(c.Kind, c.Before)...)
		t := routetable.ParseTenant(c.Kind, c.After)
		if t == nil {
			continue
		}
		if clash := r.cfg.StoredTenants.Clash(t); clash != "" {
			warnings = append(warnings, routetable.Problem{
				Severity: routetable.Warning,
				Object:   t.ID().String(),
				Message:  clash,
			})
		}
	}
	if len(formerPlans) == 0 || p.Table() == nil {
		return warnings
	}
	return append(r.droppedPlans(formerPlans, p.Table()), warnings...)
}

// droppedPlans warns of each of the plans that has tenants, but no route in the next table.
func (r *Routes) droppedPlans(plans []string, next *routetable.Table) (warnings routetable.Problems) {
	listed := next.Plans()
	slices.Sort(plans)
	for _, plan := range slices.Compact(plans) {
		if slices.Contains(listed, plan) {
			continue
		}
		count := r.cfg.StoredTenants.CountPlan(plan)
		for _, t := range next.Tenants() {
			if t.Plan == plan {
				count++
			}
		}
		if count == 0 {
			continue
		}
		tenants := fmt.Sprintf("%d tenants have", count)
		if count == 1 {
			tenants = "1 tenant has"
		}
		warnings = append(warnings, routetable.Problem{
			Severity: routetable.Warning,
			Message:  fmt.Sprintf("no route lists the plan %s any more, but %s this plan", plan, tenants),
		})
	}
	return warnings
}

// plansOf returns the plans in the content of an object. It returns nil for a deleted object, and for other kinds than
// routes.
func plansOf(kind string, content []byte) []string {
	var route struct {
		Plans []string `json:"plans"`
	}
	hasPlans := kind == routetable.KindRoute && bytes.Contains(content, []byte(`"plans"`))
	if !hasPlans || json.Unmarshal(content, &route) != nil {
		return nil
	}
	return route.Plans
}
