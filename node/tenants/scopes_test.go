package tenants_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

// scopeList returns the scopes in a text with spaces, or nil for an empty text.
func scopeList(text string) *[]string {
	if text == "" {
		return nil
	}
	return new(strings.Fields(text))
}

// addScoped gives the tenant acme the key "secret" under the name dashboard.
func (r *replica) addScoped(scopes string) (api.TenantChange, error) {
	ask := api.TenantKeyRequest{Name: "dashboard", SHA256: hashOf("secret"), Scopes: scopeList(scopes)}
	return r.CreateTenantKey(r.t.Context(), "acme", ask, asApplication)
}

func (r *replica) importScoped(scopes string) (api.TenantImport, error) {
	key := api.TenantKeyRecord{SHA256: hashOf("secret"), Scopes: scopeList(scopes)}
	batch := api.TenantBatch{Tenants: []api.TenantRecord{{Name: "acme", Keys: []api.TenantKeyRecord{key}}}}
	return r.ImportTenants(r.t.Context(), batch, asApplication)
}

// wantScopes checks the scopes with which requests see the key "secret".
func (r *replica) wantScopes(want string) {
	r.t.Helper()
	label := r.ForRequests().LabelOf(sha256.Sum256([]byte("secret")))
	if label.Tenant != "acme" || string(label.Scopes) != want {
		r.t.Errorf("got the key %+v, want the scopes %q", label, want)
	}
}

func TestNoCallChangesTheScopesOfAKey(t *testing.T) {
	t.Parallel()
	a, b, _ := pair(t)
	a.changed(a.addScoped("write read read"))
	a.expire("acme", "dashboard", "30d")
	a.wantScopes("read,write")

	a.changed(a.addScoped("read write"))
	for _, other := range []string{"", "read", "read write admin"} {
		_, err := a.addScoped(other)
		wantProblem(t, err, http.StatusConflict, "with the scopes read,write")
	}
	for _, wider := range []string{"", "read write admin"} {
		result, err := a.importScoped(wider)
		a.must(err)
		if !slices.ContainsFunc(result.Effects, func(e api.TenantImportEffect) bool { return e.Kind == api.ImportScopesKept }) {
			t.Errorf("an import with the scopes %q reports only %+v", wider, result.Effects)
		}
	}
	for _, stricter := range []string{"read", "read admin"} {
		_, err := a.importScoped(stricter)
		wantProblem(t, err, http.StatusConflict, "never change")
	}
	shorter := api.TenantKeyRecord{SHA256: hashOf("secret"), Expires: start.Add(day)}
	a.load(api.TenantBatch{Tenants: []api.TenantRecord{{Name: "acme", Keys: []api.TenantKeyRecord{shorter}}}})

	a.crash()
	exchange(a, b)
	restored := newReplica(t)
	restored.load(b.export()...)
	for _, r := range []*replica{a, b, restored} {
		r.wantScopes("read,write")
	}
}

func TestAnImportCannotRestrictAKeyWithoutScopes(t *testing.T) {
	t.Parallel()
	r, _, _ := pair(t)
	r.changed(r.addScoped(""))
	_, err := r.importScoped("read")
	wantProblem(t, err, http.StatusConflict, "with no scopes")
}

func TestAnExpiredKeyDoesNotComeBackWithoutItsScopes(t *testing.T) {
	t.Parallel()
	r, _, _ := pair(t)
	ask := api.TenantKeyRequest{Name: "dashboard", SHA256: hashOf("secret"), Scopes: scopeList("read"), Expires: "1d"}
	r.changed(r.CreateTenantKey(t.Context(), "acme", ask, asApplication))
	r.now = start.Add(2 * day)
	r.createKey("acme", "dashboard")
	_, err := r.importScoped("")
	r.must(err)
	r.wantKey("secret", "unknown")
}

func TestAKeyThatTwoSidesAddKeepsScopesAndIsReported(t *testing.T) {
	t.Parallel()
	for later, want := range map[string]string{"": "read", "write": "write"} {
		a, b, _ := pair(t)
		a.changed(a.addScoped("read"))
		b.now = start.Add(day)
		b.changed(b.addScoped(later))
		exchange(a, b)
		a.wantScopes(want)
		b.wantScopes(want)
		findings := append(a.Findings(), b.Findings()...)
		if len(findings) != 1 || findings[0].Code != "key_scopes_differ" {
			t.Errorf("got the findings %+v, want key_scopes_differ", findings)
		}
		a.revoke("acme", "dashboard")
		exchange(a, b)
		b.wantKey("secret", "unknown")
		if left := append(a.Findings(), b.Findings()...); len(left) > 0 {
			t.Errorf("got the findings %+v after the revocation", left)
		}
	}
}

func TestInvalidScopesCreateNoKey(t *testing.T) {
	t.Parallel()
	r, _, _ := pair(t)
	tooMany := slices.Repeat([]string{"a"}, 33)
	for _, scopes := range [][]string{{}, {""}, {"a", ""}, {"a,b"}, {"a b"}, {"orders:*"}, {"é"}, {strings.Repeat("a", 65)}, tooMany} {
		ask := api.TenantKeyRequest{SHA256: hashOf("secret"), Scopes: &scopes}
		_, ofKey := r.CreateTenantKey(t.Context(), "acme", ask, asApplication)
		_, ofSignUp := r.CreateTenant(t.Context(), "globex", api.TenantSignUp{Plan: "free", Key: ask}, asApplication)
		record := api.TenantRecord{Name: "acme", Keys: []api.TenantKeyRecord{{SHA256: ask.SHA256, Scopes: &scopes}}}
		_, ofImport := r.ImportTenants(t.Context(), api.TenantBatch{Tenants: []api.TenantRecord{record}}, asApplication)
		for _, err := range []error{ofKey, ofSignUp, ofImport} {
			wantProblem(t, err, http.StatusUnprocessableEntity, "scopes: expected")
		}
	}
	r.wantKey("secret", "unknown")
}

func TestTheLongestScopesReachTheDiskAndOtherNodes(t *testing.T) {
	t.Parallel()
	a, b, _ := pair(t)
	var scopes []string
	for i := range 32 {
		scopes = append(scopes, fmt.Sprintf("%064d", i))
	}
	a.changed(a.addScoped(strings.Join(scopes, " ")))
	a.crash()
	exchange(a, b)
	b.wantScopes(strings.Join(scopes, ","))
}

const scopedRoutes = `
upstreams: [{name: api, endpoints: [%q]}]
limits: [{name: calls, key: tenant, rate: 2/d}]
defaults:
  route: {plans: pro, request_headers: {set: {x-who: "${tenant.name} [${tenant.key_scopes}]"}}}
routes:
  - {name: plain, match: {path_prefix: /plain}, upstream: api, auth: {api_key: {}}}
  - {name: orders, match: {path_prefix: /orders}, upstream: api, auth: &both {api_key: {scopes: [read, export]}}}
  - {name: export, match: {path_prefix: /orders/export}, upstream: api, auth: &export {api_key: {scopes: export}}}
  - {name: counted, match: {path_prefix: /counted}, upstream: api, auth: *export, limits: calls}
  - {name: cached, match: {path_prefix: /cached}, upstream: api, auth: *both, cache: {default_ttl: 1h, per: tenant}}
  - {name: gold, match: {path_prefix: /gold}, upstream: api, auth: *both, plans: gold}
  - {name: home, match: {path: /home}, auth: *both, gather: [{name: orders, path: /orders}, {name: export, path: /orders/export}]}
`

func TestAKeyWithScopesIsAdmittedOnlyWhereARouteListsOne(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, 2)
	routes := fmt.Sprintf(scopedRoutes, p.service)
	p.nodes[0].Apply(routes)
	reader := p.run("tenants", "tenant create acme --plan pro --key-name reader --scopes read --wait all")
	exporter := p.run("tenants", "tenant key create acme --scopes other --scopes export,more --wait all", "no route lists the scope other")
	full := p.run("tenants", "tenant key create acme --wait all")
	p.fail("tenants", "tenant key create acme --scopes=", "scopes: expected")
	p.run("read", "tenant show acme", "SCOPES", "export,more,other")

	for _, path := range []string{"/plain", "/orders", "/orders/export", "/cached"} {
		p.expect(path, full, "200 acme []")
	}
	p.expect("/orders", reader, "200 acme [read]")
	p.expect("/cached", reader, "200 acme [read]")
	p.expect("/orders/export", exporter, "200 acme [export,more,other]")
	p.expect("/plain", reader, "403 ", "scope_not_allowed")
	p.expect("/orders/export", reader, "403 ", "scope_not_allowed", "these scopes: export")
	p.expect("/gold", reader, "403 ", "plan_not_allowed")

	t.Log("another spelling of a path, and a part of a gathered response, need the stricter scope")
	p.expect("/orders/EXPORT", reader, "403 ", "scope_not_allowed")
	p.expect("/home", reader, `"orders":{"status":200`, `"export":{"status":403`)

	t.Log("a refusal uses no quota")
	for range 3 {
		p.expect("/counted", reader, "403 ")
	}
	p.wantQuota(exporter, 2)

	t.Log("a tenant of the route table does not make the key stronger")
	p.nodes[0].Apply(routes + fmt.Sprintf("tenants: [{name: copy, plan: pro, identify: {api_key_sha256: %q}}]", hashOf(exporter)))
	p.expect("/orders", exporter, "200 copy")
	p.expect("/plain", exporter, "403 ", "scope_not_allowed")

	t.Log("a scope that leaves all routes admits nothing")
	p.nodes[0].Apply(strings.Replace(routes, "[read, export]", "[export]", 1))
	for _, path := range []string{"/plain", "/orders", "/orders/export", "/cached", "/home"} {
		p.expect(path, reader, "403 ", "scope_not_allowed")
	}
}
