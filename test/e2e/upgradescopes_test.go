package e2e

import (
	"errors"
	"net/http"
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestAnUpgradeRestrictsNoKeyAndAllowsScopesOnlyAtItsEnd(t *testing.T) {
	m := startUpgradeMesh(t, previousRelease(t))
	const route = `
routes: [{name: %[1]s, match: [{path: /%[1]s}], auth: [{api_key: {%[2]s}}], plans: [pro], respond: {status: 202}}]`
	m.apply(route, "plain", "")
	m.command("tenant", "put", "acme", "--plan", "pro")
	existing := m.addKey("acme", "existing")
	wait := api.TenantOptions{Wait: "all"}
	ask := api.TenantKeyRequest{Scopes: &[]string{"read"}}

	m.install(bin, 0)
	for _, p := range m.nodes[:2] {
		if _, err := p.Admin.CreateTenantKey(t.Context(), "acme", ask, wait); err == nil {
			t.Errorf("%s has created a key with scopes beside nodes that do not know scopes", p.name)
		}
	}
	signUp, err := m.nodes[0].Admin.CreateTenant(t.Context(), "globex", api.TenantSignUp{Plan: "pro"}, wait)
	if err != nil || !signUp.Wait.Done() {
		t.Errorf("the older nodes have not confirmed a sign-up: %+v, %v", signUp.Wait, err)
	}

	m.install(bin, 1, 2)
	m.apply(route, "scoped", "scopes: read")
	var created api.TenantChange
	m.await("the first node knows of the upgrade", func(*process) (err error) {
		created, err = m.nodes[0].Admin.CreateTenantKey(t.Context(), "acme", ask, wait)
		return err
	})
	scoped := "X-Api-Key: " + created.Key
	m.await("only the new key is restricted", func(p *process) error {
		return errors.Join(
			wantStatus(http.StatusAccepted, p.listen.HTTP, "/plain", existing),
			wantStatus(http.StatusAccepted, p.listen.HTTP, "/scoped", existing),
			wantStatus(http.StatusForbidden, p.listen.HTTP, "/plain", scoped),
			wantStatus(http.StatusAccepted, p.listen.HTTP, "/scoped", scoped))
	})
}
