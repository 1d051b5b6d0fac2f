package tenants_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// wantEffects checks the effects of an import. Each is written as "KIND COUNT TENANT/KEY", with its first example.
func wantEffects(t *testing.T, result api.TenantImport, want ...string) {
	t.Helper()
	var got []string
	for _, e := range result.Effects {
		got = append(got, fmt.Sprintf("%s %d %s/%s", e.Kind, e.Count, e.First[0].Tenant, e.First[0].Key))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the effects %q, want %q", got, want)
	}
}

func acmeWith(keys ...api.TenantKeyRecord) api.TenantBatch {
	return api.TenantBatch{Tenants: []api.TenantRecord{{Name: "acme", Plan: "free", Keys: keys}}}
}

func TestAnImportAppliesARevocationOfAnyAge(t *testing.T) {
	t.Parallel()
	r, _, stored := pair(t)
	longAgo := start.Add(-120 * day)
	r.load(api.TenantBatch{Revoked: []api.RevokedKey{
		{SHA256: hashOf(stored), Revoked: longAgo}, {SHA256: hashOf("listed"), Revoked: longAgo},
	}})
	r.load(acmeWith(api.TenantKeyRecord{SHA256: hashOf("listed")}))
	r.wantKey(stored, "unknown")
	r.wantKey("listed", "unknown")
}

func TestAnImportShortensAnExpiryButNeverExtendsIt(t *testing.T) {
	t.Parallel()
	r, _, key := pair(t)
	load := func(expires time.Time) api.TenantImport {
		return r.load(acmeWith(api.TenantKeyRecord{SHA256: hashOf(key), Expires: expires}))
	}
	wantEffects(t, load(start.Add(2*day)), "expiry_shortened 1 acme/ci")
	wantEffects(t, load(start.Add(day)), "expiry_shortened 1 acme/ci")
	wantEffects(t, load(start.Add(day)))
	wantEffects(t, load(start.Add(2*day)), "expiry_kept 1 acme/ci")
	wantEffects(t, load(time.Time{}), "expiry_kept 1 acme/ci")
	r.wantKey(key, "acme free")
	r.now = start.Add(day)
	r.wantKey(key, "unknown")
}

func TestAnImportGivesEachKeyItsOwnName(t *testing.T) {
	t.Parallel()
	r, _, _ := pair(t)
	batch := acmeWith(
		api.TenantKeyRecord{Name: "ci", SHA256: hashOf("second")},
		api.TenantKeyRecord{Name: "ci-2", SHA256: hashOf("expired"), Expires: start.Add(-day)},
		api.TenantKeyRecord{Name: "ci-2", SHA256: hashOf("valid")},
	)
	wantEffects(t, r.load(batch), "key_added 3 acme/ci-2", "key_renamed 2 acme/ci-3")
	wantEffects(t, r.load(batch), "key_name_kept 2 acme/ci-3")
	r.revoke("acme", "ci")
	r.revoke("acme", "ci-2")
	r.wantKey("second", "acme free")
	r.wantKey("valid", "unknown")
}

func TestAnImportSkipsTheFormerOwnerOfAName(t *testing.T) {
	t.Parallel()
	r, _, former := pair(t)
	backup := r.export()
	r.remove("acme")
	r.now = start.Add(day)
	r.put("acme", "pro")
	current := r.createKey("acme", "ci")
	wantEffects(t, r.load(backup...), "tenant_skipped 1 acme/")
	r.wantKey(former, "unknown")
	r.wantKey(current, "acme pro")

	r.must(r.addKey("acme", former)) // a shared key shows that both are the same customer
	wantEffectKinds(t, r.load(backup...), api.ImportPlanKept, api.ImportKeyNameKept)
	r.wantKey(current, "acme pro")
}

func TestACSVRecordIsSkippedOnlyIfItAndTheTenantHaveKeys(t *testing.T) {
	t.Parallel()
	r, _, current := pair(t)
	r.put("keyless", "pro")
	load := func(record api.TenantRecord, fromCSV bool) api.TenantImport {
		record.Created = start.Add(-day)
		batch := api.TenantBatch{Tenants: []api.TenantRecord{record}}
		result, err := r.ImportTenants(t.Context(), batch, api.TenantOptions{FromCSV: fromCSV})
		r.must(err)
		return result
	}
	keys := []api.TenantKeyRecord{{Name: "old", SHA256: hashOf("old")}}
	wantEffects(t, load(api.TenantRecord{Name: "acme", Keys: keys}, true), "tenant_skipped 1 acme/")
	wantEffects(t, load(api.TenantRecord{Name: "keyless", Keys: keys}, false), "tenant_skipped 1 keyless/")
	wantEffects(t, load(api.TenantRecord{Name: "acme", Suspended: true}, false), "tenant_skipped 1 acme/")
	r.wantKey("old", "unknown")
	r.wantKey(current, "acme free")

	load(api.TenantRecord{Name: "keyless", Keys: keys}, true)
	r.wantKey("old", "keyless pro")
	wantEffects(t, load(api.TenantRecord{Name: "acme", Suspended: true}, true), "suspended 1 acme/")
}

func TestAnImportWarnsOfARecordThatSharesOnlyItsNameWithATenant(t *testing.T) {
	t.Parallel()
	r, _, key := pair(t)
	warns := func(batch api.TenantBatch) bool {
		result, err := r.ImportTenants(t.Context(), batch, api.TenantOptions{DryRun: true})
		r.must(err)
		return strings.Contains(fmt.Sprint(result.Warnings), "belong to the same customer")
	}
	added := api.TenantKeyRecord{SHA256: hashOf("added")}
	if !warns(acmeWith(added)) {
		t.Error("a record without a shared key got no warning")
	}
	if warns(acmeWith()) || warns(acmeWith(added, api.TenantKeyRecord{SHA256: hashOf(key)})) {
		t.Error("a record with a shared key or without keys got a warning")
	}
}

func TestADryRunReportsWhatTheImportChanges(t *testing.T) {
	t.Parallel()
	r, _, key := pair(t)
	r.put("debtor", "free")
	r.changed(r.SuspendTenant(t.Context(), "debtor", asOperator))
	batch := batchOf(0, 12, 0)
	batch.Tenants = append(batch.Tenants,
		api.TenantRecord{Name: "acme", Plan: "pro", Priority: "low", Suspended: true}, api.TenantRecord{Name: "debtor"})
	want := []string{
		"tenant_created 12 org-000000/", "plan_changed 1 acme/", "priority_changed 1 acme/", "suspended 1 acme/",
		"suspension_kept 1 debtor/",
	}
	dry, err := r.ImportTenants(t.Context(), batch, api.TenantOptions{DryRun: true})
	r.must(err)
	wantEffects(t, dry, want...)
	r.wantKey(key, "acme free")
	wantEffects(t, r.load(batch), want...)
	r.wantKey(key, "acme pro suspended")
}

func TestAnImportReportsAllItsErrors(t *testing.T) {
	t.Parallel()
	r, _, key := pair(t)
	batch := batchOf(0, 3, 1)
	batch.Tenants[0].Plan = ""
	batch.Tenants[2].Keys[0].SHA256 = hashOf(key)
	_, err := r.ImportTenants(t.Context(), batch, asOperator)
	want := []api.Mistake{
		{Field: "tenants[0]", Detail: "plan: a new tenant needs a plan"},
		{Field: "tenants[2].keys[0]", Detail: "sha256: another tenant has this key"},
	}
	if p, ok := errors.AsType[*api.Problem](err); !ok || !slices.Equal(p.Errors, want) {
		t.Errorf("got the error %v, want %v", err, want)
	}
	r.wantKey(keyOf(1, 0), "unknown")
}

func TestAnOldExportDoesNotReviveAnExpiredKeyWhoseNameWasReused(t *testing.T) {
	t.Parallel()
	for name, shorten := range map[string]func(r *replica, key string){
		"by a call": func(r *replica, _ string) { r.expire("acme", "ci", "1d") },
		"by an import": func(r *replica, key string) {
			r.load(acmeWith(api.TenantKeyRecord{SHA256: hashOf(key), Expires: start.Add(day)}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b, old := pair(t)
			backup := a.export()
			shorten(a, old)
			exchange(a, b)
			b.now = start.Add(2 * day)
			current := b.createKey("acme", "ci")
			b.load(backup...)
			b.wantKey(old, "unknown")
			b.wantKey(current, "acme free")
		})
	}
}
