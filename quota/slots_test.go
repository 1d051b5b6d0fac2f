package quota_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/quota"
)

func slots(n int64) *quota.Limit {
	return &quota.Limit{Name: "l", Slots: n, Hold: quota.HoldAuto, Isolated: 0.5}
}

// acquire takes a slot of node i, and waits for it if necessary.
func (m *mesh) acquire(i int, a quota.Cost) bool {
	d := m.take(i, a)
	if d.Verdict == quota.Wait {
		for m.now <= d.Until+10*ms {
			m.step()
			if got, ok := m.answer(i, d.Ticket); ok {
				return got.Verdict == quota.Allow
			}
		}
		m.tb.Fatal("no answer")
	}
	return d.Verdict == quota.Allow
}

// fill takes n slots at node i, with as many tries as it needs.
func (m *mesh) fill(i int, a quota.Cost, n int) {
	m.tb.Helper()
	for range 100 {
		if n > 0 && m.acquire(i, a) {
			n--
		}
		m.run(10 * ms)
	}
	if n > 0 {
		m.tb.Fatalf("%d slots short", n)
	}
}

func (m *mesh) release(i int, a quota.Cost) {
	if m.engines[i].Release([]quota.Cost{a}) {
		m.poll(i)
	}
}

func TestSlotsInUseNeverExceedTheLimit(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		n := rapid.Int64Range(1, 30).Draw(rt, "slots")
		l := slots(n)
		m := newMesh(t, rapid.IntRange(1, 4).Draw(rt, "nodes"), l)
		if peak := m.useSlotsAtRandom(rt, l); peak > n {
			rt.Errorf("%d in flight of %d", peak, n)
		}
	})
}

func TestUnderPacketLossOnlyTheSharesOfIsolatedNodesExceedTheSlots(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		n := rapid.Int64Range(1, 30).Draw(rt, "slots")
		l := slots(n)
		m := newMesh(t, rapid.IntRange(1, 4).Draw(rt, "nodes"), l)
		m.loss = 0.3
		// Without a lease, a node may use its part of what an isolated one may use.
		// Each node but the home rounds that part up to one slot.
		shares := max(n/2, int64(len(m.engines)-1))
		if peak := m.useSlotsAtRandom(rt, l); peak > n+shares {
			rt.Errorf("%d in flight of %d", peak, n)
		}
	})
}

// useSlotsAtRandom takes and releases slots at random nodes, and returns the most that were in use at once.
func (m *mesh) useSlotsAtRandom(rt *rapid.T, l *quota.Limit) (peak int64) {
	a := ask(l, "acme")
	used := make([]int, len(m.engines))
	var total int64
	for range 150 {
		i := rapid.IntRange(0, len(m.engines)-1).Draw(rt, "node")
		if used[i] > 0 && rapid.IntRange(0, 2).Draw(rt, "free") == 0 {
			m.release(i, a)
			used[i]--
			total--
		} else if m.acquire(i, a) {
			used[i]++
			total++
		}
		peak = max(peak, total)
		m.run(time.Duration(rapid.IntRange(0, 30).Draw(rt, "pause")) * ms)
	}
	return peak
}

func TestSlotsFollowTheLoad(t *testing.T) {
	l := slots(20)
	m := newMesh(t, 3, l)
	a := ask(l, "acme")
	for i := range m.engines {
		got := 0
		for range 100 {
			if m.acquire(i, a) {
				got++
			}
			m.run(5 * ms)
		}
		if got != 20 {
			t.Errorf("node %d got %d of 20 slots", i, got)
		}
		for range got {
			m.release(i, a)
		}
		m.run(500 * ms)
	}
}

// takeAll takes as many slots at node i as it can get within a second or so.
func (m *mesh) takeAll(i int, a quota.Cost) (got int) {
	for denied := 0; denied < 5; m.run(10 * ms) {
		if m.acquire(i, a) {
			got++
		} else {
			denied++
			m.run(200 * ms)
		}
	}
	return got
}

func TestASilentNodeKeepsItsSlotsUntilItsProcessHasEnded(t *testing.T) {
	for offset := range 2 {
		l := slots(10)
		m := newMeshReclaimingAfter(t, 10*time.Minute, 3, l)
		a := ask(l, "acme")
		silent := (m.home(a) + 1 + offset) % 3
		other := (silent + 1) % 3
		m.fill(silent, a, 6)
		m.fill(other, a, 4)
		m.run(5 * time.Second) // requests can take longer than a lease
		m.cut = func(from, to int) bool { return from == silent || to == silent }
		m.run(2 * time.Second)
		if got := m.takeAll(other, a); got != 0 {
			t.Errorf("%d more slots while node %d is silent", got, silent)
		}
		m.setState(silent, quota.Failed)
		m.run(time.Minute)
		if got := m.takeAll(other, a); got != 0 {
			t.Errorf("%d more slots after node %d has failed", got, silent)
		}
		m.setRefused(silent)
		m.run(time.Second)
		if got := m.takeAll(other, a); got != 6 {
			t.Errorf("%d slots came back after the process of node %d has ended, want 6", got, silent)
		}
	}
}

// withRefused returns the members as a node sees them that has found that the process of node i has ended.
func (m *mesh) withRefused(i int) []quota.Member {
	var all []quota.Member
	for j := range m.engines {
		all = append(all, quota.Member{ID: quota.NodeID(j + 1), Incarnation: m.incs[j]})
	}
	all[i].State = quota.Failed
	all[i].Refused = true
	return all
}

// setRefused lets the other nodes find that the process of node i has ended.
func (m *mesh) setRefused(i int) {
	for j, e := range m.engines {
		if j != i {
			e.SetMembers(m.now, m.withRefused(i))
		}
	}
}

func TestStandingSharesNeedNoAnswerAndAddNoSlots(t *testing.T) {
	for busy := range 3 {
		l := slots(60)
		m := newMesh(t, 3, l)
		a := ask(l, "acme")
		quiet := (busy + 1) % 3
		if d := m.take(quiet, a); d.Verdict != quota.Allow {
			t.Fatalf("the first request gets %v", d.Verdict)
		}
		m.release(quiet, a)
		if got := m.takeAll(busy, a); got != 60 {
			t.Errorf("one node got %d of 60 slots", got)
		}
		m.run(2 * time.Minute) // idle keys are deleted meanwhile
		if got := m.takeAll(quiet, a) + m.takeAll((busy+2)%3, a); got != 0 {
			t.Errorf("the other nodes got %d slots beyond the limit", got)
		}
		for range 60 {
			m.release(busy, a)
		}
		m.run(5 * time.Second)
		if d := m.take(quiet, a); d.Verdict != quota.Allow {
			t.Errorf("after the slots were freed, a request gets %v", d.Verdict)
		}
	}
}

func TestARestartOfTheHomeAddsNoSlots(t *testing.T) {
	for _, n := range []int64{4, 14, 20} {
		l := slots(n)
		m := newMesh(t, 3, l)
		a := ask(l, "acme")
		home := m.home(a)
		other := (home + 2) % 3
		m.takeAll((home+1)%3, a)
		m.leave(home)
		got := m.takeAll(other, a)
		m.join(home)
		got += m.takeAll(home, a) + m.takeAll(other, a)
		if got != 0 {
			t.Errorf("%d slots beyond a limit of %d", got, n)
		}
	}
}

func TestARequestAfterAReleasedLeaseWaitsForOneRoundTrip(t *testing.T) {
	l := slots(10)
	m := newMesh(t, 4, l)
	a := ask(l, "acme")
	node := m.notHome(a)
	m.fill(node, a, 1)
	m.release(node, a)
	m.run(3 * time.Second)
	m.delay = func(*rand.Rand) time.Duration { return 150 * ms }
	began := m.now
	if ok := m.acquire(node, a); !ok || m.now-began > 350*ms {
		t.Errorf("admitted = %v after %v, want true after 300 ms", ok, m.now-began)
	}
}

func TestALateAnswerAdmitsAShareOfTheFreeSlots(t *testing.T) {
	for _, c := range []struct {
		slots    int64
		isolated float64
		want     int
	}{
		{120, 0, 0},
		{120, 0.05, 2 + 2}, // the standing share, and the reduced share of the free slots
		{120, 0.5, 8 + 4},  // the second part is at most the node's share of a tenth
		{12, 0.5, 1},
	} {
		l := &quota.Limit{Name: "l", Slots: c.slots, Hold: quota.HoldAuto, Isolated: c.isolated}
		m := newMesh(t, 3, l)
		a := ask(l, "acme")
		m.cut = func(int, int) bool { return true }
		if got := m.takeAll(m.notHome(a), a); got != c.want {
			t.Errorf("limit %d, when_isolated %v: %d slots, want %d", c.slots, c.isolated, got, c.want)
		}
	}
}

func TestConcurrencyLimitOfOneNode(t *testing.T) {
	l := &quota.Limit{Name: "l", Slots: 3, Local: true}
	m := newMesh(t, 1, l)
	a := ask(l, "acme")
	for i := range 5 {
		if got := m.acquire(0, a); got != (i < 3) {
			t.Errorf("slot %d: %v", i, got)
		}
	}
	m.release(0, a)
	if !m.acquire(0, a) {
		t.Error("the slot given back is not there")
	}
}

// Some nodes have found that the crashed node's process has ended, and take a larger standing share than the home
// expects. The home must not take that for a lease of another home, and stop leasing to ask all nodes about it.
func TestAQuietTenantIsAdmittedWhileNodesDisagreeAboutACrash(t *testing.T) {
	l := slots(200)
	m := newMesh(t, 4, l)
	a := ask(l, "acme")
	home := m.home(a)
	informed := (home + 1) % 4
	crashed := (home + 2) % 4
	m.cut = func(from, to int) bool { return from == crashed || to == crashed }
	m.engines[informed].SetMembers(m.now, m.withRefused(crashed))
	m.run(5 * time.Second)
	for i := range 20 {
		for _, node := range []int{informed, home} {
			if !m.acquire(node, a) {
				t.Fatalf("request %d at node %d is rejected", i, node)
			}
			m.release(node, a)
			m.run(200 * ms)
		}
	}
}

// A starting node hears of the other nodes one by one, and may get a report before it knows all of them.
func TestAStartingHomeWaitsForTheNodesThatItIsAboutToMeet(t *testing.T) {
	l := &quota.Limit{Name: "l", Slots: 4, Hold: quota.HoldAuto, Isolated: 0.5}
	m := newMesh(t, 3, l)
	m.delay = func(*rand.Rand) time.Duration { return ms }
	a := ask(l, "client")
	home := m.home(a)
	first := m.notHome(a)
	second := (home + 2) % 3
	view := func(i, without int) {
		var all []quota.Member
		for j := range m.engines {
			if j != without {
				all = append(all, quota.Member{ID: quota.NodeID(j + 1)})
			}
		}
		m.engines[i].SetMembers(m.now, all)
	}
	m.engines[home].SetMembers(m.now, nil)
	view(first, home)
	view(second, home)
	m.run(5 * time.Second)
	for range l.Slots {
		m.decided(second, a)
	}
	view(home, second)
	view(first, -1)
	ticket := m.take(first, a).Ticket
	m.run(40 * ms)
	view(home, -1)
	view(second, -1)
	m.run(time.Second)
	if d, ok := m.answer(first, ticket); !ok || d.Verdict != quota.Deny {
		t.Errorf("a fifth request gets %v (answered: %v), and the limit is 4", d.Verdict, ok)
	}
}

func TestANewHomeDoesNotLetRequestsWaitInVainForASuspectNode(t *testing.T) {
	l := slots(12) // too small for standing shares
	m := newMesh(t, 5, l)
	a := ask(l, "acme")
	home := m.home(a)
	suspect := (home + 1) % 5
	m.cut = func(from, to int) bool { return from == home || to == home || from == suspect || to == suspect }
	states := map[int]quota.MemberState{home: quota.Failed, suspect: quota.Suspect}
	for i := range 5 {
		m.members(i, func(j int) quota.MemberState { return states[j] })
	}
	if !m.acquire((home+2)%5, a) {
		t.Error("the only request of the tenant is rejected")
	}
}

// A round trip takes longer than the period in which a release is repeated.
func TestAnIdleKeyCausesNoTrafficBetweenDistantNodes(t *testing.T) {
	l := slots(200)
	m := newMesh(t, 3, l)
	m.delay = func(*rand.Rand) time.Duration { return 55 * ms }
	a := ask(l, "acme")
	node := m.notHome(a)
	m.fill(node, a, 1)
	m.release(node, a)
	m.run(5 * time.Second)
	sent := 0
	m.cut = func(int, int) bool {
		sent++
		return false
	}
	m.run(5 * time.Second)
	if sent > 0 {
		t.Errorf("the nodes have sent %d datagrams", sent)
	}
}

func TestADepartureDoesNotDelayTheStandingShareOfANewNode(t *testing.T) {
	l := slots(200)
	m := newMesh(t, 4, l)
	m.leave(0)
	m.run(4 * time.Second)
	m.join(0)
	m.run(2500 * ms)
	m.leave(1)
	m.run(time.Second)
	if d := m.take(0, ask(l, "acme")); d.Verdict != quota.Allow {
		t.Errorf("the verdict is %v, want an admission without a wait", d.Verdict)
	}
}

func TestTheLastNodeHasNoStandingShareBesideADrainingNode(t *testing.T) {
	l := slots(40)
	m := newMesh(t, 2, l)
	a := ask(l, "acme")
	m.fill(0, a, 40)
	m.run(2 * time.Second)
	m.engines[0].Retire(m.now)
	m.run(500 * ms)
	if m.acquire(1, a) {
		t.Error("a slot is given out although the draining node uses all of them")
	}
}

// The leaving home hands over its whole lease, which includes spare slots.
func TestTheSpareSlotsOfALeavingHomeDoNotUseUpTheKey(t *testing.T) {
	l := slots(10)
	a := ask(l, "acme")
	for phase := range 10 {
		m := newMesh(t, 2, l)
		home := m.home(a)
		m.fill(home, a, 8)
		m.fill(1-home, a, 2)
		m.run(time.Duration(phase) * 10 * ms)
		for range 3 {
			m.release(home, a)
		}
		m.engines[home].Retire(m.now)
		m.poll(home)
		m.run(15 * ms)
		if !m.acquire(1-home, a) {
			t.Errorf("phase %d: the eighth request is rejected, and the limit is ten", phase)
		}
	}
}

// The new home is told that another node holds slots. That node has given them back, but hears of the new home late.
func TestALearningHomeDoesNotTakeOldHoldingsForAShortage(t *testing.T) {
	l := slots(10)
	m := newMesh(t, 3, l)
	a := ask(l, "acme")
	home := m.home(a)
	m.leave(home)
	m.run(5 * time.Second)
	informed, late := (home+1)%3, (home+2)%3
	m.fill(late, a, 9)
	m.run(2 * time.Second)
	m.cut = func(from, _ int) bool { return from == late }
	for range 9 {
		m.release(late, a)
	}
	m.run(500 * ms)

	m.join(home)
	var tickets []quota.Ticket
	for range 4 {
		d := m.take(informed, a)
		if d.Verdict == quota.Deny {
			t.Fatal("a request is rejected before the new home has heard from all nodes")
		}
		if d.Verdict == quota.Wait {
			tickets = append(tickets, d.Ticket)
		}
		m.run(60 * ms)
	}
	m.cut = func(int, int) bool { return false }
	m.run(time.Second)
	for _, ticket := range tickets {
		if d, _ := m.answer(informed, ticket); d.Verdict != quota.Allow {
			t.Error("a request is rejected although the tenant uses 4 of 10 slots")
		}
	}
}

// The node keeps reporting while its requests wait, so no answer is the answer to its latest report.
func TestAnOlderReportForFewSlotsDoesNotDelayALargerLease(t *testing.T) {
	l := slots(14) // too small for standing shares
	m := newMesh(t, 3, l)
	m.delay = func(*rand.Rand) time.Duration { return 80 * ms }
	a := ask(l, "acme")
	node := m.notHome(a)
	tickets := []quota.Ticket{m.take(node, a).Ticket}
	m.run(30 * ms)
	for range 5 {
		tickets = append(tickets, m.take(node, a).Ticket)
	}
	m.run(200 * ms)
	for i, ticket := range tickets {
		if d, ok := m.answer(node, ticket); !ok || d.Verdict != quota.Allow {
			t.Errorf("request %d has no slot after a round trip", i+1)
		}
	}
}

// With fewer nodes, the limit becomes large enough for standing shares. The home hears of the departure late.
func TestANewStandingShareIsCededIfTheKeyIsUsedUp(t *testing.T) {
	l := slots(15)
	m := newMesh(t, 4, l)
	a := ask(l, "acme")
	home := m.home(a)
	quiet, leaving := (home+1)%4, (home+2)%4
	m.fill(home, a, 15)
	hasLeft := func(j int) quota.MemberState {
		return map[int]quota.MemberState{leaving: quota.Left}[j]
	}
	m.members(quiet, hasLeft)
	m.run(3 * time.Second)
	m.members(home, hasLeft)
	for range 16 {
		m.take(home, a)
		m.run(50 * ms)
	}
	if m.acquire(quiet, a) {
		t.Error("a slot is given out although the home uses all of them")
	}
}

// Requests wait until the new home has heard from all nodes. There is room for them, so no slots are recalled.
func TestANodeKeepsItsStandingShareWhenTheHomeReturns(t *testing.T) {
	l := slots(200)
	a := ask(l, "acme")
	for delay := 5 * ms; delay < 80*ms; delay += 3 * ms {
		m := newMesh(t, 3, l)
		home := m.home(a)
		quiet := (home + 1) % 3
		m.leave(home)
		m.run(5 * time.Second)
		m.delay = func(*rand.Rand) time.Duration { return delay }
		m.join(home)
		for range 20 { // more than a standing share
			m.take((home+2)%3, a)
		}
		m.run(30 * ms)
		for range 50 {
			m.run(10 * ms)
			if m.take(quiet, a).Verdict != quota.Allow {
				t.Fatalf("with a delay of %v, a request within the standing share is not admitted at once", delay)
			}
			m.release(quiet, a)
		}
	}
}

func TestAStandingShareSurvivesTheInquiryOfAHomeThatTakesOverLate(t *testing.T) {
	l := slots(200)
	for offset := range 2 { // one of the two remaining nodes is the new home
		m := newMesh(t, 3, l)
		a := ask(l, "acme")
		gone := m.home(a)
		early := (gone + 1 + offset) % 3
		late := (gone + 2 - offset) % 3
		hasLeft := func(j int) quota.MemberState {
			return map[int]quota.MemberState{gone: quota.Left}[j]
		}
		m.members(early, hasLeft)
		m.run(6 * time.Second)
		m.members(late, hasLeft)
		m.take(late, a)
		m.run(50 * ms)
		if d := m.take(early, a); d.Verdict != quota.Allow {
			t.Errorf("got %v for a request within the standing share of node %d", d.Verdict, early+1)
		}
	}
}

func TestASmallLimitWithoutAWaitAdmitsAClientThatRetries(t *testing.T) {
	l := slots(5)
	l.Hold = 0
	m := newMesh(t, 3, l)
	a := ask(l, "acme")
	for request := range 30 {
		node := request % 3
		if m.acquire(node, a) {
			m.release(node, a)
		} else if request >= 3 { // the first request at each node fetches the lease
			t.Errorf("request %d is rejected, although no slot is in use", request)
		}
		m.run(time.Second)
	}
}

func TestOnlyTheHomeListsAKeyWhoseSlotsAreInUse(t *testing.T) {
	l := slots(20)
	m := newMesh(t, 3, l)
	a := ask(l, "acme")
	m.fill(m.home(a), a, 5)
	m.run(2 * time.Second)
	for i, e := range m.engines {
		isListed := len(slices.Collect(e.Homes(m.now))) > 0
		if isHome := i == m.home(a); isListed != isHome {
			t.Errorf("node %d lists the key: %v, want %v", i+1, isListed, isHome)
		}
	}
}
