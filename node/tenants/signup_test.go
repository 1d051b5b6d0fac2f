package tenants_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/poll"
)

func TestOnlyOneOfSeveralSignUpsAtANodeGetsAName(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	var accepted atomic.Int32
	var callers sync.WaitGroup
	for range 16 {
		callers.Go(func() {
			c, err := r.CreateTenant(t.Context(), "acme", api.TenantSignUp{Plan: "pro"}, asApplication)
			if err != nil {
				wantProblem(t, err, http.StatusConflict, "already exists")
				return
			}
			accepted.Add(1)
			r.wantKey(c.Key, "acme pro")
		})
	}
	callers.Wait()
	if got := accepted.Load(); got != 1 {
		t.Errorf("%d sign-ups were accepted, want 1", got)
	}
}

func TestASignUpWithAnotherTenantsKeyCreatesNothing(t *testing.T) {
	t.Parallel()
	r, _, key := pair(t)
	ask := api.TenantSignUp{Plan: "free", Key: api.TenantKeyRequest{SHA256: hashOf(key)}}
	_, err := r.CreateTenant(t.Context(), "globex", ask, asApplication)
	wantProblem(t, err, http.StatusConflict, "another tenant has this key")
	if r.Has("globex") {
		t.Error("the tenant exists without its key")
	}
}

func TestAPastedKeyOrTokenDoesNotBecomeAName(t *testing.T) {
	t.Parallel()
	r, _, key := pair(t)
	for _, pasted := range []string{key, api.AdminTokenPrefix + hashOf("token")} {
		named := api.TenantKeyRequest{Name: pasted}
		_, ofTenant := r.CreateTenant(t.Context(), pasted, api.TenantSignUp{Plan: "free"}, asApplication)
		_, ofFirstKey := r.CreateTenant(t.Context(), "globex", api.TenantSignUp{Plan: "free", Key: named}, asApplication)
		_, ofKey := r.CreateTenantKey(t.Context(), "acme", named, asApplication)
		for _, err := range []error{ofTenant, ofFirstKey, ofKey} {
			wantProblem(t, err, http.StatusUnprocessableEntity, "this is an API key or an admin token")
		}
	}
}

func TestALateChangeOfPlanDoesNotRecreateATenant(t *testing.T) {
	t.Parallel()
	r, _, key := pair(t)
	ask := api.TenantRequest{Plan: "pro", IfExists: true}
	r.changed(r.PutTenant(t.Context(), "acme", ask, asApplication))
	r.wantKey(key, "acme pro")
	r.remove("acme")
	_, err := r.PutTenant(t.Context(), "acme", ask, asApplication)
	wantProblem(t, err, http.StatusNotFound, "no stored tenant")
}

func (r *replica) expire(tenant, name, when string) api.TenantChange {
	r.t.Helper()
	return r.changed(r.SetTenantKeyExpiry(r.t.Context(), tenant, api.TenantKeyExpiry{Name: name, Expires: when}, asApplication))
}

func TestAKeyGetsANewExpiryAtEveryNode(t *testing.T) {
	t.Parallel()
	a, b, key := pair(t)
	a.expire("acme", "ci", "1d")
	exchange(a, b)
	b.wantKey(key, "acme free")
	b.now = start.Add(day)
	b.wantKey(key, "unknown")
	if got := b.expire("acme", "ci", "never").Warnings; len(got) != 1 {
		t.Errorf("got the warnings %q, want one about the expired key", got)
	}
	b.wantKey(key, "acme free")
	_, err := a.SetTenantKeyExpiry(t.Context(), "acme", api.TenantKeyExpiry{Name: "ci"}, asApplication)
	wantProblem(t, err, http.StatusUnprocessableEntity, "expires: expected")
}

func TestALaterExpiryUndoesNoRevocationOrRemoval(t *testing.T) {
	t.Parallel()
	for _, restrict := range []func(*replica){
		func(r *replica) { r.revoke("acme", "ci") },
		func(r *replica) {
			r.remove("acme")
			r.put("acme", "pro")
		},
	} {
		a, b, key := pair(t)
		restrict(a)
		b.expire("acme", "ci", "30d")
		exchange(a, b)
		b.wantKey(key, "unknown")
	}
}

func TestRevokingOnlyAnEarlierKeyOfANameWarns(t *testing.T) {
	t.Parallel()
	r, _, _ := pair(t)
	for _, wantWarning := range []bool{false, true} {
		c := r.changed(r.RevokeTenantKey(t.Context(), "acme", api.TenantKeyRevocation{Name: "ci"}, asApplication))
		if strings.Contains(fmt.Sprint(c.Warnings), "earlier key named ci") != wantWarning {
			t.Errorf("got the warnings %q, want a warning: %v", c.Warnings, wantWarning)
		}
	}
}

func TestACustomerSignsUpAndRotatesItsKey(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, 1)
	p.nodes[0].Apply(strings.Replace(p.routes, "${tenant.plan}", "${tenant.key_name}", 1))
	first := p.run("tenants", "tenant create acme --plan pro --key-name first")
	p.fail("tenants", "tenant create acme --plan free", "already exists")
	p.fail("tenants", "tenant put globex --plan free --if-exists", "no stored tenant")
	second := p.run("tenants", "tenant key create acme --name second")
	p.run("tenants", "tenant key expire acme first --expires 1d", "the key first of tenant acme expires at")
	p.expect("/export", first, "200 acme first")
	p.expect("/bearer", second, "200 acme second")

	p.save("keys.csv", "tenant;key;expires\nacme;"+first+";2020-01-31 10:00:00\n")
	p.run("tenants", "tenant import keys.csv", "shortened the expiry of 1 key: acme/first")
	p.expect("/bearer", first, "401 ")
	poll.Until(t, "the access log names the expired key", func() bool {
		return strings.Contains(p.nodes[0].Log(), `"tenant":"acme","key_name":"first","key_expired":true`)
	})
	p.contains("the log", p.nodes[0].Log(), `"plan":"pro","key_name":"second"`)
	p.run("read", "requests --tenant acme --status 401", "/bearer (key first)")
}
