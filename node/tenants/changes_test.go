package tenants_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

const day = 24 * time.Hour

// pair returns two replicas that know the tenant acme with the plan free, and its key named ci.
func pair(t *testing.T) (a, b *replica, key string) {
	t.Helper()
	a = newReplica(t)
	b = newReplica(t)
	a.put("acme", "free")
	key = a.createKey("acme", "ci")
	exchange(a, b)
	b.now = b.now.Add(time.Minute) // so that the writes of b are the later ones
	return a, b, key
}

func TestALaterChangeOfPlanUndoesNoRestriction(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		restrict func(*replica)
		want     string
	}{
		"revocation": {func(r *replica) { r.revoke("acme", "ci") }, "unknown"},
		"removal":    {func(r *replica) { r.remove("acme") }, "unknown"},
		"suspension": {func(r *replica) { r.changed(r.SuspendTenant(r.t.Context(), "acme", asOperator)) }, "acme pro suspended"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b, key := pair(t)
			c.restrict(a)
			b.put("acme", "pro")
			exchange(a, b)
			a.wantKey(key, c.want)
			b.wantKey(key, c.want)
		})
	}
}

func TestANameThatIsUsedAgainInheritsNothing(t *testing.T) {
	t.Parallel()
	a, b, oldKey := pair(t)
	oldIdentity := string(a.Find("acme").AppendIdentity(nil))
	a.remove("acme")
	a.put("acme", "free")
	newKey := a.createKey("acme", "ci")
	lateKey := b.createKey("acme", "late")
	b.put("acme", "pro")
	b.changed(b.SuspendTenant(t.Context(), "acme", asOperator))
	exchange(a, b)
	b.wantKey(oldKey, "unknown")
	b.wantKey(lateKey, "unknown")
	b.wantKey(newKey, "acme free")
	if identity := string(b.Find("acme").AppendIdentity(nil)); identity == oldIdentity {
		t.Errorf("limits and caches still know the tenant as %s", identity)
	}
}

func TestASignUpThatIsRepeatedAtAnotherNodeKeepsBothKeys(t *testing.T) {
	t.Parallel()
	a := newReplica(t)
	b := newReplica(t)
	b.now = b.now.Add(time.Second)
	a.put("acme", "free")
	b.put("acme", "pro")
	keys := []string{a.createKey("acme", "ci"), b.createKey("acme", "ci")}
	id := a.Find("acme").StoredID
	exchange(a, b)
	for _, key := range keys {
		a.wantKey(key, "acme pro")
	}
	if got := b.Find("acme").StoredID; got != id {
		t.Errorf("got the ID %s, want %s of the first sign-up", got, id)
	}
	a.revoke("acme", "ci")
	for _, key := range keys {
		a.wantKey(key, "unknown")
	}
	a.remove("acme")
	if a.Has("acme") {
		t.Error("the tenant has survived its removal")
	}
}

func TestARevokedKeyCannotComeBackFor90Days(t *testing.T) {
	t.Parallel()
	a, _, key := pair(t)
	backup := a.export()
	a.revoke("acme", "ci")
	a.revoke("acme", "ci")
	a.remove("acme")

	stranger := newReplica(t)
	stranger.now = start.Add(day)
	stranger.load(backup...)
	exchange(a, stranger)
	stranger.wantKey(key, "unknown")

	a.now = start.Add(89 * day)
	wantProblem(t, a.addKey("acme", key), http.StatusConflict, "was revoked")
	if got := a.load(backup...).Skipped; !slices.Equal(got, []api.SkippedKey{{Tenant: "acme", Name: "ci"}}) {
		t.Errorf("the import has skipped %v", got)
	}
	a.wantKey(key, "unknown")

	a.now = start.Add(91 * day)
	before, _ := a.Values().Size()
	a.createKey("acme", "other")
	if after, _ := a.Values().Size(); after != before-1 {
		t.Errorf("got %d entries after %d, want the new key in place of the revocation and its key", after, before)
	}
	a.wantKey(key, "unknown")
	a.must(a.addKey("acme", key))
	a.wantKey(key, "acme free")
}

func TestAKeyWorksUntilItExpires(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	r.put("acme", "free")
	for _, expires := range []string{"30d", "2030-01-31", "2030-01-31T01:00:00+01:00"} {
		r.now = start
		key := r.changed(r.CreateTenantKey(t.Context(), "acme", api.TenantKeyRequest{Name: "trial", Expires: expires}, asOperator)).Key
		r.now = start.Add(30*day - time.Second)
		r.wantKey(key, "acme free")
		r.now = start.Add(30 * day)
		r.wantKey(key, "unknown")
		r.createKey("acme", "trial") // an expired key gives up its name
		r.revoke("acme", "trial")
	}
}

func TestBadChangesAreRefusedAndChangeNothing(t *testing.T) {
	t.Parallel()
	r, _, key := pair(t)
	r.put("globex", "free")
	r.setRoutes("tenants: [{name: filed, identify: {api_key_sha256: " + hashOf("filed") + "}}]")
	put := func(name string, ask api.TenantRequest) error {
		_, err := r.PutTenant(t.Context(), name, ask, asOperator)
		return err
	}
	create := func(tenant string, ask api.TenantKeyRequest) error {
		_, err := r.CreateTenantKey(t.Context(), tenant, ask, asOperator)
		return err
	}
	load := func(batch api.TenantBatch) error {
		batch.Tenants = append(batchOf(0, 1, 1).Tenants, batch.Tenants...)
		_, err := r.ImportTenants(t.Context(), batch, asApplication)
		return err
	}
	loadOne := func(record api.TenantRecord) error { return load(api.TenantBatch{Tenants: []api.TenantRecord{record}}) }
	withKey := func(key string) api.TenantRecord {
		return api.TenantRecord{Name: "new", Plan: "free", Keys: []api.TenantKeyRecord{{SHA256: hashOf(key)}}}
	}
	before := r.Digest()
	for _, c := range []struct {
		err    error
		status int
		text   string
	}{
		{put("a b", api.TenantRequest{Plan: "free"}), 422, "name: expected"},
		{put("new", api.TenantRequest{}), 422, "needs a plan"},
		{put("acme", api.TenantRequest{Plan: "a/b"}), 422, "plan: expected"},
		{put("acme", api.TenantRequest{Priority: new("urgent")}), 422, "priority: expected critical"},
		{put("filed", api.TenantRequest{Plan: "free"}), 409, "the route table has a tenant"},
		{create("none", api.TenantKeyRequest{}), 404, "no stored tenant"},
		{create("filed", api.TenantKeyRequest{}), 404, "is in the route table"},
		{create("acme", api.TenantKeyRequest{Name: "ci"}), 409, "already has a key named ci"},
		{create("acme", api.TenantKeyRequest{Expires: "2020-01-01"}), 422, "already have expired"},
		{create("acme", api.TenantKeyRequest{Expires: "soon"}), 422, "expected a duration"},
		{create("acme", api.TenantKeyRequest{SHA256: "abc"}), 422, "64 digits"},
		{r.addKey("acme", ""), 422, "empty key"},
		{r.addKey("globex", key), 409, "another tenant has this key"},
		{r.addKey("globex", "filed"), 409, "another tenant has this key"},
		{loadOne(withKey(key)), 409, "tenant new: keys[0].sha256: another tenant"},
		{loadOne(withKey("filed")), 409, "another tenant has this key"},
		{loadOne(withKey(keyOf(0, 0))), 422, "this key twice"},
		{loadOne(api.TenantRecord{Name: "filed", Plan: "free"}), 409, "the route table has a tenant"},
		{loadOne(api.TenantRecord{Name: "filed", Plan: "free", FromRoutes: true}), 403, "needs the role write"},
		{load(api.TenantBatch{Revoked: []api.RevokedKey{{SHA256: hashOf("filed")}}}), 403, "needs the role write"},
		{load(batchOf(0, 1, 0)), 422, "this tenant twice"},
		{load(batchOf(1, 1, 101)), 409, "at most 100 keys"},
		{load(batchOf(1, api.MaxTenantBatch, 0)), 413, "at most 1000 tenants"},
	} {
		wantProblem(t, c.err, c.status, c.text)
	}
	if !slices.Equal(before, r.Digest()) {
		t.Error("a refused change has changed the state")
	}
}

func TestOnlyOneOfSeveralTenantsGetsAKeyThatTheyAddAtOnce(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	r.load(batchOf(0, 8, 0))
	var added atomic.Int32
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			if r.addKey(tenantName(i), "shared") == nil {
				added.Add(1)
			}
		})
	}
	all.Wait()
	if added.Load() != 1 {
		t.Errorf("%d tenants have added the key, want 1", added.Load())
	}
}

func TestAFullMeshRefusesSignUpsAndStillRevokes(t *testing.T) {
	if testing.Short() {
		t.Skip("fills the state to its bound")
	}
	t.Parallel()
	r := newReplica(t)
	r.load(batchOf(0, api.MaxTenantBatch, 1))
	for first := api.MaxTenantBatch; first < 200_000; first += api.MaxTenantBatch {
		r.load(batchOf(first, api.MaxTenantBatch, 0))
	}
	_, err := r.PutTenant(t.Context(), "new", api.TenantRequest{Plan: "free"}, asOperator)
	wantProblem(t, err, http.StatusConflict, "at most 200000 tenants")
	r.revoke(tenantName(0), "key-0")
	r.remove(tenantName(0))
	r.put("new", "free")
}

func TestWaitHandsTheChangeToOtherNodesAndNamesTheLateOnes(t *testing.T) {
	t.Parallel()
	a := newReplica(t)
	b := newReplica(t)
	a.peers = map[string]*replica{"eu-2": b, "us-1": nil}
	a.put("acme", "pro")
	for wait, want := range map[string]string{"region": "{2 2 []}", "2": "{2 2 [us-1]}", "all": "{3 2 [us-1]}"} {
		o := api.TenantOptions{Wait: wait, Timeout: time.Minute}
		if wait == "all" {
			o.Timeout = 2 * time.Second
		}
		c := a.changed(a.CreateTenantKey(t.Context(), "acme", api.TenantKeyRequest{}, o))
		if got := fmt.Sprint(*c.Wait); got != want {
			t.Errorf("wait=%s: got %s, want %s", wait, got, want)
		}
		b.wantKey(c.Key, "acme pro")
	}
}

func TestListsArePagedAndFiltered(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	r.load(batchOf(0, 5, 0))
	list := func(q api.TenantQuery) string {
		var pages []string
		for {
			page, err := r.ListTenants(q)
			r.must(err)
			var names []string
			for _, tenant := range page.Tenants {
				names = append(names, strings.TrimPrefix(tenant.Name, "org-00000"))
			}
			pages = append(pages, strings.Join(names, " "))
			if page.Next == "" {
				return strings.Join(pages, " | ")
			}
			q.After = page.Next
		}
	}
	list(api.TenantQuery{}) // the later changes must update the sorted names
	r.remove(tenantName(2))
	r.put("Acme", "pro")
	r.put(tenantName(4), "pro")
	for q, want := range map[api.TenantQuery]string{
		{Limit: 2}: "Acme 0 | 1 3 | 4", {Plan: "pro", Limit: 2}: "Acme 4", {Search: "aCM"}: "Acme", {Search: "none"}: "",
	} {
		if got := list(q); got != want {
			t.Errorf("%+v: got %q, want %q", q, got, want)
		}
	}
}

func TestLookingUpAKeyAllocatesNothing(t *testing.T) {
	r, _, key := pair(t)
	sum := sha256.Sum256([]byte(key))
	stored := r.ForRequests()
	allocations := testing.AllocsPerRun(100, func() {
		if stored.ByAPIKey(sum) == nil || stored.IsRevoked(sum) {
			t.Error("the key does not work")
		}
	})
	if allocations > 0 {
		t.Errorf("got %v allocations", allocations)
	}
}
