package quota_test

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// findCrash tells a node that the address of the first node refuses connections.
func (m *mesh) findCrash(node int) {
	all := []quota.Member{{ID: 1, State: quota.Failed, Refused: true}}
	for i := 1; i < len(m.engines); i++ {
		all = append(all, quota.Member{ID: quota.NodeID(i + 1)})
	}
	m.engines[node].SetMembers(m.now, all)
	m.poll(node)
}

func TestAllNodesLearnOfACrashInTwoRoundsOfProbes(t *testing.T) {
	m := newMesh(t, 60)
	m.findCrash(1)
	if len(m.inFlight) > 25 {
		t.Errorf("the node that finds the crash sends %d datagrams, want at most 25", len(m.inFlight))
	}
	told := map[int]bool{1: true}
	for range 2 {
		m.run(20 * ms)
		for i, e := range m.engines {
			if slices.Equal(e.Silent(), []quota.NodeID{1}) {
				told[i] = true
				m.findCrash(i)
			}
		}
	}
	if len(told) != 59 {
		t.Errorf("%d of 59 nodes know of the crash", len(told))
	}
}

func TestTheCrashOfAnEarlierProcessIsIgnored(t *testing.T) {
	m := newMesh(t, 3)
	m.incs[0]++
	m.members(2, func(int) quota.MemberState { return quota.Alive })
	m.findCrash(1)
	m.run(20 * ms)
	if got := m.engines[2].Silent(); len(got) > 0 {
		t.Errorf("the nodes %v are probed, want none", got)
	}
}

func TestABurstIsNotRefilledWhenACrashedMajorityReturns(t *testing.T) {
	l := rate("l", 0.5, 30)
	a := ask(l, "acme")
	for _, undetected := range []time.Duration{0, 5 * time.Second} { // in that time, the survivor becomes a stand-in
		m := newMesh(t, 3, l)
		survivor := m.notHome(a)
		m.spend(m.home(a), a)
		began := m.now
		m.cut = func(int, int) bool { return true }
		admitted := len(m.load(undetected, only(survivor, 100), a))
		m.members(survivor, func(int) quota.MemberState { return quota.Failed })
		admitted += len(m.load(7*time.Second, only(survivor, 100), a))
		m.cut = func(int, int) bool { return false }
		crashed := []int{(survivor + 1) % 3, (survivor + 2) % 3}
		for _, i := range crashed {
			m.incs[i]++
		}
		for _, i := range crashed {
			m.boot(i)
		}
		m.members(survivor, func(int) quota.MemberState { return quota.Alive })
		m.run(4 * time.Second)
		admitted += m.spend(crashed[0], a)
		if most := 3 + int(l.Rate*(m.now-began).Seconds()); admitted > most {
			t.Errorf("undetected for %v: %d more requests are admitted, want at most %d", undetected, admitted, most)
		}
	}
}

func TestABurstIsNotRefilledWhenCrashedNodesReturnOneByOne(t *testing.T) {
	const nodes = 5
	l := rate("l", 0.5, 30)
	for k := range 12 { // some keys move several times
		m := newMesh(t, nodes, l)
		a := ask(l, "c"+strconv.Itoa(k))
		survivor := m.notHome(a)
		m.spend(m.home(a), a)
		began := m.now
		running := []int{survivor}
		state := func(i int) quota.MemberState {
			if slices.Contains(running, i) {
				return quota.Alive
			}
			return quota.Failed
		}
		m.cut = func(from, to int) bool { return state(from) == quota.Failed || state(to) == quota.Failed }
		m.members(survivor, state)
		admitted := len(m.load(7*time.Second, only(survivor, 100), a))
		for len(running) < nodes {
			next := (survivor + len(running)) % nodes
			running = append(running, next)
			m.restartAlone(next)
			for _, i := range running {
				m.members(i, state)
				m.poll(i)
			}
			admitted += len(m.load(time.Second, only(survivor, 100), a))
		}
		m.run(4 * time.Second)
		admitted += m.spend(m.home(a), a)
		if most := 3 + int(l.Rate*(m.now-began).Seconds()); admitted > most {
			t.Errorf("key %d: %d more requests are admitted, want at most %d", k, admitted, most)
		}
	}
}

func TestAnUnusedBurstIsKeptWhenTheHomeRestartsInGoodOrder(t *testing.T) {
	l := rate("l", 1, 60)
	a := ask(l, "acme")
	m := newMesh(t, 3, l)
	m.placeInRegions()
	m.leave(m.home(a))
	m.joinGradually(m.home(a))
	if got := m.send(m.notHome(a), a, 48, 20*ms); got != 48 {
		t.Errorf("%d of 48 requests were admitted", got)
	}
}

// leaveOut makes a node unreachable, and removes it from the lists of members.
func (m *mesh) leaveOut(node int) {
	m.cut = func(from, to int) bool { return from == node || to == node }
	var members []quota.Member
	for i := range m.engines {
		if i != node {
			members = append(members, quota.Member{ID: quota.NodeID(i + 1), Incarnation: m.incs[i]})
		}
	}
	for i, e := range m.engines {
		e.SetMembers(m.now, members)
		m.next[i] = m.now
	}
}

func TestARemovedNodeLosesItsSlotsAfterTheKeyHasMoved(t *testing.T) {
	l := slots(8)
	a := ask(l, "acme")
	m, home := meshWithoutHome(t, a, l)
	for _, removed := range []int{(home + 1) % 3, (home + 2) % 3} {
		m.fill(removed, a, 8)
		m.run(time.Second)
		m.cut = func(from, to int) bool { return from == removed || to == removed }
		m.join(home)
		m.run(5 * time.Second)
		m.leaveOut(removed)
		m.run(5 * time.Second)
		if got := m.send(home, a, 8, ms); got != 8 {
			t.Errorf("%d slots are free after the removal of node %d, want 8", got, removed)
		}
		m, _ = meshWithoutHome(t, a, l)
	}
}
