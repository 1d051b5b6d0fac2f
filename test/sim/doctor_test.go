package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// TestTheDoctorOfALargeMesh checks that it finds a dead node and nothing else, although most nodes tell it only of those.
func TestTheDoctorOfALargeMesh(t *testing.T) {
	skipIfShort(t)
	bubble(t, scenario{seed: 2, nodes: 12}, func(w *world) {
		found := func(want ...string) func() error {
			return func() error {
				ctx, cancel := w.ask()
				defer cancel()
				var all []string
				for _, c := range w.machines[0].process.node.Doctor(ctx).Checks {
					if c.Name == api.CheckMembers {
						for _, f := range c.Findings {
							all = append(all, f.What)
						}
					}
				}
				if !slices.Equal(all, want) {
					return errors.New(fmt.Sprint(all))
				}
				return nil
			}
		}
		w.within(10*time.Second, "the doctor finds nothing", found())
		w.machines[5].kill(rand.New(rand.NewPCG(1, 0)))
		w.within(30*time.Second, "the doctor finds the dead node", found("n6 has failed: start it again, or remove it if it will not come back"))
	})
}
