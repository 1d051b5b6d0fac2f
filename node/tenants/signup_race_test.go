package tenants_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/confirm"
)

func TestAWithdrawnSignUpLeavesTheOtherTenantAsItWas(t *testing.T) {
	t.Parallel()
	a, b := newReplica(t), newReplica(t)
	b.now = start.Add(day) // the withdrawn creation has the smaller ID, which new keys refer to
	first := b.changed(b.CreateTenant(t.Context(), "acme", api.TenantSignUp{Plan: "free"}, asApplication)).Key
	var second string
	a.ConfirmWith(confirm.Mesh{
		Node:    "a",
		Members: func() []confirm.Member { return []confirm.Member{{Name: "a"}, {Name: "b"}} },
		Call: func(_ context.Context, _, service string, request []byte) ([]byte, error) {
			answer, err := b.Part().Services[service](request)
			if second == "" {
				second = b.createKey("acme", "second")
				exchange(a, b)
			}
			return answer, err
		},
	})
	ask := api.TenantSignUp{Plan: "pro", Key: api.TenantKeyRequest{SHA256: hashOf("withdrawn")}}
	_, err := a.CreateTenant(t.Context(), "acme", ask, api.TenantOptions{Wait: "all"})
	wantProblem(t, err, http.StatusConflict, "at the same time")
	for _, r := range []*replica{a, b} {
		r.wantKey(first, "acme free")
		r.wantKey(second, "acme free")
		r.wantKey("withdrawn", "unknown")
	}
}

func TestASignUpLearnsOfAnotherCreationWithoutGossip(t *testing.T) {
	t.Parallel()
	a, b := newReplica(t), newReplica(t)
	a.peers = map[string]*replica{"eu-b": b}
	b.put("acme", "free")
	_, err := a.CreateTenant(t.Context(), "acme", api.TenantSignUp{Plan: "pro"}, api.TenantOptions{Wait: "all"})
	wantProblem(t, err, http.StatusConflict, "at the same time")
}
