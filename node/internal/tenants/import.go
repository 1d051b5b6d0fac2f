package tenants

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// ImportTenants implements admin.Tenants.
func (s *Store) ImportTenants(
	ctx context.Context, batch api.TenantBatch, o api.TenantOptions,
) (api.TenantImport, error) {
	im := importer{
		mayMove:  o.By.Role == api.RoleWrite,
		names:    map[string]bool{},
		hashes:   map[hash]bool{},
		revoking: map[hash]string{},
	}
	im.result.Skipped = []api.SkippedKey{}
	warnings, wait, err := s.commit(ctx, change{
		TenantOptions: o,
		isExclusive:   true,
		isRestriction: len(batch.Tenants) == 0,
		fill: func(d *draft) error {
			im.draft = d
			return im.addBatch(batch)
		},
	})
	if err != nil {
		return api.TenantImport{}, err
	}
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
	mayMove bool // the caller may import the tenants of the route table

	names    map[string]bool // the tenants so far
	hashes   map[hash]bool   // the keys so far
	revoking map[hash]string // the names of the keys that the batch revokes
	result   api.TenantImport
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
		if err := im.addRevocation(fmt.Sprintf("revoked[%d].", i), r); err != nil {
			return err
		}
	}
	var plans []string
	for i, t := range batch.Tenants {
		prefix := fmt.Sprintf("tenant %s: ", t.Name)
		if !routetable.IsName(t.Name) {
			prefix = fmt.Sprintf("tenants[%d].", i)
		}
		t, err := im.withTenantOfTable(prefix, t)
		if err == nil {
			err = im.addTenant(prefix, t)
		}
		if err != nil {
			return err
		}
		plans = append(plans, t.Plan)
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

func (im *importer) addRevocation(prefix string, r api.RevokedKey) error {
	sum, err := parseHash(r.SHA256)
	switch {
	case err != nil:
		return invalid(prefix+"sha256", err)
	case r.Tenant != "" && !routetable.IsName(r.Tenant):
		return invalid(prefix+"tenant", errName)
	case r.Name != "" && !routetable.IsName(r.Name):
		return invalid(prefix+"name", errName)
	case im.IsRevoked(sum):
		im.relied = append(im.relied, hashEntry(kindRevocation, sum))
		return nil
	}
	now := secondsOf(im.now)
	revoked := min(cmp.Or(secondsOf(r.Revoked), now), now)
	if _, isRepeated := im.revoking[sum]; isRepeated || (revocation{time: revoked}).hasEnded(im.now) {
		return nil
	}
	if _, isStored := im.key(sum); !isStored && !im.mayMove && keyOwnerInTables(im.tables, sum) != nil {
		return api.NewProblem(http.StatusForbidden,
			"%ssha256: a tenant of the route table has this key, so revoking it needs the role write", prefix)
	}
	im.revoke(sum, record{tenant: r.Tenant, keyName: r.Name, time: revoked})
	im.revoking[sum] = r.Name
	im.result.Revoked++
	return nil
}

// withTenantOfTable returns t with what the route table says about the tenant, if t asks for that.
func (im *importer) withTenantOfTable(prefix string, t api.TenantRecord) (api.TenantRecord, error) {
	if !t.FromRoutes {
		return t, nil
	}
	if !im.mayMove {
		return t, api.NewProblem(http.StatusForbidden, "%sfrom_routes: this needs the role write", prefix)
	}
	rule := im.tables[0].Tenant(t.Name)
	if rule == nil {
		return t, api.NewProblem(http.StatusNotFound, "%sfrom_routes: the route table has no such tenant", prefix)
	}
	if rule.Spec.Identify == nil || len(rule.Spec.Identify.APIKeySHA256) == 0 {
		return t, invalid(prefix+"from_routes",
			errors.New("the tenant has no API keys, and nothing else identifies a stored tenant"))
	}
	t.Plan = cmp.Or(t.Plan, rule.Plan)
	t.Priority = cmp.Or(t.Priority, rule.Spec.Priority)
	t.Keys = slices.Clone(t.Keys)
	for _, text := range rule.Spec.Identify.APIKeySHA256 {
		if _, err := parseHash(text); err == nil { // the table tolerates the hash of an empty key
			t.Keys = append(t.Keys, api.TenantKeyRecord{SHA256: text})
		}
	}
	im.warnOfLosses(rule, t.Plan)
	return t, nil
}

func (im *importer) addTenant(prefix string, t api.TenantRecord) error {
	if err := checkSettings(prefix, t.Name, t.Plan, t.Priority); err != nil {
		return err
	}
	if im.names[t.Name] {
		return invalid(prefix+"name", errors.New("the import has this tenant twice"))
	}
	im.names[t.Name] = true
	ids, err := im.putSettings(prefix, t)
	if err != nil {
		return err
	}
	if !t.FromRoutes {
		im.warnOfClash(t.Name)
	}
	count := 0
	for _, k := range im.keysOf(im.find(t.Name)) {
		if _, isRevoked := im.revoking[k.sum]; !isRevoked {
			count++
		}
	}
	for i, k := range t.Keys {
		isNew, err := im.addKeyRecord(fmt.Sprintf("%skeys[%d].", prefix, i), t.Name, ids, k)
		if err != nil {
			return err
		}
		if isNew {
			count++
			im.result.Keys++
		}
		if isNew && count > maxKeysPerTenant {
			return tooManyKeys(t.Name)
		}
	}
	return nil
}

// putSettings creates a tenant, or writes those of its settings that differ. It returns the tenant's IDs.
func (im *importer) putSettings(prefix string, t api.TenantRecord) (ids []uint64, err error) {
	var old settings
	switch {
	case im.find(t.Name) != nil:
		a, _ := im.existing(t.Name) // find has shown that the tenant exists
		ids = a.ids
		old = im.settingsOf(t.Name, ids)
		im.result.Existing++
	case !im.mayMove && tenantInTables(im.tables, t.Name) != nil:
		return nil, nameIsTaken(t.Name)
	case t.Plan == "":
		return nil, invalid(prefix+"plan", errNoPlan)
	default:
		created := secondsOf(cmp.Or(t.Created, im.now))
		ids = im.create(t.Name, record{plan: t.Plan, priority: t.Priority, time: created})
		old = settings{plan: t.Plan, priority: t.Priority}
		im.result.Created++
	}
	if t.Plan != "" && t.Plan != old.plan {
		im.set(kindPlan, t.Name, ids, &record{plan: t.Plan})
	}
	if t.Priority != "" && t.Priority != old.priority {
		im.set(kindPriority, t.Name, ids, &record{priority: t.Priority})
	}
	if t.Suspended && !old.isSuspended {
		im.set(kindSuspension, t.Name, ids, &record{time: secondsOf(im.now)})
	}
	return ids, nil
}

// addKeyRecord adds a key, unless it is revoked or the tenant already has it.
func (im *importer) addKeyRecord(prefix, tenant string, ids []uint64, k api.TenantKeyRecord) (isNew bool, err error) {
	sum, err := parseHash(k.SHA256)
	switch {
	case err != nil:
		return false, invalid(prefix+"sha256", err)
	case k.Name != "" && !routetable.IsName(k.Name):
		return false, invalid(prefix+"name", errName)
	case im.hashes[sum]:
		return false, invalid(prefix+"sha256", errors.New("the import has this key twice"))
	}
	im.hashes[sum] = true
	if name, isRevoking := im.revoking[sum]; isRevoking || im.IsRevoked(sum) {
		skipped := api.SkippedKey{Tenant: tenant, Name: cmp.Or(k.Name, name, im.revoked[sum].key)}
		im.result.Skipped = append(im.result.Skipped, skipped)
		return false, nil
	}
	if ref, isStored := im.key(sum); isStored && ref.owner.name == tenant {
		im.relied = append(im.relied, hashEntry(kindKey, sum))
		return false, nil
	}
	moving := ""
	if im.mayMove {
		moving = tenant
	}
	if err := im.checkHashIsFree(prefix+"sha256", sum, moving); err != nil {
		return false, err
	}
	r := record{tenant: tenant, keyName: cmp.Or(k.Name, newKeyName())}
	r.time = secondsOf(cmp.Or(k.Created, im.now))
	r.expires = secondsOf(k.Expires)
	im.addKey(storedKey{r, sum}, ids)
	return true, nil
}
