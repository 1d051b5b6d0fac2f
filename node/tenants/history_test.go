package tenants_test

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/api"
)

// newSeller returns a replica whose routes have the monthly limit calls.
func newSeller(t *testing.T) *replica {
	t.Helper()
	r := newReplica(t)
	r.setRoutes(`
limits: [{name: calls, key: tenant, rate: 100/month}]
routes: [{name: api, plans: [free, pro, gold], auth: {api_key: {}}, limits: [calls], respond: {status: 200}}]`)
	return r
}

func (r *replica) change(name string, ask api.TenantRequest) api.TenantChange {
	r.t.Helper()
	return r.changed(r.PutTenant(r.t.Context(), name, ask, asApplication))
}

// ownCalls returns an own quota of the limit calls. Zero removes it.
func ownCalls(amount int64) *map[string]api.OwnQuota {
	if amount == 0 {
		return &map[string]api.OwnQuota{"calls": {}}
	}
	return &map[string]api.OwnQuota{"calls": {Quota: &amount}}
}

func callsOf(quotas map[string]api.OwnQuota) string {
	if own := quotas["calls"].Quota; own != nil {
		return fmt.Sprint("+", *own)
	}
	return ""
}

// served returns the terms that a request gets, as PLAN or PLAN+QUOTA, or "removed".
func (r *replica) served(name string) string {
	t := r.ForRequests().ByName(name)
	switch {
	case t == nil:
		return "removed"
	case len(t.OwnQuotas) > 0:
		return fmt.Sprint(t.Plan, "+", t.OwnQuotas[0].Quota)
	}
	return t.Plan
}

// entriesOf returns the keys of the entries that begin with a prefix.
func (r *replica) entriesOf(prefix string) (entries []string) {
	for entry := range r.Values().All() {
		if strings.HasPrefix(entry, prefix) {
			entries = append(entries, entry)
		}
	}
	return entries
}

// putUndated changes a plan as release 0.10.0 does.
func (r *replica) putUndated(name, plan string) {
	r.t.Helper()
	content := protowire.AppendString(protowire.AppendTag(nil, 4, protowire.BytesType), plan)
	var message []byte
	for _, entry := range r.entriesOf("t/" + name + "/") {
		message = append(message, r.Values().PrepareSet(r.now, "p"+entry[1:], content)...)
	}
	r.must(r.Merge(message))
	r.must(r.File.Flush())
}

// wantSpans checks a tenant's history up to now. Each span is "TERMS FROM-UNTIL" with days since start, and with a
// question mark if it is reconstructed.
func (r *replica) wantSpans(name string, want ...string) {
	r.t.Helper()
	history, err := r.TenantHistory(name, api.TenantHistoryQuery{})
	r.must(err)
	var got []string
	for _, s := range history.Spans {
		text := fmt.Sprintf("%s%s %d-%d", s.Plan, callsOf(s.Quotas), s.From.Sub(start)/day, s.Until.Sub(start)/day)
		if s.Reconstructed {
			text += "?"
		}
		got = append(got, text)
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("got the spans %q, want %q", got, want)
	}
}

func wantWarningWith(t *testing.T, warnings []string, text string) {
	t.Helper()
	if !strings.Contains(strings.Join(warnings, "\n"), text) {
		t.Errorf("got the warnings %q, want %q", warnings, text)
	}
}

func wantEffectKinds(t *testing.T, result api.TenantImport, want ...string) {
	t.Helper()
	var got []string
	for _, e := range result.Effects {
		got = append(got, e.Kind)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the effects %q, want %q", got, want)
	}
}

func TestAPendingPlanBeginsWithTheNextPeriod(t *testing.T) {
	t.Parallel()
	r := newSeller(t)
	r.change("acme", api.TenantRequest{Plan: "pro", BillingDay: new(15)})
	key := r.createKey("acme", "ci")
	r.now = start.Add(day)
	result := r.change("acme", api.TenantRequest{Plan: "free", From: api.PeriodEnd})
	end := start.Add(14 * day)
	if want := []api.PendingChange{{From: end, Plan: "free"}}; !reflect.DeepEqual(result.Tenant.Pending, want) {
		t.Errorf("got the pending changes %+v, want %+v", result.Tenant.Pending, want)
	}
	if r.CountPlan("pro") != 1 || r.CountPlan("free") != 1 {
		t.Error("the checks of routes do not see both plans")
	}
	r.now = end.Add(-time.Millisecond)
	r.wantKey(key, "acme pro")
	r.now = end
	r.wantKey(key, "acme free")
	if page, _ := r.ListTenants(api.TenantQuery{Plan: "free"}); len(page.Tenants) != 1 || page.Tenants[0].Pending != nil {
		t.Errorf("got %+v for the plan free", page.Tenants)
	}
	r.put("other", "gold")
	if r.CountPlan("pro") != 0 || r.CountPlan("free") != 1 {
		t.Error("the checks of routes still see the earlier plan")
	}
}

func TestALaterChangeCancelsThePendingChangeOfItsSetting(t *testing.T) {
	t.Parallel()
	r := newSeller(t)
	r.put("acme", "pro")
	later := api.TenantRequest{Plan: "free", Quotas: ownCalls(5), From: "2030-01-11"}
	for range 250 { // repetitions do not fill the history
		if result := r.change("acme", later); len(result.Warnings) > 0 {
			t.Fatalf("got the warnings %q", result.Warnings)
		}
	}
	wantWarningWith(t, r.change("acme", api.TenantRequest{Plan: "pro"}).Warnings, "to the plan free at 2030-01-11")
	r.now = start.Add(20 * day)
	r.put("acme", "pro")
	r.wantSpans("acme", "pro 0-10", "pro+5 10-20")
}

func TestBadDatesChangeNothing(t *testing.T) {
	t.Parallel()
	r := newSeller(t)
	r.put("acme", "pro")
	entries := r.entriesOf("")
	for want, ask := range map[string]api.TenantRequest{
		"expected period-end": {Plan: "free", From: "01/02/2030"},
		"400 days":            {Plan: "free", From: "2031-02-06"},
		"expected a plan":     {From: api.PeriodEnd, Quotas: &map[string]api.OwnQuota{}},
		"another call":        {Plan: "free", Priority: new("low"), From: api.PeriodEnd},
		"no monthly limit":    {Plan: "free", Quotas: &map[string]api.OwnQuota{"x": {Quota: new(int64(1))}}, From: "2030-02-01"},
	} {
		_, err := r.PutTenant(t.Context(), "acme", ask, asApplication)
		wantProblem(t, err, http.StatusUnprocessableEntity, want)
	}
	_, err := r.PutTenant(t.Context(), "new", api.TenantRequest{Plan: "free", From: api.PeriodEnd}, asApplication)
	wantProblem(t, err, http.StatusUnprocessableEntity, "a new tenant begins now")
	for want, q := range map[string]api.TenantHistoryQuery{
		"?from: expected":  {From: "2030-02-30"},
		"?until: expected": {Until: "today"},
		"after until":      {From: "2029-12-02", Until: "2029-12-01"},
	} {
		_, err = r.TenantHistory("acme", q)
		wantProblem(t, err, http.StatusBadRequest, want)
	}
	_, err = r.TenantHistory("new", api.TenantHistoryQuery{})
	wantProblem(t, err, http.StatusNotFound, "no stored tenant")
	if got := r.entriesOf(""); !slices.Equal(got, entries) {
		t.Errorf("got the entries %q, want %q", got, entries)
	}

	r.now = start.Add(5 * day)
	wantWarningWith(t, r.change("acme", api.TenantRequest{Plan: "free", From: "2030-01-02"}).Warnings, "applies now")
	r.now = start.Add(6 * day)
	r.wantSpans("acme", "pro 0-5", "free 5-6")
}

func TestAPendingPlanMustNotMisplaceATenant(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	r.setRoutes(`
upstreams: [{name: one, endpoints: ["http://127.0.0.1:1"]}]
routes:
  - {name: pro, match: {path_prefix: /pro}, plans: [pro], auth: {api_key: {}}, cell_upstreams: {c1: one}}
  - {name: free, match: {path_prefix: /free}, plans: [free], auth: {api_key: {}}, upstream: one}`)
	downgrade := api.TenantRequest{Plan: "free", From: api.PeriodEnd}
	r.change("placed", api.TenantRequest{Plan: "pro", Cell: new("c1")})
	_, err := r.PutTenant(t.Context(), "placed", downgrade, asApplication)
	wantProblem(t, err, http.StatusConflict, "route free ignores the cell")

	r.put("leaving", "pro")
	r.change("leaving", downgrade)
	_, err = r.PutTenant(t.Context(), "leaving", api.TenantRequest{Cell: new("c1")}, asApplication)
	wantProblem(t, err, http.StatusConflict, "route free ignores the cell")
	moved := api.TenantBatch{Tenants: []api.TenantRecord{{Name: "leaving", Cell: "c1"}}}
	_, err = r.ImportTenants(t.Context(), moved, asApplication)
	wantProblem(t, err, http.StatusConflict, "route free ignores the cell")
}

func TestTheHistoryOfAllTenantsIncludesRemovedTenants(t *testing.T) {
	t.Parallel()
	r := newSeller(t)
	longest := strings.Repeat("z", 128)
	names := []string{"a", "b", "c", "d", longest}
	for _, name := range names {
		r.put(name, "free")
	}
	r.now = start.Add(day)
	r.put("a", "pro")
	r.remove("b")
	r.remove(longest)
	r.now = start.Add(2 * day)
	other := newSeller(t)
	other.now = r.now
	exchange(r, other)
	var got []string
	for q := (api.TenantHistoryQuery{Until: "2030-01-02", Limit: 2}); ; {
		page, err := other.AllTenantHistory(q)
		r.must(err)
		for _, s := range page.Spans {
			got = append(got, s.Tenant)
		}
		if q.After = page.Next; q.After == "" {
			break
		}
	}
	if !slices.Equal(got, names) {
		t.Errorf("got spans for %q, want %q", got, names)
	}
}

func TestAFullHistoryStillTakesChanges(t *testing.T) {
	t.Parallel()
	r := newSeller(t)
	r.put("acme", "free")
	for i := range 200 {
		r.change("acme", api.TenantRequest{Quotas: ownCalls(int64(i + 1))})
	}
	_, err := r.PutTenant(t.Context(), "acme", api.TenantRequest{Plan: "pro", From: api.PeriodEnd}, asApplication)
	wantProblem(t, err, http.StatusConflict, "200 for one name")
	r.now = start.Add(day)
	wantWarningWith(t, r.change("acme", api.TenantRequest{Plan: "pro"}).Warnings, "the history is full")
	r.now = start.Add(2 * day)
	r.remove("acme")
	r.wantSpans("acme", "free+200 0-1?", "pro+200 1-2")

	r.now = start.AddDate(0, 16, 0)
	r.put("other", "free")
	r.put("other", "pro")
	if got := r.entriesOf("h/acme/"); got != nil {
		t.Errorf("%d entries are left after 16 months", len(got))
	}
}

func TestChangesOfAnEarlierReleaseAreReconstructed(t *testing.T) {
	t.Parallel()
	r := newSeller(t)
	r.put("acme", "free")
	r.now = start.Add(day)
	r.putUndated("acme", "gold")
	r.now = start.Add(2 * day)
	r.putUndated("acme", "pro")
	r.now = start.Add(3 * day)
	r.put("acme", "gold")
	r.now = start.Add(4 * day)
	r.wantSpans("acme", "free 0-2?", "pro 2-3", "gold 3-4")

	for _, entry := range slices.Concat(r.entriesOf("t/acme/"), r.entriesOf("p/acme/")) {
		r.must(r.Merge(r.Values().PrepareClear(r.now, entry)))
	}
	r.now = start.Add(9 * day)
	r.wantSpans("acme", "pro 2-3?", "gold 3-4?")
}

func TestNothingIsScheduledBesideAnEarlierRelease(t *testing.T) {
	t.Parallel()
	r := newSeller(t)
	r.put("acme", "pro")
	later := api.TenantRequest{Plan: "free", From: api.PeriodEnd}
	r.change("acme", later)
	export := r.export()

	r.tooOld = api.NewProblem(http.StatusConflict, "too old")
	_, err := r.PutTenant(t.Context(), "acme", later, asApplication)
	wantProblem(t, err, http.StatusConflict, "too old")
	other := newSeller(t)
	other.tooOld = r.tooOld
	_, err = other.ImportTenants(t.Context(), export[0], asApplication)
	wantProblem(t, err, http.StatusConflict, "too old")

	r.now = start.Add(40 * day) // the earlier release also misses a change that has begun
	if got := r.Findings(); len(got) != 1 || got[0].Code != "tenant_schedule_ignored" {
		t.Errorf("got the findings %+v", got)
	}
	r.put("acme", "free")
	if got := r.Findings(); len(got) != 0 {
		t.Errorf("got the findings %+v after the plan was set again", got)
	}
}

func TestAnOldExportTakesNothingBack(t *testing.T) {
	t.Parallel()
	r := newSeller(t)
	keys := map[string]string{}
	for _, name := range []string{"downgraded", "removed"} {
		r.change(name, api.TenantRequest{Plan: "pro", Quotas: ownCalls(9)})
		keys[name] = r.createKey(name, "ci")
	}
	export := r.export()
	r.now = start.Add(-time.Minute) // even if the later calls reach a node with a slow clock
	r.change("downgraded", api.TenantRequest{Plan: "free", Quotas: ownCalls(0)})
	r.remove("removed")
	wantEffectKinds(t, r.load(export...), api.ImportPlanKept, api.ImportQuotasKept, api.ImportRemovalKept)
	undated := api.TenantRecord{Name: "removed", Plan: "pro", Keys: []api.TenantKeyRecord{{SHA256: hashOf(keys["removed"])}}}
	wantEffectKinds(t, r.load(api.TenantBatch{Tenants: []api.TenantRecord{undated}}), api.ImportRemovalKept)
	r.wantKey(keys["removed"], "unknown")

	restoring := asApplication
	restoring.Restore = true
	_, err := r.ImportTenants(t.Context(), export[0], restoring)
	r.must(err)
	r.wantKey(keys["removed"], "removed pro")
	if got := r.served("downgraded"); got != "free" {
		t.Errorf("got the terms %q, want free", got)
	}

	r.load(api.TenantBatch{Tenants: []api.TenantRecord{{Name: "downgraded", Plan: "gold"}}})
	r.wantKey(keys["downgraded"], "downgraded gold")
}

func TestAnUndatedImportUndoesOnlyOtherImports(t *testing.T) {
	t.Parallel()
	r := newSeller(t)
	file := func(plan string, calls int64) api.TenantBatch {
		r.now = r.now.Add(day)
		return api.TenantBatch{Tenants: []api.TenantRecord{{Name: "acme", Plan: plan, Quotas: *ownCalls(calls)}}}
	}
	r.load(file("pro", 9))
	wantEffectKinds(t, r.load(file("free", 5)), api.ImportPlanChanged, api.ImportQuotasChanged)
	wantEffectKinds(t, r.load(file("pro", 9)), api.ImportPlanChanged, api.ImportQuotasChanged)

	r.now = r.now.Add(day)
	r.change("acme", api.TenantRequest{Plan: "free", Quotas: ownCalls(5)})
	downgraded := r.served("acme")
	wantEffectKinds(t, r.load(file("pro", 9)), api.ImportPlanKept, api.ImportQuotasKept)
	if got := r.served("acme"); got != downgraded {
		t.Errorf("got the terms %q, want %q", got, downgraded)
	}

	restoring := asApplication
	restoring.Restore = true
	result, err := r.ImportTenants(t.Context(), file("pro", 9), restoring)
	r.must(err)
	wantEffectKinds(t, result, api.ImportPlanChanged, api.ImportQuotasChanged)
}

func TestExportsCarryPendingChangesInAnyOrder(t *testing.T) {
	t.Parallel()
	source := newSeller(t)
	source.change("acme", api.TenantRequest{Plan: "gold", Quotas: ownCalls(9)})
	first := source.export()
	source.now = start.Add(day)
	source.put("acme", "pro")
	source.change("acme", api.TenantRequest{Plan: "free", From: "2030-01-11"})
	source.change("acme", api.TenantRequest{Quotas: ownCalls(0), From: "2030-01-21"})
	second := source.export()

	for _, days := range []time.Duration{2, 15, 25} {
		for _, order := range [][]api.TenantBatch{slices.Concat(first, second), slices.Concat(second, first)} {
			r := newSeller(t)
			r.now = start.Add(days * day)
			source.now = r.now
			r.load(order...)
			wantEffectKinds(t, r.load(second...))
			if got, want := r.export(), source.export(); !reflect.DeepEqual(got, want) {
				t.Errorf("after %d days, got %+v, want %+v", days, got, want)
			}
			r.now = start.Add(30 * day)
			if got := r.served("acme"); got != "free" {
				t.Errorf("got the terms %q at last, want free", got)
			}
		}
	}
}

func TestAnImportRejectsBadTerms(t *testing.T) {
	t.Parallel()
	r := newSeller(t)
	soon := start.Add(day)
	for want, record := range map[string]api.TenantRecord{
		"plan_changed: the time is in the future":   {PlanChanged: soon},
		"quotas_changed: the time is in the future": {QuotasChanged: soon},
		"pending[0].from: expected":                 {Pending: []api.PendingChange{{Plan: "pro"}}},
		"pending[0].from: a change can begin":       {Pending: []api.PendingChange{{From: soon.Add(400 * day), Plan: "pro"}}},
		"pending[0]: expected a plan":               {Pending: []api.PendingChange{{From: soon}}},
		"pending[0].plan: expected":                 {Pending: []api.PendingChange{{From: soon, Plan: "a b"}}},
		"pending[0].quotas: expected":               {Pending: []api.PendingChange{{From: soon, Quotas: ownCalls(-1)}}},
		"one pending plan":                          {Pending: slices.Repeat([]api.PendingChange{{From: soon, Plan: "pro"}}, 2)},
	} {
		record.Name = "acme"
		record.Plan = "free"
		_, err := r.ImportTenants(t.Context(), api.TenantBatch{Tenants: []api.TenantRecord{record}}, asApplication)
		wantProblem(t, err, http.StatusUnprocessableEntity, want)
	}
}
