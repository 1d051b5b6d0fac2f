package sim

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// A node that was cut off tells the others that its peers have failed. They believe it until each peer has refuted it.
func TestAGatewayKeepsItsRequestsWhenAnotherNodeDeclaresItFailed(t *testing.T) {
	skipIfShort(t)
	const client, accuser, gateway = 0, 1, 2
	const near, far = time.Millisecond / 2, 80 * time.Millisecond
	s := &shape{
		regions: []string{"ap", "eu"}, profile: "lan", largeMesh: 64,
		nodes:   []place{client: {0, "10.0.0.1"}, accuser: {0, "10.0.0.2"}, gateway: {1, "10.0.0.3"}},
		servers: []place{{1, "10.1.1.1"}},
		latency: [][]time.Duration{{near, far}, {far, near}},
	}
	withTraffic(t, 1, s, func(tr *traffic) {
		var objects routetable.Spec
		v := &service{name: "remote"}
		tr.addService(&objects, v)
		if err := tr.applyAt(tr.machines[client], &objects, api.ApplyOptions{}); err != nil {
			tr.log.fail("the upstream is not applied: %v", err)
		}
		tr.pass(warmUp)
		tr.model.begin()
		tr.repeat(generator(1, "client"), 50*time.Millisecond, func(*rand.Rand) {
			tr.clients.Go(func() { tr.judgeFailover(v, tr.send(v.request(client))) })
		})
		for range 5 {
			tr.isolateUntilItAccuses(tr.machines[accuser], tr.machines[gateway])
			tr.pass(10 * time.Second)
		}
		close(tr.done)
		tr.clients.Wait()
	})
}

// isolateUntilItAccuses cuts a node off, and reconnects it as soon as it has marked the other node as failed.
func (tr *traffic) isolateUntilItAccuses(accuser, accused *machine) {
	tr.change(func(t *truth) { t.isolated[accuser.index] = true })
	tr.within(time.Minute, accuser.name+" marks "+accused.name+" as failed", func() error {
		isAccused := func(m api.MeshNode) bool { return m.Node.Name == accused.name && m.Status == api.MemberFailed }
		if !slices.ContainsFunc(accuser.process.node.Mesh().Members, isAccused) {
			return errors.New("it has not")
		}
		return nil
	})
	tr.change(func(t *truth) { t.isolated[accuser.index] = false })
}
