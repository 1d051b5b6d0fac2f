package quota_test

import (
	"slices"
	"testing"

	"github.com/meshgw/meshgw/quota"
)

// findCrash tells a node that the address of the first node refuses connections.
func (m *mesh) findCrash(node int, incarnation uint32) {
	all := []quota.Member{{ID: 1, Incarnation: incarnation, State: quota.Failed, Refused: true, Cooperates: true}}
	for i := 1; i < len(m.engines); i++ {
		all = append(all, quota.Member{ID: quota.NodeID(i + 1), Cooperates: true})
	}
	m.engines[node].SetMembers(m.now, all)
	m.poll(node)
}

func TestAllNodesProbeANodeWhoseCrashOneOfThemHasFound(t *testing.T) {
	m := newMesh(t, 5)
	m.findCrash(1, 0)
	m.run(20 * ms)
	for i := 2; i < len(m.engines); i++ {
		if got := m.engines[i].Silent(); !slices.Equal(got, []quota.NodeID{1}) {
			t.Errorf("node %d probes the nodes %v, want node 1", i+1, got)
		}
		m.findCrash(i, 0)
	}
	if len(m.inFlight) > 0 {
		t.Errorf("the nodes that were told of the crash send %d datagrams, want none", len(m.inFlight))
	}
}

func TestTheCrashOfAnEarlierProcessIsIgnored(t *testing.T) {
	m := newMesh(t, 3)
	m.incs[0]++
	m.members(2, func(int) quota.MemberState { return quota.Alive })
	m.findCrash(1, 0)
	m.run(20 * ms)
	if got := m.engines[2].Silent(); len(got) > 0 {
		t.Errorf("the nodes %v are probed, want none", got)
	}
}
