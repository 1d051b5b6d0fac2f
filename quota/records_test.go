package quota_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

func daily() *quota.Limit { return rate("daily", 1000.0/86400, 1000) }

// lonely returns the engine of a node without a mesh.
func lonely(l *quota.Limit, id quota.NodeID, incarnation uint32) *quota.Engine {
	e := quota.New(0, quota.Config{Self: id, Incarnation: incarnation, Shards: 1})
	e.Configure(0, []*quota.Limit{l})
	return e
}

// use sends n requests in ten seconds and returns how many are admitted.
func use(e *quota.Engine, from time.Duration, n int, a quota.Cost) (admitted int) {
	var out quota.Output
	for i := range 2000 {
		now := from + time.Duration(i)*5*ms
		if i*n/2000 != (i+1)*n/2000 {
			if d := e.Take(now, []quota.Cost{a}); d.Verdict == quota.Allow {
				admitted++
			}
		}
		e.Poll(now, &out)
		for _, r := range out.Resolved {
			if r.Decision.Verdict == quota.Allow {
				admitted++
			}
		}
	}
	return admitted
}

func TestDailyQuotaSurvivesARestart(t *testing.T) {
	l := daily()
	a := ask(l, "acme")
	wall := time.Unix(1_800_000_000, 0)
	e := lonely(l, 1, 1)
	first := use(e, 0, 700, a)
	records := e.NewRecords(10*time.Second, wall.Add(10*time.Second), 0, 1, nil)
	if len(records) != 1 || records[0].Charged < 650 {
		t.Fatalf("%+v after %d requests", records, first)
	}
	again := lonely(l, 1, 2)
	if !again.MergeRecord(0, wall.Add(time.Minute), records[0]) {
		t.Fatal("a new record was not accepted")
	}
	rest := use(again, 0, 700, a)
	if first+rest < 980 || first+rest > 1020 {
		t.Errorf("%d before and %d after the restart, of 1000", first, rest)
	}
}

func TestDailyQuotaOfANodeSurvivesARestart(t *testing.T) {
	l := daily()
	l.Local = true
	a, wall := ask(l, "acme"), time.Unix(1_800_000_000, 0)
	e := lonely(l, 1, 1)
	use(e, 0, 700, a)
	records := e.LocalRecords(10*time.Second, wall, nil)
	if len(records) != 1 || len(e.NewRecords(10*time.Second, wall, 0, 1, nil)) != 0 {
		t.Fatalf("got the local records %+v, and want none for other nodes", records)
	}
	for away, want := range map[time.Duration]int{time.Minute: 300, 12 * time.Hour: 800, 48 * time.Hour: 1000} {
		again := lonely(l, 1, 2)
		if !again.RestoreLocalRecord(0, wall.Add(away), records[0]) {
			t.Fatal("the record was not accepted")
		}
		if got := use(again, 0, 1200, a); got < want || got > want+2 {
			t.Errorf("%d admitted after %v, want %d", got, away, want)
		}
	}
}

func TestRecordOfAnotherHomeIsChargedOnce(t *testing.T) {
	l := daily()
	a := ask(l, "acme")
	wall := time.Unix(1_800_000_000, 0)
	e := lonely(l, 1, 1)
	first := use(e, 0, 300, a)
	r := quota.Record{Key: a.Key, Limit: recordLimit(t, l, a), Home: 2, Incarnation: 1, Charged: 400, Taken: 400, At: wall}
	if !e.MergeRecord(10*time.Second, wall, r) || e.MergeRecord(10*time.Second, wall, r) {
		t.Fatal("an old record was accepted as new")
	}
	if rest := use(e, 10*time.Second, 900, a); first+rest < 580 || first+rest > 620 {
		t.Errorf("%d and %d admitted, 400 elsewhere, of 1000", first, rest)
	}
}

func TestRecordRefillsByTheWallClock(t *testing.T) {
	l := daily()
	a := ask(l, "acme")
	wall := time.Unix(1_800_000_000, 0)
	r := quota.Record{Key: a.Key, Limit: recordLimit(t, l, a), Home: 2, Charged: 1000, Taken: 1000, At: wall.Add(-12 * time.Hour)}
	e := lonely(l, 1, 1)
	e.MergeRecord(0, wall, r)
	if got := use(e, 0, 900, a); got < 480 || got > 520 {
		t.Errorf("%d admitted half a day after all was taken", got)
	}
	r.At = wall.Add(100 * time.Hour) // from a clock that is ahead
	e = lonely(l, 1, 1)
	e.MergeRecord(0, wall, r)
	if got := use(e, 0, 900, a); got > 5 {
		t.Errorf("%d admitted when all was taken by a clock that is ahead", got)
	}
}

// recordLimit is l in records.
func recordLimit(t *testing.T, l *quota.Limit, a quota.Cost) uint64 {
	t.Helper()
	e := lonely(l, 9, 1)
	use(e, 0, 10, a)
	rs := e.NewRecords(0, time.Unix(1, 0), 0, 1, nil)
	if len(rs) != 1 {
		t.Fatal("no record")
	}
	return rs[0].Limit
}

// A node had leased a token when the quota was lowered, so the pool is in debt.
func TestATokenThatWasUsedAsAQuotaWasLoweredCountsWhenItIsRaised(t *testing.T) {
	quotaOf := func(amount float64) *quota.Limit { return rate("l", amount/86400, amount) }
	m := newMesh(t, 3, quotaOf(20))
	a := ask(m.limits[0], "client")
	node := m.notHome(a)
	change := func(amount float64) {
		m.change(quotaOf(amount))
		a = ask(m.limits[0], "client")
	}
	m.fill(node, a, 9)
	m.acquire(node, a)
	change(5)
	m.run(time.Second)
	m.acquire(node, a)
	m.engines[node] = quota.New(m.now, quota.Config{Self: quota.NodeID(node + 1)}) // it crashes
	change(17)
	m.run(10 * time.Second)
	if got := m.spend(m.home(a), a); got != 7 {
		t.Errorf("%d more requests are admitted after 10 of 17", got)
	}
}

func TestANewHomeNeedNotAskForALongQuotaThatIsInUse(t *testing.T) {
	l := rate("l", 20.0/86400, 20)
	a := ask(l, "acme")
	m, home := meshWithoutHome(t, a, l)
	m.send((home+1)%3, a, 8, 10*ms)
	m.join(home)
	m.engines[home].NewRecords(m.now, time.Unix(1e9, 0), 0, 1, nil) // sets the wall clock
	m.poll((home + 1) % 3)
	m.poll((home + 2) % 3)
	m.run(20 * ms)
	m.cut = func(int, int) bool { return true }
	if got := m.send(home, a, 20, ms); got != 12 {
		t.Errorf("%d requests are admitted of a quota of 20 after 8 were used, want 12", got)
	}
}

// A new node can get the handover of a key before it has fetched the records of the mesh.
func TestOldRecordsAreNotChargedAfterAHandoverThatIncludesThem(t *testing.T) {
	l := rate("l", 20.0/86400, 20)
	a := ask(l, "acme")
	m, home := meshWithoutHome(t, a, l)
	wallTime := time.Unix(1e9, 0)
	old := quota.Record{Key: a.Key, Limit: l.RecordID(), Home: 99, Charged: 6, Taken: 6, At: wallTime.Add(-time.Minute)}
	for _, e := range m.engines {
		e.MergeRecord(m.now, wallTime, old)
	}
	m.send((home+1)%3, a, 2, 10*ms)
	m.join(home)
	m.engines[home].NewRecords(m.now, wallTime, 0, 1, nil) // sets the wall clock
	m.send(home, a, 1, 0)
	m.engines[home].MergeRecord(m.now, wallTime, old)
	if got := m.spend(home, a); got != 11 {
		t.Errorf("%d requests are admitted of a quota of 20 after 9 were used, want 11", got)
	}
}

func TestAHomeCountsAllThatTheOtherSideOfAPartitionHasUsed(t *testing.T) {
	l := daily()
	a := ask(l, "acme")
	m := newMesh(t, 3, l)
	home := m.home(a)
	m.members(home, func(int) quota.MemberState { return quota.Failed })
	m.run(40 * time.Second)
	m.charge(home, a, quota.ChargeReservation, 100)
	m.members(home, func(int) quota.MemberState { return quota.Alive })
	wall := time.Unix(1_800_000_000, 0)
	other := quota.NodeID(m.notHome(a) + 1)
	m.engines[home].MergeRecord(m.now, wall, quota.Record{Key: a.Key, Limit: l.RecordID(), Home: other, Charged: 600, Taken: 600, At: wall})
	m.run(15 * time.Second)
	if got := m.charge(home, a, quota.ChargeCall, 0).Remaining; got != 300 {
		t.Errorf("%d of 1,000 tokens are left after the sides have used 100 and 600", got)
	}
}

func TestTheUseOfBothSidesOfAPartitionSurvivesARestart(t *testing.T) {
	l := daily()
	a := ask(l, "acme")
	for _, recordsArriveAfter := range []time.Duration{0, time.Second} { // before or after the handover
		m := &changingMesh{batch: batch{mesh: newMesh(t, 3, l)}}
		m.gossipAllRecords()
		home := m.home(a)
		other := (home + 1) % 3
		m.cut = func(from, to int) bool { return from == home || to == home }
		m.members(home, func(int) quota.MemberState { return quota.Failed })
		m.setState(home, quota.Failed)
		m.run(15 * time.Second)
		m.charge(home, a, quota.ChargeReservation, 100)
		m.charge(other, a, quota.ChargeReservation, 300)
		m.engines[home].NewRecords(m.now, m.wallTime(), 0, 1, nil)
		m.cut = func(int, int) bool { return false }
		for i := range m.engines {
			m.members(i, func(int) quota.MemberState { return quota.Alive })
		}
		m.run(recordsArriveAfter)
		m.gossipAllRecords()
		m.run(10 * time.Second)
		m.gossipAllRecords()
		saved := m.engines[home].Records(nil)
		for i := range m.engines {
			m.incs[i]++
		}
		for i := range m.engines {
			m.boot(i)
			for _, r := range saved {
				m.engines[i].MergeRecord(m.now, m.wallTime(), r)
			}
		}
		m.run(4 * time.Second)
		if got := m.charge(home, a, quota.ChargeCall, 0).Remaining; got != 600 {
			t.Errorf("records arrive after %v: %d of 1,000 tokens are left after the sides have used 100 and 300", recordsArriveAfter, got)
		}
	}
}

// A node reports a request of a long quota up to 300 ms after it has admitted it.
func TestRequestsJustBeforeAMoveAreCountedOnce(t *testing.T) {
	l := rate("l", 40.0/86400, 40)
	for seed := range uint64(200) {
		joins := int(seed / 12 % 2)
		b := newBatch(t, l, joins, 1-joins, seed)
		a := ask(l, strconv.FormatUint(seed, 10))
		b.run(b.changesAt[stayingNodes] - 100*ms - time.Duration(b.rng.IntN(300))*ms - b.now)
		for node := range stayingNodes {
			b.take(node, a)
		}
		b.run(4 * time.Second)
		b.gossipRecords(b.engines[stayingNodes])
		if got := b.spend(0, a); got != 38 {
			t.Errorf("seed %d, %d joins: %d more requests are admitted after 2 of 40", seed, joins, got)
		}
	}
}
