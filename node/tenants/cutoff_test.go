package tenants_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/confirm"
)

func TestEndingAccessWarnsOfNodesThatAreCutOff(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	r.ConfirmWith(confirm.Mesh{Node: "a", Members: func() []confirm.Member {
		return []confirm.Member{{Name: "a"}, {Name: "us-1", FailedAt: start}}
	}})
	warns := func(change api.TenantChange, err error) bool {
		t.Helper()
		return strings.Contains(strings.Join(r.changed(change, err).Warnings, "\n"), "cannot reach us-1")
	}
	r.put("acme", "free")
	r.createKey("acme", "ci")
	if !warns(r.RevokeTenantKey(t.Context(), "acme", api.TenantKeyRevocation{Name: "ci"}, asApplication)) {
		t.Error("a revocation has no warning")
	}
	if !warns(r.SuspendTenant(t.Context(), "acme", asApplication)) {
		t.Error("a suspension has no warning")
	}
	if warns(r.ResumeTenant(t.Context(), "acme", asApplication)) {
		t.Error("a change that ends no access has a warning")
	}
	if !warns(r.RemoveTenant(t.Context(), "acme", asApplication)) {
		t.Error("a removal has no warning")
	}
}
