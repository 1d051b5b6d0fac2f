package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// TestNewsInALargeMesh checks how long it takes until nodes that start together are a mesh, until all serve an edit, and
// until all know that a node has died. MESHGW_NODES=100 takes a minute of CPU time; there about one death in twenty is known
// later, since nodes probe each other at random.
func TestNewsInALargeMesh(t *testing.T) {
	skipIfShort(t)
	nodes := int(number(t, "MESHGW_NODES", 30))
	for seed := range seeds(t, 1) {
		s := scenario{seed: seed, nodes: nodes, regions: []string{"r0", "r1", "r2", "r3", "r4", "r5"}}
		bubble(t, s, func(w *world) {
			w.took("the mesh is whole", w.log.began, 3*time.Second, w.allSeeAll)
			time.Sleep(5 * time.Second)

			began := time.Now()
			w.machines[0].apply("write", func(ctx context.Context, c *api.Client, o api.ApplyOptions) (api.Applied, error) {
				return c.Apply(ctx, []byte(`{"routes":[{"name":"r","match":[{"path":"/"}],"respond":{"status":200}}]}`), o)
			})
			w.took("all serve an edit", began, 600*time.Millisecond, w.equalTables)
			time.Sleep(5 * time.Second)

			died := w.machines[nodes-1]
			began = time.Now()
			died.kill(rand.New(rand.NewPCG(seed, 0)))
			w.took("all know of a death", began, 10*time.Second, func() error {
				for _, m := range w.up() {
					for _, member := range m.process.node.Mesh().Members {
						if member.Node.Name == died.name && member.Status == api.MemberAlive {
							return fmt.Errorf("%s does not", m.name)
						}
					}
				}
				return nil
			})
		})
	}
}

// The nodes agree on the homes of keys only when all of them have the report of the new process.
func TestAllNodesGetTheReportOfARestartedNodeAsItJoins(t *testing.T) {
	skipIfShort(t)
	const oneWay = 20 * time.Millisecond
	bubble(t, scenario{seed: 1, nodes: 12, profile: "wan"}, func(w *world) {
		w.net.Delay(oneWay, 0)
		restarted := w.machines[11]
		restarted.stop()
		time.Sleep(5 * time.Second)
		startedAt := time.Now().Truncate(time.Second)
		w.machines[0].process.host.Slow(200 * time.Millisecond) // a distant seed prolongs the start
		near := w.machines[1:11]
		restarted.start()

		listedAs := func(at *machine) api.MeshNode {
			members := at.process.node.Mesh().Members
			return members[slices.IndexFunc(members, func(m api.MeshNode) bool { return m.Node.Name == restarted.name })]
		}
		hasJoined := func(at *machine) bool { return listedAs(at).Status == api.MemberAlive }
		w.took("the node joins", time.Now(), 5*time.Second, func() error {
			if !slices.ContainsFunc(near, hasJoined) {
				return errors.New("no other node lists it as alive")
			}
			return nil
		})
		w.took("all have its report", time.Now(), 3*oneWay, func() error {
			for _, m := range near {
				if listedAs(m).Node.StartedAt.Before(startedAt) {
					return fmt.Errorf("%s does not", m.name)
				}
			}
			return nil
		})
	})
}

// took fails the scenario unless why returns nil at most limit after began.
func (w *world) took(what string, began time.Time, limit time.Duration, why func() error) {
	for err := why(); err != nil; err = why() {
		if time.Since(began) > 10*limit {
			w.log.fail("%s: not after %v: %v", what, time.Since(began), err)
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	took := time.Since(began)
	w.log.logf("%s after %v", what, took)
	if took > limit {
		w.log.fail("%s only after %v, not within %v", what, took, limit)
	}
}
