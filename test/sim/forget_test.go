package sim

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

func TestForgottenNodesDoNotMakeTheMeshIsolated(t *testing.T) {
	bubble(t, scenario{seed: 1, nodes: 5, forgetFailedAfter: time.Minute}, func(w *world) {
		for _, m := range w.machines[2:] {
			m.crash()
		}
		survivor := w.machines[0].process.node
		w.within(40*time.Second, "the survivors count as isolated", func() error {
			if !survivor.Status().Isolated {
				return errors.New("n1 is not isolated")
			}
			return nil
		})
		w.within(90*time.Second, "the failed nodes are forgotten", func() error {
			if mesh := survivor.Mesh(); mesh.Isolated || len(mesh.Members) != 2 {
				return fmt.Errorf("n1 lists %d members, and isolated is %v", len(mesh.Members), mesh.Isolated)
			}
			return nil
		})
		w.settle()
	})
}
