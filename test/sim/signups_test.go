package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

func TestAtMostOneOfSimultaneousSignUpsThatWaitGetsAKey(t *testing.T) {
	for seed := range seeds(t, 2) {
		r := rand.New(rand.NewPCG(seed, 0))
		bubble(t, scenario{seed: seed, nodes: 3, intactDisks: true}, func(w *world) {
			w.machines[0].importTenants("free", "first")
			want := "first free 1"
			w.within(20*time.Second, "all have the first tenant", w.haveTenants("["+want+"]"))
			for i := range 8 {
				name := fmt.Sprint("org-", i)
				accepted := make(chan struct{}, len(w.machines))
				var callers sync.WaitGroup
				for _, m := range w.machines {
					delay := time.Duration(r.IntN(1+i*i)) * time.Millisecond
					callers.Go(func() {
						time.Sleep(delay)
						if m.signUpEverywhere(name) {
							accepted <- struct{}{}
						}
					})
				}
				callers.Wait()
				switch {
				case len(accepted) > 1:
					w.log.fail("%d callers have got a key of %s", len(accepted), name)
				case len(accepted) == 0 && !w.machines[i%len(w.machines)].signUpEverywhere(name):
					w.log.fail("all sign-ups for %s were refused, and so was the next", name)
				}
				want += " " + name + " free 1"
			}
			w.within(20*time.Second, "each tenant has one key", w.haveTenants("["+want+"]"))
		})
	}
}

// signUpEverywhere creates a tenant with wait=all, and reports whether the call has got the name.
func (m *machine) signUpEverywhere(name string) bool {
	ask := api.TenantSignUp{Plan: "free"}
	_, err := m.process.node.Tenants().CreateTenant(context.Background(), name, ask, api.TenantOptions{Wait: "all"})
	if p, _ := errors.AsType[*api.Problem](err); err != nil && (p == nil || p.Status != http.StatusConflict) {
		m.world.log.fail("sign-up at %s: %v", m.name, err)
	}
	return err == nil
}
