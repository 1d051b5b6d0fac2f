package sim

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// TestLoadsWhileAMeshBecomesLargeAndSmall checks that each node counts once, whether it tells its loads to all or to
// reporters, while nodes come and go.
func TestLoadsWhileAMeshBecomesLargeAndSmall(t *testing.T) {
	skipIfShort(t)
	bubble(t, scenario{seed: 1, nodes: 9, regions: []string{"us", "eu", "us"}}, func(w *world) {
		ctx, cancel := w.ask()
		defer cancel()
		doc := `{"upstreams":[{"name":"a","max_connections":100,"endpoints":[{"url":"http://127.0.0.1:1","region":"us"}]}],` +
			`"routes":[{"name":"a","match":[{"path":"/"}],"upstream":"a"}]}`
		if _, err := w.machines[0].process.client.Apply(ctx, []byte(doc), api.ApplyOptions{}); err != nil {
			w.log.fail("the table is not applied: %v", err)
			return
		}
		w.within(30*time.Second, "eu knows the room of 6 nodes", w.roomIn("us", 6))
		rng := rand.New(rand.NewPCG(1, 0))
		for _, killed := range [][]int{{0, 2, 3}, {5}, {6, 8, 1}} { // 6, 5 and 2 nodes are left, with 3, 2 and 0 in us
			for _, i := range killed {
				w.machines[i].kill(rng)
			}
			w.within(slowestDetection, "all have noticed the deaths", w.noneSeesTheDead)
			w.within(10*time.Second, "eu knows the room of the others", w.roomIn("us", 0))
			for range 100 {
				time.Sleep(100 * time.Millisecond)
				if err := w.roomIn("us", 0)(); err != nil {
					w.log.fail("later: %v", err)
					return
				}
			}
		}
		w.settle()
		w.within(30*time.Second, "eu knows the room of all", w.roomIn("us", 6))
	})
}

// slowestDetection is how long two nodes can take to notice that the three others have died. memberlist then doubts its
// own health, so a probe takes up to 6.4 s, and a dead node can be the last of two rounds of four probes. A suspicion
// that no other node confirms lasts 19.2 s.
const slowestDetection = 75 * time.Second

// noneSeesTheDead returns an error if a running node lists more live members than there are.
func (w *world) noneSeesTheDead() error {
	up := w.up()
	for _, m := range up {
		alive := 0
		for _, member := range m.process.node.Mesh().Members {
			if member.Status == api.MemberAlive {
				alive++
			}
		}
		if alive > len(up) {
			return fmt.Errorf("%s sees %d nodes alive, not %d", m.name, alive, len(up))
		}
	}
	return nil
}

const roomOfOne = 970 // requests/s with 100 connections

// roomIn returns an error if a node elsewhere does not know the capacity of a region with so many nodes; 0 = those that run.
func (w *world) roomIn(region string, nodes int) func() error {
	return func() error {
		if nodes == 0 {
			for _, m := range w.up() {
				if m.config().Node.Region == region {
					nodes++
				}
			}
		}
		for _, m := range w.up() {
			if m.config().Node.Region == region {
				continue
			}
			room := 0.
			for _, u := range m.process.node.Status().Upstreams {
				for _, r := range u.Regions {
					if r.Region == region {
						room += r.Room
					}
				}
			}
			if want := float64(nodes * roomOfOne); room < want-1 || room > want+1 {
				return fmt.Errorf("%s counts on %v requests/s in %s, not %v", m.name, room, region, want)
			}
		}
		return nil
	}
}
