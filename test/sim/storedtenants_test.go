package sim

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// TestStatesLoseNoWriteAndUndoNoDeletion checks the single entries of the stored tenants. This test checks what they mean
// together. One node is cut off, and later than the others changes the tenants that these have restricted.
func TestRestrictionsOfTenantsSurviveTheWritesOfAStaleNode(t *testing.T) {
	for seed := range seeds(t, 2) {
		r := rand.New(rand.NewPCG(seed, 0))
		bubble(t, scenario{seed: seed, nodes: 3, intactDisks: true}, func(w *world) {
			order := r.Perm(len(w.machines))
			away := w.machines[order[0]]
			busy := w.machines[order[1]]
			busy.importTenants("free", "revoked", "removed", "suspended")
			w.within(20*time.Second, "all have the tenants", w.haveTenants("[removed free 1 revoked free 1 suspended free 1]"))

			w.isolate(away)
			w.applyCuts()
			busy.restrictTenants()
			busy.kill(r)
			time.Sleep(time.Minute)
			away.importTenants("pro", "revoked", "removed", "suspended", "new")
			if r.IntN(2) == 0 {
				away.kill(r)
			}

			w.settle()
			const want = "[new pro 1 revoked pro 0 suspended pro 1 suspended]"
			w.within(20*time.Second, "all have the restrictions", w.haveTenants(want))
			busy.importTenants("pro", "revoked", "suspended")
			time.Sleep(20 * time.Second)
			for _, m := range w.machines {
				m.kill(r)
				w.isolate(m)
			}
			for _, m := range w.machines {
				m.start()
				w.applyCuts()
			}
			w.within(20*time.Second, "all have the restrictions on disk", w.haveTenants(want))
		})
	}
}

// importTenants gives each of the tenants a plan, and a key that depends only on its name.
func (m *machine) importTenants(plan string, names ...string) {
	var batch api.TenantBatch
	for _, name := range names {
		key := api.TenantKeyRecord{Name: "ci", SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(name)))}
		batch.Tenants = append(batch.Tenants, api.TenantRecord{Name: name, Plan: plan, Keys: []api.TenantKeyRecord{key}})
	}
	if _, err := m.process.node.Tenants().ImportTenants(context.Background(), batch, api.TenantOptions{}); err != nil {
		m.world.log.fail("import at %s: %v", m.name, err)
	}
}

func (m *machine) restrictTenants() {
	ctx := context.Background()
	n := m.process.node
	_, revokeErr := n.Tenants().RevokeTenantKey(ctx, "revoked", api.TenantKeyRevocation{Name: "ci"}, api.TenantOptions{})
	_, removeErr := n.Tenants().RemoveTenant(ctx, "removed", api.TenantOptions{})
	_, suspendErr := n.Tenants().SuspendTenant(ctx, "suspended", api.TenantOptions{})
	if err := errors.Join(revokeErr, removeErr, suspendErr); err != nil {
		m.world.log.fail("restrict tenants at %s: %v", m.name, err)
	}
}

// haveTenants returns a check that all nodes list these tenants, each with its plan, its number of keys and its suspension.
func (w *world) haveTenants(want string) func() error {
	return func() error {
		for _, m := range w.machines {
			m.process.node.States() // waits until the node has opened
			page, err := m.process.node.Tenants().ListTenants(api.TenantQuery{})
			if err != nil {
				return err
			}
			var got []any
			for _, tenant := range page.Tenants {
				got = append(got, tenant.Name, tenant.Plan, len(tenant.Keys))
				if tenant.Suspended {
					got = append(got, "suspended")
				}
			}
			if fmt.Sprint(got) != want {
				return fmt.Errorf("%s has the tenants %v, want %s", m.name, got, want)
			}
		}
		return nil
	}
}
