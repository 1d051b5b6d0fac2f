package sim

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// Both sides of a partition replace the same entry, and the history still has both plans. The pending plan then begins
// at every node without another call, and the timer makes the checks of routes forget the earlier plan.
func TestAllNodesHaveTheSameHistoryOfPlans(t *testing.T) {
	bubble(t, scenario{seed: 1, nodes: 3, intactDisks: true}, func(w *world) {
		near, away := w.machines[0], w.machines[2]
		near.importTenants("free", "acme")
		w.within(20*time.Second, "all have the tenant", w.haveTenants("[acme free 1]"))

		w.isolate(away)
		w.applyCuts()
		away.putTenant("acme", api.TenantRequest{Plan: "gold"})
		time.Sleep(10 * time.Second)
		near.putTenant("acme", api.TenantRequest{Plan: "pro"})
		near.putTenant("acme", api.TenantRequest{Plan: "free", From: time.Now().Add(time.Minute).Format(time.RFC3339)})
		w.settle()

		w.within(2*time.Minute, "all have the same spans", func() error {
			until := time.Now()
			var first string
			for _, m := range w.machines {
				store := m.process.node.Tenants()
				spans := store.Spans("acme", time.Time{}, until)
				var plans []string
				for _, s := range spans {
					plans = append(plans, s.Plan)
				}
				if first == "" {
					first = fmt.Sprint(spans)
				}
				if fmt.Sprint(plans) != "[free gold pro free]" || fmt.Sprint(spans) != first {
					return fmt.Errorf("%s has the spans %v, and the first node has %s", m.name, spans, first)
				}
				if store.CountPlan("pro") != 0 {
					return fmt.Errorf("%s still counts the plan pro", m.name)
				}
			}
			return nil
		})
	})
}

func (m *machine) putTenant(name string, r api.TenantRequest) {
	if _, err := m.process.node.Tenants().PutTenant(context.Background(), name, r, api.TenantOptions{}); err != nil {
		m.world.log.fail("change %s at %s: %v", name, m.name, err)
	}
}
