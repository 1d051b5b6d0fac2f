package sim

import (
	"errors"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// joinLater replaces a node of a healthy mesh with a node that starts alone, and joins later.
func (tr *traffic) joinLater(r *rand.Rand) {
	if tr.oneIn(r, nodeStopped) == nil {
		tr.stopNode(r)
	}
	m := tr.oneIn(r, nodeStopped)
	hasSeed := slices.Contains(tr.model.now().nodes[:tr.seeds()], nodeServing)
	if m == nil || !hasSeed || !tr.wasHealthy(time.Now(), time.Now()) {
		return
	}
	tr.startAlone(m, r.IntN(2) == 0)
	tr.pass(time.Duration(r.Int64N(int64(40 * time.Second))))
	tr.join(m)
}

// startAlone starts a node with an empty disk that reaches no other node. A seed starts without addresses to join, and
// can get a route of its own. The other nodes join it when they find it, as with "serf join". Any other node has seeds
// that are silent.
func (tr *traffic) startAlone(m *machine, withRoute bool) {
	tr.emptyDisk(m)
	tr.change(func(t *truth) { t.unjoined[m.index] = true })
	isSeed := m.index < tr.seeds()
	m.noSeeds = isSeed
	m.start()
	m.noSeeds = false
	tr.log.logf("%s runs alone", m.name)
	tr.pass(6 * time.Second) // longer than a node waits for its seeds
	if !isSeed || !withRoute {
		return
	}
	route := routetable.Route{
		Name: "lone", Match: []routetable.Match{{Path: "/lone"}}, Respond: &routetable.Respond{Status: http.StatusOK},
	}
	if err := tr.applyAt(m, &routetable.Spec{Routes: []routetable.Route{route}}, api.ApplyOptions{}); err != nil {
		tr.log.fail("%s gets no route of its own: %v", m.name, err)
	}
	tr.pass(time.Second)
}

// join connects a node that runs alone. The node gets clients once it serves the route table of the mesh.
func (tr *traffic) join(m *machine) {
	tr.log.logf("%s can reach the mesh", m.name)
	tr.change(func(t *truth) {
		t.unjoined[m.index] = false
		t.nodes[m.index] = nodeStarting
	})
	tr.within(time.Minute, m.name+" has joined", func() error {
		if m.process.stopped() {
			return errors.New("it is not ready")
		}
		for _, other := range tr.up() {
			if !other.process.stopped() && other.process.node.Table().Digest() != m.process.node.Table().Digest() {
				return errors.New(other.name + " serves another table")
			}
		}
		return nil
	})
	tr.change(func(t *truth) { t.nodes[m.index] = nodeServing })
}

func TestANodeThatStartsAloneResetsNoQuotaWhenItJoins(t *testing.T) {
	const seed, other = 0, 2
	for name, c := range map[string]struct {
		newcomer  int
		withRoute bool
		clock     time.Duration
	}{
		"an empty node":                       {newcomer: seed},
		"an empty node whose clock is behind": {newcomer: seed, clock: -time.Hour},
		"a node with a route":                 {newcomer: seed, withRoute: true},
		"a node whose seeds are silent":       {newcomer: other},
	} {
		t.Run(name, func(t *testing.T) {
			withTraffic(t, 1, distantRegions(64), func(tr *traffic) {
				const member = 1
				var objects routetable.Spec
				addLimit(&objects, dailyLimit(5), "")
				if err := tr.applyAt(tr.machines[member], &objects, api.ApplyOptions{}); err != nil {
					tr.log.fail("the limit is not applied: %v", err)
				}
				m := tr.machines[c.newcomer]
				tr.stop(m)
				tr.pass(warmUp)
				if got := tr.admittedDaily(member); got != 5*dailyUsers {
					tr.log.fail("%d requests are admitted before the join, want %d", got, 5*dailyUsers)
				}
				m.clock.Store(int64(c.clock))
				tr.startAlone(m, c.withRoute)
				tr.pass(30 * time.Second)
				tr.join(m)
				m.clock.Store(0)
				if got := tr.admittedDaily(member) + tr.admittedDaily(c.newcomer); got > 0 {
					tr.log.fail("%d more requests are admitted after the join", got)
				}
			})
		})
	}
}

// dailyUsers is large enough that each node is the home of some users.
const dailyUsers = 12

// admittedDaily sends six requests of each user to the route of dailyLimit, and returns how many were admitted.
func (tr *traffic) admittedDaily(node int) (admitted int) {
	for i := range 6 * dailyUsers {
		user := "X-User: " + strconv.Itoa(i%dailyUsers)
		if tr.send(request{node: node, path: "/daily", headers: []string{user}}).status == http.StatusOK {
			admitted++
		}
	}
	return admitted
}
