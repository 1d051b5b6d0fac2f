package tenants_test

import (
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/routetable"
)

// fillSample stores one of each kind of entry.
func (r *replica) fillSample() {
	r.t.Helper()
	r.load(api.TenantBatch{Tenants: []api.TenantRecord{
		{Name: "acme", Plan: "free", Keys: []api.TenantKeyRecord{
			{Name: "ci", SHA256: hashOf("valid")},
			{Name: "trial", SHA256: hashOf("expiring"), Expires: start.Add(day)},
			{Name: "leaked", SHA256: hashOf("revoked")},
		}},
		{Name: "globex", Plan: "free", Priority: "low", Suspended: true, Keys: []api.TenantKeyRecord{{Name: "ci", SHA256: hashOf("suspended")}}},
		{Name: "initech", Plan: "free", Keys: []api.TenantKeyRecord{{Name: "ci", SHA256: hashOf("removed")}}},
	}})
	r.changed(r.PutTenant(r.t.Context(), "acme", api.TenantRequest{Plan: "pro", Priority: new("high")}, asOperator))
	r.revoke("acme", "leaked")
	r.remove("initech")
}

func (r *replica) checkSample() {
	r.t.Helper()
	r.wantKey("valid", "acme pro")
	r.wantKey("expiring", "acme pro")
	r.wantKey("revoked", "unknown")
	r.wantKey("suspended", "globex free suspended")
	r.wantKey("removed", "unknown")
	model := newReplica(r.t)
	model.fillSample()
	got, want := r.export(), model.export()
	for _, page := range slices.Concat(got, want) {
		for i := range page.Tenants {
			page.Tenants[i].PlanChanged = time.Time{} // the samples' plans have no dates
		}
	}
	if !reflect.DeepEqual(got, want) {
		r.t.Errorf("got the export %+v, want %+v", got, want)
	}
}

func TestAcknowledgedChangesSurviveACrash(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	r.fillSample()
	r.crash()
	r.checkSample()
}

var newSample = flag.String("new-sample", "", "write the files of this build to a new directory in testdata")

// Each numbered directory in testdata has the files and the export of one release. They must never be changed.
func TestTheFilesAndExportsOfEveryReleaseAreRead(t *testing.T) {
	t.Parallel()
	if *newSample != "" {
		r := newReplica(t)
		r.fillSample()
		r.must(r.File.Save())
		export, err := json.MarshalIndent(r.export(), "", "  ")
		r.must(err)
		r.must(os.WriteFile(filepath.Join(r.path, "export.json"), append(export, '\n'), 0o600))
		r.must(os.Remove(filepath.Join(r.path, "lock")))
		r.must(os.CopyFS(filepath.Join("testdata", *newSample), os.DirFS(r.path)))
	}
	releases, _ := filepath.Glob("testdata/[0-9]*")
	if len(releases) == 0 {
		t.Fatal("there are no samples")
	}
	for _, release := range releases {
		path := t.TempDir()
		if err := os.CopyFS(path, os.DirFS(release)); err != nil {
			t.Fatal(err)
		}
		openReplica(t, path).checkSample()

		r := newReplica(t)
		data, err := os.ReadFile(filepath.Join(release, "export.json"))
		r.must(err)
		var pages []api.TenantBatch
		r.must(json.Unmarshal(data, &pages))
		r.load(pages...)
		r.checkSample()
	}
}

// The sample has the files of the first release with billing days. They must never be changed.
func TestAStoredBillingDayIsRead(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	if err := os.CopyFS(path, os.DirFS("testdata/billing-day")); err != nil {
		t.Fatal(err)
	}
	if got := openReplica(t, path).Find("acme"); got == nil || got.BillingDay != 15 {
		t.Errorf("got %+v, want a tenant with the billing day 15", got)
	}
}

// The sample has the files of the first release with own quotas and changed billing days. They must never be changed.
func TestStoredQuotasAndAChangedBillingDayAreRead(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	if err := os.CopyFS(path, os.DirFS("testdata/own-quotas")); err != nil {
		t.Fatal(err)
	}
	got := openReplica(t, path).Find("acme")
	day := routetable.NewBillingDay{Day: 20, From: 1797292800, Until: 1799971200} // from 15 December 2026
	quotas := []routetable.OwnQuota{{Limit: "calls", Quota: 2000, Overage: 500, HasOverage: true}}
	if got == nil || got.BillingDay != 15 || *got.NewBillingDay != day || !slices.Equal(got.OwnQuotas, quotas) {
		t.Errorf("got %+v, want the billing day 15, the change %+v and the quotas %+v", got, day, quotas)
	}
}

// The sample has the files of the first release with dated terms and scopes. They must never be changed.
func TestAStoredHistoryAndScopesAreRead(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	if err := os.CopyFS(path, os.DirFS("testdata/history")); err != nil {
		t.Fatal(err)
	}
	r := openReplica(t, path)
	r.now = start.Add(20 * day)
	r.wantSpans("acme", "free 0-1?", "gold 1-2", "pro 2-4", "gold 4-10", "free+5 10-20")
	r.wantScopes("orders:read")
}

func TestARemovalOutlastsItsTombstonesAndARestart(t *testing.T) {
	t.Parallel()
	a, stale, key := pair(t)
	a.remove("acme")
	const keys = 100
	const churned = owned.MaxTombstones/keys + 1
	a.load(batchOf(0, churned, keys))
	for i := range churned {
		a.remove(tenantName(i))
	}
	a.must(a.File.Save())
	a.crash()
	exchange(stale, a)
	a.wantKey(key, "unknown")
	stale.wantKey(key, "unknown")
}

func TestALostFileDeletesNothingAtOtherNodes(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(path string, earlier []byte) error{
		"missing":  func(path string, _ []byte) error { return os.Remove(path) },
		"damaged":  func(path string, _ []byte) error { return os.WriteFile(path, []byte("\xff\xff"), 0o600) },
		"outdated": func(path string, earlier []byte) error { return os.WriteFile(path, earlier, 0o600) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := newReplica(t)
			b := newReplica(t)
			path := filepath.Join(a.path, "tenants", "1.snapshot")
			a.load(batchOf(0, 300, 1))
			earlier, err := os.ReadFile(path)
			a.must(err)
			a.load(batchOf(300, 300, 1))
			a.must(a.File.Save())
			exchange(a, b)
			a.must(spoil(path, earlier))
			a.crash()
			// The doctor and backups notice the loss by the file that is set aside.
			beside, _ := filepath.Glob(filepath.Join(a.path, "*.damaged"))
			inFolder, _ := filepath.Glob(filepath.Join(a.path, "tenants", "*.damaged"))
			if len(beside)+len(inFolder) != 1 {
				t.Errorf("got the damaged files %q and %q, want one", beside, inFolder)
			}
			exchange(a, b)
			for _, r := range []*replica{a, b} {
				if entries, _ := r.Values().Size(); entries != 1200 {
					t.Errorf("got %d entries, want 1200", entries)
				}
			}
		})
	}
}

func TestALargeExportRestoresEverything(t *testing.T) {
	t.Parallel()
	a := newReplica(t)
	a.load(batchOf(0, 1000, 1), batchOf(1000, 60, 80), batchOf(1060, 10, 80))
	var revoked api.TenantBatch
	for i := range api.MaxTenantKeyBatch {
		revoked.Revoked = append(revoked.Revoked, api.RevokedKey{SHA256: hashOf(keyOf(-1, i))})
	}
	a.load(revoked)
	a.revoke(tenantName(0), "key-0")
	pages := a.export()
	b := newReplica(t)
	b.load(pages...)
	before, _ := a.Values().Size()
	if after, _ := b.Values().Size(); after != before || !reflect.DeepEqual(b.export(), pages) {
		t.Errorf("got %d entries from %d pages, want the same %d entries", after, len(pages), before)
	}
}

func TestAnImportEndsNoSuspension(t *testing.T) {
	t.Parallel()
	r, _, key := pair(t)
	backup := r.export()
	r.changed(r.SuspendTenant(t.Context(), "acme", asOperator))
	r.load(backup...)
	r.wantKey(key, "acme free suspended")
}

func TestALargeChangeIsAnnouncedOnlyByItsOwnNode(t *testing.T) {
	t.Parallel()
	a := newReplica(t)
	b := newReplica(t)
	a.peers = map[string]*replica{"eu-2": b}
	_, err := a.ImportTenants(t.Context(), batchOf(0, 300, 1), api.TenantOptions{Wait: "region", Timeout: time.Minute})
	a.must(err)
	b.wantKey(keyOf(299, 0), tenantName(299)+" free")
	for r, want := range map[*replica]bool{a: true, b: false} {
		if data, announces := r.Changes(1250); data != nil || announces != want {
			t.Errorf("got %d bytes to push and the announcement %v, want none and %v", len(data), announces, want)
		}
	}
}

// The sample has the files of the first release with prepaid credits. They must never be changed.
func TestStoredCreditsAreRead(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	if err := os.CopyFS(path, os.DirFS("testdata/credits")); err != nil {
		t.Fatal(err)
	}
	openReplica(t, path).wantCredits(15000, 2000, 300)
}
