package tenants

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/tenants/terms"
)

// ImportTenants applies a whole batch, or none of it.
func (s *Store) ImportTenants(
	ctx context.Context, batch api.TenantBatch, o api.TenantOptions,
) (api.TenantImport, error) {
	im := importer{
		mayMove:    o.By.Role == api.RoleWrite,
		mayRestore: o.Restore,
		fromCSV:    o.FromCSV,
		names:      map[string]bool{},
		hashes:     map[hash]bool{},
		revoking:   map[hash]string{},
	}
	im.result.Skipped = []api.SkippedKey{}
	warnings, wait, err := s.commit(ctx, change{
		TenantOptions: o,
		isExclusive:   true,
		fill: func(d *draft) error {
			im.draft = d
			err := im.addBatch(batch)
			if o.DryRun {
				im.result.Room = d.room()
			}
			return err
		},
	})
	if err != nil {
		return api.TenantImport{}, err
	}
	s.reportIgnoredDraws(&im)
	im.result.Warnings = warnings
	im.result.Wait = wait
	if !o.DryRun {
		s.cfg.Log.Info().
			Int("count", len(batch.Tenants)).
			Int("changes", len(im.writes)).
			Str("by", o.By.Name).
			Msg("tenants imported")
	}
	return im.result, nil
}

// importer adds a batch to a draft.
type importer struct {
	*draft
	mayMove    bool // the caller may import the tenants of the route table
	mayRestore bool // see api.TenantOptions.Restore
	fromCSV    bool // see api.TenantOptions.FromCSV

	names    map[string]bool // the tenants so far
	hashes   map[hash]bool   // the keys so far
	revoking map[hash]string // the names of the keys that the batch revokes
	result   api.TenantImport
	problem  *api.Problem // the errors so far, or nil

	ignoredDraws []ignoredDraw
}

func (im *importer) addBatch(batch api.TenantBatch) error {
	keys := len(batch.Revoked)
	for i := range batch.Tenants {
		keys += len(batch.Tenants[i].Keys)
	}
	if len(batch.Tenants) > api.MaxTenantBatch || keys > api.MaxTenantKeyBatch {
		return batchTooLarge()
	}
	im.dropEndedRevocations(keys)
	for i, r := range batch.Revoked {
		if err := im.addRevocation(r); err != nil {
			im.reject(placeOfRevocation(i), err)
		}
	}
	var plans []string
	for i, t := range batch.Tenants {
		at := placeOfTenant(i, t.Name)
		t, err := im.withTenantOfTable(t)
		if err == nil {
			err = im.addTenant(at, t)
		}
		if err != nil {
			im.reject(at, err)
		}
		plans = append(plans, t.Plan, im.importedPlan(t).Next)
	}
	if im.problem != nil {
		return im.problem
	}
	// The count now includes the keys from the route table.
	if len(im.hashes) > api.MaxTenantKeyBatch {
		return batchTooLarge()
	}
	im.warnOfUnlistedPlans(plans...)
	return nil
}

func batchTooLarge() error {
	return api.NewProblem(http.StatusRequestEntityTooLarge,
		"one import can have at most %d tenants, and %d keys and revocations: send several",
		api.MaxTenantBatch, api.MaxTenantKeyBatch)
}

// withTenantOfTable returns t with what the route table says about the tenant, if t asks for that.
func (im *importer) withTenantOfTable(t api.TenantRecord) (api.TenantRecord, error) {
	if !t.FromRoutes {
		return t, nil
	}
	if !im.mayMove {
		return t, api.NewProblem(http.StatusForbidden, "from_routes: this needs the role write")
	}
	rule := im.tables[0].Tenant(t.Name)
	if rule == nil {
		return t, api.NewProblem(http.StatusNotFound, "from_routes: the route table has no such tenant")
	}
	if rule.Spec.Identify == nil || len(rule.Spec.Identify.APIKeySHA256) == 0 {
		return t, invalid("from_routes",
			errors.New("the tenant has no API keys, and nothing else identifies a stored tenant"))
	}
	t.Plan = cmp.Or(t.Plan, rule.Plan)
	t.Priority = cmp.Or(t.Priority, rule.Spec.Priority)
	t.Cell = cmp.Or(t.Cell, rule.Cell)
	if len(t.Regions) == 0 {
		t.Regions = rule.Regions.Names()
	}
	t.Keys = slices.Clone(t.Keys)
	for _, text := range rule.Spec.Identify.APIKeySHA256 {
		if _, err := parseHash(text); err == nil { // the table tolerates the hash of an empty key
			t.Keys = append(t.Keys, api.TenantKeyRecord{SHA256: text})
		}
	}
	im.warnOfLosses(rule, t.Plan)
	return t, nil
}

func (im *importer) addTenant(at place, t api.TenantRecord) error {
	if err := checkSettings(t.Name, t.Plan, t.Priority); err != nil {
		return err
	}
	if err := checkPlacement(t.Cell, t.Regions); err != nil {
		return err
	}
	if err := im.checkPlacementTimes(t); err != nil {
		return err
	}
	if err := im.checkTerms(t); err != nil {
		return err
	}
	if err := checkCredits(t.Credits); err != nil {
		return err
	}
	if im.names[t.Name] {
		return invalid("name", errors.New("the import has this tenant twice"))
	}
	im.names[t.Name] = true
	if im.skipFormerOwner(t) || im.skipRemoved(t) {
		return nil
	}
	if err := im.checkNoClash(t.Name); err != nil && t.Suspended {
		return err
	}
	mayBeStranger := im.mayBeStranger(t)
	ids, err := im.putSettings(t)
	if err != nil {
		return err
	}
	if !t.FromRoutes && tenantInTables(im.tables, t.Name) != nil {
		im.warn("the route table also has a tenant %s, which wins until it is removed from the table", t.Name)
	}
	keysBefore := im.result.Keys
	im.addKeys(at, t, ids)
	if mayBeStranger && im.result.Keys > keysBefore {
		im.warn("tenant %s already has other keys, and shares none with its record: "+
			"check that the new keys belong to the same customer", t.Name)
	}
	return nil
}

// skipFormerOwner reports whether a record describes an earlier tenant with the name of a stored tenant. The keys of
// such a record must not open the account of the name's new owner.
func (im *importer) skipFormerOwner(t api.TenantRecord) bool {
	a := im.find(t.Name)
	if a == nil || t.Created.IsZero() {
		return false
	}
	// Customers, keys and suspensions often come from separate files, and only some of those files have dates.
	if im.fromCSV && (len(t.Keys) == 0 || len(im.keysOf(a)) == 0) {
		return false
	}
	created := im.settingsOf(t.Name, a.ids).created
	if secondsOf(t.Created) >= created || im.sharesKey(a, t) {
		return false
	}
	im.report(api.ImportTenantSkipped, t.Name, "", fmt.Sprintf("created at %s, the stored tenant at %s",
		t.Created.UTC().Format(time.RFC3339), timeOf(created).Format(time.RFC3339)))
	return true
}

// mayBeStranger reports whether a stored tenant with keys has nothing but its name in common with a record.
func (im *importer) mayBeStranger(t api.TenantRecord) bool {
	a := im.find(t.Name)
	if len(im.keysOf(a)) == 0 || im.sharesKey(a, t) {
		return false
	}
	return secondsOf(t.Created) != im.settingsOf(t.Name, a.ids).created
}

func (im *importer) sharesKey(a *account, t api.TenantRecord) bool {
	return slices.ContainsFunc(t.Keys, func(k api.TenantKeyRecord) bool {
		sum, err := parseHash(k.SHA256)
		ref, isStored := im.key(sum)
		return err == nil && isStored && ref.owner == a
	})
}

// putSettings creates a tenant, or writes those of its settings that differ. It returns the tenant's IDs.
func (im *importer) putSettings(t api.TenantRecord) (ids []uint64, err error) {
	var old settings
	switch {
	case im.find(t.Name) != nil:
		a, _ := im.existing(t.Name) // find has shown that the tenant exists
		ids = a.ids
		old = im.settingsOf(t.Name, ids)
		im.result.Existing++
		plan, err := im.importPlan(t, ids, old.planState)
		if err != nil {
			return nil, err
		}
		im.importPlacement(t, ids, old, plan)
	case !im.mayMove && tenantInTables(im.tables, t.Name) != nil:
		return nil, nameIsTaken(t.Name)
	case t.Plan == "":
		return nil, invalid("plan", errNoPlan)
	default:
		if ids, err = im.createTenant(t); err != nil {
			return nil, err
		}
		old = settings{priority: t.Priority}
	}
	if t.Priority != "" && t.Priority != old.priority {
		im.set(kindPriority, t.Name, ids, &record{priority: t.Priority})
		im.report(api.ImportPriorityChanged, t.Name, "", fromTo(cmp.Or(old.priority, "none"), t.Priority))
	}
	if err := im.importBilling(t, ids, old); err != nil {
		return nil, err
	}
	if err := im.importCredits(t, ids); err != nil {
		return nil, err
	}
	if t.Suspended && !old.isSuspended {
		im.set(kindSuspension, t.Name, ids, &record{time: secondsOf(im.now)})
		im.report(api.ImportSuspended, t.Name, "", "")
	}
	if !t.Suspended && old.isSuspended {
		im.report(api.ImportSuspensionKept, t.Name, "", "")
	}
	return ids, nil
}

// createTenant adds the tenant of a record with its plan, priority, cell and regions, and returns its IDs.
func (im *importer) createTenant(t api.TenantRecord) ([]uint64, error) {
	plan := im.importedPlan(t)
	ids := im.create(t.Name, record{
		plan:     plan.Value,
		priority: t.Priority,
		cell:     t.Cell,
		regions:  joinRegions(t.Regions),
		time:     secondsOf(cmp.Or(t.Created, im.now)),

		decided:     plan.Decided,
		cellTime:    millisecondsOf(t.CellChanged),
		regionsTime: millisecondsOf(t.RegionsChanged),
	})
	im.result.Created++
	im.report(api.ImportTenantCreated, t.Name, "", "")
	if plan.Begins == 0 {
		return ids, nil
	}
	im.notePendingPlan(nil, plan.Next, t.Cell, joinRegions(t.Regions))
	return ids, im.importTerm(t.Name, ids, terms.Plan, plan, terms.State{Value: plan.Value})
}
