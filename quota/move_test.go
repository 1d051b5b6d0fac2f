package quota_test

import (
	"math"
	"strconv"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// meshWithoutHome returns a mesh of three nodes after the home of a has left.
func meshWithoutHome(t *testing.T, a quota.Cost, limits ...*quota.Limit) (m *mesh, home int) {
	t.Helper()
	m = newMesh(t, 3, limits...)
	home = m.home(a)
	m.leave(home)
	m.run(4 * time.Second)
	return m, home
}

// leave lets node i leave the mesh and hand over its keys.
func (m *mesh) leave(i int) {
	m.engines[i].Leave(m.now)
	m.poll(i)
	m.run(100 * ms)
	m.engines[i] = quota.New(m.now, quota.Config{Self: quota.NodeID(i + 1)}) // alone
	m.setState(i, quota.Left)
}

// join starts node i again.
func (m *mesh) join(i int) {
	m.incs[i]++
	m.boot(i)
	m.setState(i, quota.Alive)
}

// setState sets the state of node i in the membership of the others.
func (m *mesh) setState(i int, state quota.MemberState) {
	for j := range m.engines {
		if j != i {
			m.members(j, func(k int) quota.MemberState {
				if k == i {
					return state
				}
				return quota.Alive
			})
		}
	}
}

// spend takes all tokens at node i and returns how many there were.
func (m *mesh) spend(i int, a quota.Cost) (taken int) {
	for {
		before := taken
		taken += len(m.load(200*ms, only(i, 1000), a))
		if taken == before {
			return taken
		}
	}
}

func TestNewKeyHasItsBurstAfterAJoin(t *testing.T) {
	l := rate("l", 10.0/60, 10)
	a := ask(l, "acme")
	m, home := meshWithoutHome(t, a, l)
	m.join(home)
	m.run(20 * ms)
	if got := m.spend((home+1)%3, a); got != 10 {
		t.Errorf("%d admitted, want 10", got)
	}
}

func TestNewKeyHasItsBurstWhileAMeshStarts(t *testing.T) {
	l := rate("l", 10.0/60, 10)
	a := ask(l, "acme")
	m := newMesh(t, 3, l)
	for i := range m.engines {
		m.incs[i]++
		m.boot(i)
	}
	for i := range m.engines {
		m.setState(i, quota.Alive)
	}
	if got := m.send(m.home(a), a, 20, ms); got != 10 {
		t.Errorf("%d admitted, want 10", got)
	}
}

func TestUsageIsKeptWhenTheHomeChanges(t *testing.T) {
	checkUsageIsKept(t, rate("l", 10.0/60, 10))
}

// The new home does not have to wait for the records, which are only written every few seconds.
func TestALongQuotaIsKeptWhenTheHomeChanges(t *testing.T) {
	checkUsageIsKept(t, rate("l", 10.0/86400, 10))
}

func TestUsageBeyondALoweredQuotaIsKeptWhenTheHomeChanges(t *testing.T) {
	daily := func(amount float64) *quota.Limit { return rate("l", amount/86400, amount) }
	a := ask(daily(10), "acme")
	m := newMesh(t, 3, a.Limit)
	for _, e := range m.engines {
		e.NewRecords(m.now, time.Unix(1e9, 0), 0, 1, nil) // sets the wall clock
	}
	home := m.home(a)
	user := (home + 1) % 3
	m.spend(user, a)
	m.change(daily(4))
	m.run(time.Second)
	m.leave(home)
	m.spend(user, ask(m.limits[0], "acme"))
	m.change(daily(15))
	if got := m.spend(user, ask(m.limits[0], "acme")); got != 5 {
		t.Errorf("%d admitted of a quota of 15 after 10 were used, want 5", got)
	}
}

// The home charges the requests when it answers again, so the record of a stand-in would count them twice.
func TestALongQuotaHasNoStandIn(t *testing.T) {
	l := rate("l", 5000.0/86400, 5000)
	a := ask(l, "acme")
	m := newMesh(t, 3, l)
	home := m.home(a)
	m.cut = func(from, to int) bool { return from == home || to == home }
	admitted := len(m.load(5*time.Second, only((home+1)%3, 20), a))
	var records []quota.Record
	for _, e := range m.engines {
		records = e.NewRecords(m.now, time.Unix(1e9, 0), 0, 1, records)
	}
	if admitted == 0 || len(records) > 0 {
		t.Errorf("after %d requests, the records are %+v", admitted, records)
	}
}

// While a partition heals, one node can take the home for failed although the next node knows better.
func TestUseOfALongQuotaCountsOnceIfItIsFirstReportedToTheWrongNode(t *testing.T) {
	wall := time.Unix(1_800_000_000, 0)
	for _, l := range []*quota.Limit{rate("daily", 5000.0/86400, 5000), monthly("monthly", 5000)} {
		a := ask(l, "acme")
		a.Key = new(quota.Secret).KeyAt(l, []byte("acme"), wall)
		for distance := 1; distance <= 3; distance++ {
			m := newMesh(t, 4, l)
			for _, e := range m.engines {
				e.NewRecords(m.now, wall, 0, 1, nil) // a monthly quota needs the date
			}
			home := m.home(a)
			mistaken := (home + distance) % 4
			m.members(mistaken, func(node int) quota.MemberState {
				if node == home {
					return quota.Failed
				}
				return quota.Alive
			})
			admitted := m.send(mistaken, a, 20, 50*ms)
			m.run(time.Second)
			m.members(mistaken, func(int) quota.MemberState { return quota.Alive })
			m.run(10 * time.Second)
			var charged int64
			for _, e := range m.engines {
				for _, r := range e.NewRecords(m.now, wall, 0, 1, nil) {
					charged += r.Charged
				}
			}
			if l.Monthly { // it has no lasting records
				charged = int64(math.Round(m.engines[home].Used(m.now, wall, l, a.Key)))
			}
			if admitted == 0 || charged != int64(admitted) {
				t.Errorf("%s: the nodes have charged %d tokens for %d requests at node %d", l.Name, charged, admitted, mistaken)
			}
		}
	}
}

func checkUsageIsKept(t *testing.T, l *quota.Limit) {
	t.Helper()
	a := ask(l, "acme")
	m, home := meshWithoutHome(t, a, l)
	if got := m.spend((home+1)%3, a); got != 10 {
		t.Fatalf("%d admitted, want 10", got)
	}
	for _, move := range []struct {
		name string
		do   func(int)
	}{{"join", m.join}, {"leave", m.leave}, {"second join", m.join}} {
		move.do(home)
		m.run(50 * ms)
		if got := m.spend((home+1)%3, a); got > 1 {
			t.Errorf("%d admitted after a %s, of a limit that is used up", got, move.name)
		}
	}
}

// A node that joins may not know the sender of a handover yet, and datagrams get lost:
// so handovers are sent several times.
func TestRepeatedHandoverIsChargedOnce(t *testing.T) {
	l := rate("l", 10.0/60, 10)
	a := ask(l, "acme")
	for name, fate := range map[string]struct {
		lost  time.Duration // for how long nothing arrives
		twice bool
	}{"first lost": {100 * ms, false}, "two lost": {500 * ms, false}, "each twice": {0, true}} {
		m, home := meshWithoutHome(t, a, l)
		m.spend((home+1)%3, a)
		m.run(30 * time.Second) // five tokens refill
		m.join(home)
		until := m.now + fate.lost
		m.cut = func(int, int) bool { return m.now < until }
		for end := m.now + 2*time.Second; m.now < end; {
			if fate.twice {
				m.inFlight = append(m.inFlight, m.inFlight...)
			}
			m.step()
		}
		if got := len(m.load(2*time.Second, only((home+1)%3, 1000), a)); got < 3 || got > 6 { // one lease does not take the whole pool
			t.Errorf("%s: %d admitted, want 5", name, got)
		}
	}
}

// A crashed home can't hand over.
func TestPoolStartsEmptyAfterTheHomeCrashed(t *testing.T) {
	l := rate("l", 10.0/60, 10)
	a := ask(l, "acme")
	m := newMesh(t, 3, l)
	home := m.home(a)
	if got := m.spend((home+1)%3, a); got != 10 {
		t.Fatalf("%d admitted, want 10", got)
	}
	m.cut = func(from, to int) bool { return from == home || to == home }
	m.setState(home, quota.Failed)
	if got := m.spend((home+1)%3, a); got > 2 {
		t.Errorf("%d admitted of a limit that is used up", got)
	}
}

func TestHandoverIncludesRefilledTokens(t *testing.T) {
	l := rate("l", 1, 10)
	a := ask(l, "acme")
	m, home := meshWithoutHome(t, a, l)
	m.spend((home+1)%3, a)
	m.run(4500 * ms)
	m.join(home)
	m.run(100 * ms)
	if got := len(m.load(200*ms, only((home+1)%3, 1000), a)); got < 4 || got > 5 {
		t.Errorf("%d admitted, want 4 or 5", got)
	}
}

// A node may be the home of 200,000 keys, and requests wait for what Poll does.
func TestKeysMoveInSmallSteps(t *testing.T) {
	const keys = 20_000
	l := rate("l", 1, 10)
	e, asks := singleNode(keys, l)
	now := warmUp(e, asks)
	if got := e.Stats().Homes; got != keys {
		t.Fatalf("home of %d keys", got)
	}
	e.SetMembers(now, []quota.Member{{ID: 1}, {ID: 2}})
	var out quota.Output
	polls, next := 0, now
	for left := keys; next == now && polls < 1000; polls++ {
		next = e.Poll(now, &out)
		if after := e.Stats().Homes; left-after > keys/8 {
			t.Fatalf("%d keys moved at once", left-after)
		} else {
			left = after
		}
	}
	if left := e.Stats().Homes; left > keys*6/10 {
		t.Errorf("still home of %d keys after %d calls", left, polls)
	}
}

func TestARestartedHomeIsNotAvoidedForTheSilenceOfItsEarlierProcess(t *testing.T) {
	l := rate("l", 10, 10)
	a := ask(l, "client")
	for silence := 200 * ms; silence < 2*time.Second; silence += 100 * ms {
		m := newMesh(t, 3, l)
		home := m.home(a)
		node := m.notHome(a)
		m.cut = func(_, to int) bool { return to == home }
		m.load(silence, only(node, 20), a)
		m.leave(home)
		m.cut = func(int, int) bool { return false }
		m.run(10 * time.Second)
		m.join(home)
		for i := range 8 {
			if !m.acquire(node, a) {
				t.Errorf("after a silence of %v, request %d of a burst of 10 is rejected", silence, i+1)
			}
		}
	}
}

func TestABurstIsNotRefilledAgainWhenACrashedHomeReturns(t *testing.T) {
	l := rate("l", 30.0/60, 30)
	a := ask(l, "acme")
	m := newMesh(t, 3, l)
	home := m.home(a)
	user := (home + 1) % 3
	m.spend(home, a)
	m.cut = func(from, to int) bool { return from == home || to == home }
	m.setRefused(home)
	if got := len(m.load(5*time.Second, only(user, 100), a)); got == 0 {
		t.Fatal("no request is admitted after the crash")
	}
	m.cut = func(int, int) bool { return false }
	m.join(home)
	m.run(5 * time.Second)
	if got := m.spend(user, a); got > 4 { // the rate has refilled three tokens
		t.Errorf("%d more requests are admitted after the return of the home", got)
	}
}

func TestTheCrashOfAHomeLetsALimitPerMinuteBeExceededByATenthAtMost(t *testing.T) {
	l := rate("l", 1, 60)
	a := ask(l, "acme")
	m := newMesh(t, 3, l)
	home := m.home(a)
	m.spend(home, a)
	m.cut = func(from, to int) bool { return from == home || to == home }
	m.setRefused(home)
	const refilled, tenth = 10, 7 // in ten seconds; of the burst and the refilled tokens
	if got := len(m.load(10*time.Second, only((home+1)%3, 100), a)); got > refilled+tenth {
		t.Errorf("%d requests are admitted in ten seconds, want at most %d", got, refilled+tenth)
	}
}

// The interim home does not know the count, but the home that was cut off still has it.
func TestABurstIsNotChargedTwiceWhenAPartitionEnds(t *testing.T) {
	l := rate("l", 1, 60)
	a := ask(l, "acme")
	m := newMesh(t, 3, l)
	home := m.home(a)
	user := (home + 1) % 3
	m.send(user, a, 30, 10*ms)
	m.cut = func(from, to int) bool { return from == home || to == home }
	m.setState(home, quota.Failed)
	m.members(home, func(int) quota.MemberState { return quota.Failed })
	m.send(user, a, 15, 300*ms)
	m.cut = func(int, int) bool { return false }
	for i := range 3 {
		m.members(i, func(int) quota.MemberState { return quota.Alive })
	}
	m.run(20 * time.Second)
	if got := m.send(user, a, 25, 10*ms); got != 25 {
		t.Errorf("%d of 25 requests are admitted after the partition", got)
	}
}

func TestAQuietClientHasItsBurstWhenACrashedHomeReturns(t *testing.T) {
	l := rate("l", 1, 60)
	a := ask(l, "acme")
	m := newMesh(t, 3, l)
	home := m.home(a)
	user := (home + 1) % 3
	m.cut = func(from, to int) bool { return from == home || to == home }
	m.setRefused(home)
	m.send(user, a, 3, 1500*ms)
	m.cut = func(int, int) bool { return false }
	m.join(home)
	m.send(user, a, 10, 1500*ms)
	if got := m.send(user, a, 40, 10*ms); got != 40 {
		t.Errorf("%d of 40 requests are admitted after the return of the home", got)
	}
}

// A tiny part of the token has refilled by the time of the handover.
func TestASingleUseOfALongQuotaIsKeptWhenTheHomeLeaves(t *testing.T) {
	l := rate("l", 5.0/86400, 5)
	a := ask(l, "acme")
	m := newMesh(t, 3, l)
	for _, e := range m.engines {
		e.NewRecords(m.now, time.Unix(1e9, 0), 0, 1, nil) // sets the wall clock
	}
	home := m.home(a)
	user := (home + 1) % 3
	m.send(user, a, 1, time.Second)
	m.leave(home)
	if got := m.spend(user, a); got != 4 {
		t.Errorf("%d requests are admitted of a quota of 5 after one was used, want 4", got)
	}
}

func TestAQuietClientOfALargeRateLimitDoesNotWaitWhileItsHomeReturns(t *testing.T) {
	l := rate("l", 1000, 1000)
	a := ask(l, "acme")
	m := newMesh(t, 3, l)
	home := m.home(a)
	m.leave(home)
	m.run(5 * time.Second)
	m.distance = func(int, int) time.Duration { return 60 * ms }
	m.join(home)
	for request := range 50 {
		if d := m.take((home+1)%3, a); d.Verdict != quota.Allow {
			t.Fatalf("got %v for request %d", d.Verdict, request)
		}
		m.run(15 * ms)
	}
}

// The new home has not written or received any record before the handover.
func TestTheLastRecordOfAFormerHomeIsNotChargedAfterItsHandover(t *testing.T) {
	l := rate("l", 20.0/86400, 20)
	a := ask(l, "acme")
	m := newMesh(t, 2, l)
	home := m.home(a)
	other := m.notHome(a)
	wall := func() time.Time { return time.Unix(1e9, 0).Add(m.now) }
	m.engines[other].NewRecords(m.now, wall(), 0, 1, nil)
	m.send(other, a, 10, 50*ms)
	m.engines[home].Leave(m.now) // it keeps running while it drains
	m.poll(home)
	m.send(other, a, 1, 2*time.Second)
	m.engines[other].NewRecords(m.now, wall(), 0, 1, nil)
	m.run(10 * time.Second) // records that have ended are deleted
	for _, r := range m.engines[home].NewRecords(m.now, wall(), 0, 1, nil) {
		m.engines[other].MergeRecord(m.now, wall(), r)
	}
	if got := m.spend(other, a); got != 9 {
		t.Errorf("%d admitted of a quota of 20 after 11 were used, want 9", got)
	}
}

// The new nodes know each other before the former home has heard of the second one.
func TestACountReachesItsHomeWhenTwoNodesJoinTogether(t *testing.T) {
	l := rate("l", 0.5, 30)
	for k := range 24 {
		m := newMesh(t, 3, l)
		a := ask(l, "c"+strconv.Itoa(k))
		m.leave(1)
		m.leave(2)
		m.members(0, func(int) quota.MemberState { return quota.Left })
		m.run(5 * time.Second)
		m.spend(0, a)
		began := m.now
		m.run(2 * time.Second)
		m.incs = []uint32{0, 1, 1}
		m.boot(1)
		m.boot(2)
		m.members(0, func(i int) quota.MemberState { return map[int]quota.MemberState{2: quota.Left}[i] })
		m.poll(0)
		m.run(250 * ms)
		m.members(0, func(int) quota.MemberState { return quota.Alive })
		m.run(6 * time.Second)
		admitted := m.spend(m.home(a), a)
		if refilled := int(l.Rate * (m.now - began).Seconds()); admitted < refilled-1 || admitted > refilled+1 {
			t.Errorf("key %d: %d more requests are admitted, want the %d that have refilled", k, admitted, refilled)
		}
	}
}

// The former home's answer is still on its way when the node first reports to the new home.
func TestABurstJustBeforeAJoinIsChargedOnce(t *testing.T) {
	l := rate("l", 8, 32)
	a := ask(l, "acme")
	for joinAfter := 100 * ms; joinAfter < 400*ms; joinAfter += 10 * ms {
		for offset := 1; offset <= 2; offset++ {
			m, home := meshWithoutHome(t, a, l)
			m.distance = func(int, int) time.Duration { return 50 * ms }
			joinAt := m.now + joinAfter
			m.afterStep = func() {
				if m.now == joinAt {
					m.cut = func(int, int) bool { return false }
					m.join(home)
				}
			}
			node := (home + offset) % 3
			if got := m.send(node, a, 24, 0) + m.send(node, a, 4, 100*ms); got != 28 {
				t.Errorf("join after %v: node %d admits %d of 28 requests", joinAfter, node, got)
			}
		}
	}
}
