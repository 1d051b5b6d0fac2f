package quota_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// newSlowJoin returns a mesh that one node joins. That node knows the others at once, but they take up to gossipTime
// to hear of it. The seed chooses the distance between the nodes.
func newSlowJoin(t *testing.T, l *quota.Limit, gossipTime time.Duration, seed uint64) *batch {
	t.Helper()
	b := newBatch(t, l, 1, 0, seed)
	b.distance = func(int, int) time.Duration { return time.Duration(seed%5) * 20 * ms }
	b.recordTime = []time.Duration{100 * ms, gossipTime}[seed%2]
	joiner := b.joining[0]
	for i := range stayingNodes {
		b.knowsAt[i][joiner] = b.changesAt[joiner] + time.Duration(1+b.rng.Int64N(int64(gossipTime/ms)))*ms
	}
	return b
}

// runIntoJoin runs until a random time within a period after the join.
func (b *batch) runIntoJoin(period time.Duration) {
	b.run(b.changesAt[b.joining[0]] + time.Duration(b.rng.Int64N(int64(period))) - b.now)
}

var kindsOfCharge = map[string]quota.Cost{
	"a request":          {Amount: 1},
	"a plain call":       {Amount: 1, Charge: quota.ChargeCall},
	"a call with a cost": {Amount: 100, Charge: quota.ChargeCall},
	"a reservation":      {Amount: 100, Charge: quota.ChargeReservation},
}

func TestAUsedUpKeyStaysUsedUpWhileGossipAnnouncesANewNode(t *testing.T) {
	for name, kind := range kindsOfCharge {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := daily()
			for seed := range draws(1000) {
				b := newSlowJoin(t, l, time.Second, seed)
				a := ask(l, strconv.FormatUint(seed, 10))
				b.charge(0, a, quota.ChargeReservation, 1000)
				b.runIntoJoin(time.Second)
				node := b.rng.IntN(len(b.engines))
				a.Charge = kind.Charge
				a.Amount = kind.Amount
				most := 0
				if kind.Charge == quota.ChargeIfLeft { // the node may have no record yet, and admit one request ahead
					most = 1
				}
				if got := b.send(node, a, 1+b.rng.IntN(30), 40*ms); got > most {
					t.Errorf("seed %d: node %d admits %d", seed, node, got)
				}
			}
		})
	}
}

func TestNoCostIsLostWhileGossipAnnouncesANewNode(t *testing.T) {
	for name, kind := range kindsOfCharge {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := daily()
			for seed := range draws(1000) {
				b := newSlowJoin(t, l, time.Second, seed)
				a := ask(l, strconv.FormatUint(seed, 10))
				b.charge(0, a, quota.ChargeReservation, 500)
				b.runIntoJoin(time.Second)
				began := b.now
				node := b.rng.IntN(len(b.engines))
				d := b.charge(node, a, kind.Charge, kind.Amount)
				isAdmitted := d.Verdict == quota.Allow
				countsAlways := kind.Charge == quota.ChargeCall && kind.Amount > 1
				if !isAdmitted && (b.now-began < 500*ms || d.RetryAfter > time.Second) {
					t.Errorf("seed %d: node %d rejects it after only %v, for %v", seed, node, b.now-began, d.RetryAfter)
				}
				want := int64(500)
				if isAdmitted || countsAlways {
					want -= kind.Amount
				}
				least := want
				if (!isAdmitted && !countsAlways) || kind.Charge == quota.ChargeIfLeft { // the answer came too late, or both homes got the report
					least -= kind.Amount
				}
				b.run(5 * time.Second)
				if got := b.charge(0, a, quota.ChargeCall, 0).Remaining; got > want || got < least {
					t.Errorf("seed %d: node %d, admitted: %v; %d tokens are left, want %d", seed, node, isAdmitted, got, want)
				}
			}
		})
	}
}

func TestCostsAndRefundsReachTheNewHomeAfterTheirWait(t *testing.T) {
	l := daily()
	for seed := range draws(2000) {
		b := newSlowJoin(t, l, time.Second, seed)
		a := ask(l, strconv.FormatUint(seed, 10))
		b.charge(0, a, quota.ChargeReservation, 500)
		b.runIntoJoin(time.Second)
		node := b.rng.IntN(len(b.engines))
		a.Charge = quota.ChargeCallAlways
		a.Amount = []int64{1200, -300}[b.rng.IntN(2)]
		ticket := b.take(node, a).Ticket
		b.run(time.Duration(b.rng.IntN(1000)) * ms)
		b.engines[node].Cancel(ticket)
		b.poll(node)
		b.run(5 * time.Second)
		b.charge(0, a, quota.ChargeCallAlways, -a.Amount)
		if got := b.charge(0, a, quota.ChargeCall, 0).Remaining; got != 500 {
			t.Errorf("seed %d: %d tokens are left after a cost of %d at node %d was reversed, want 500", seed, got, a.Amount, node)
		}
	}
}

func TestAUsedUpKeyStaysUsedUpWhileItsHomeDeclinesCalls(t *testing.T) {
	l := daily()
	a := ask(l, "acme")
	check := func(t *testing.T, m *mesh, home int) {
		t.Helper()
		if d := m.charge((home+1)%3, a, quota.ChargeCall, 1); d.Verdict != quota.Deny {
			t.Errorf("the call got %v", d.Verdict)
		}
	}
	t.Run("the new home does not know the limit yet", func(t *testing.T) {
		m, home := meshWithoutHome(t, a, l)
		m.charge((home+2)%3, a, quota.ChargeCall, 1000)
		m.join(home)
		m.engines[home].Configure(m.now, nil)
		check(t, m, home)
	})
	t.Run("the farewell is lost", func(t *testing.T) {
		m := newMesh(t, 3, l)
		home := m.home(a)
		m.charge(home, a, quota.ChargeCall, 1000)
		m.cut = func(int, int) bool { return true }
		m.engines[home].Retire(m.now)
		m.poll(home)
		m.run(10 * ms)
		m.cut = func(int, int) bool { return false }
		check(t, m, home)
	})
}

const busyKeys = 200

// busyMesh returns two nodes that have so many used-up keys that a handover needs several datagrams.
func busyMesh(t *testing.T, l *quota.Limit) *mesh {
	t.Helper()
	m := newMesh(t, 2, l)
	for k := range busyKeys {
		m.charge(1, ask(l, strconv.Itoa(k)), quota.ChargeReservation, int64(l.Burst))
	}
	m.run(100 * ms)
	return m
}

func TestUsedUpKeysStayUsedUpWhenAFarewellOvertakesTheirHandover(t *testing.T) {
	for _, l := range []*quota.Limit{daily(), rate("l", 1000.0/60, 1000)} {
		for _, lossTime := range []time.Duration{20 * ms, 400 * ms} {
			m := busyMesh(t, l)
			m.engines[1].Retire(m.now)
			m.poll(1)
			m.inFlight = m.inFlight[len(m.inFlight)-1:] // only the datagram with the farewell arrives
			m.loss = 1
			m.run(lossTime)
			m.loss = 0
			for k := range busyKeys {
				if d := m.charge(0, ask(l, strconv.Itoa(k)), quota.ChargeReservation, 500); d.Verdict != quota.Deny {
					t.Fatalf("at %.2f tokens a second and after %v of loss, key %d got %v", l.Rate, lossTime, k, d.Verdict)
				}
			}
		}
	}
}

func TestAnUnusedKeyIsAdmittedWhileABusyHomeLeaves(t *testing.T) {
	l := daily()
	for name, kind := range kindsOfCharge {
		for seed := range int(draws(100)) {
			m := busyMesh(t, l)
			m.distance = func(int, int) time.Duration { return 35 * ms }
			m.engines[1].Retire(m.now)
			m.poll(1)
			hasExited := seed%2 == 0
			m.cut = func(int, int) bool { return hasExited }
			m.run(time.Duration(seed*seed/7) * ms)
			if d := m.charge(0, ask(l, strconv.Itoa(busyKeys+seed)), kind.Charge, kind.Amount); d.Verdict != quota.Allow {
				t.Errorf("seed %d: %s got %v", seed, name, d.Verdict)
			}
		}
	}
}

func TestACallGoesToTheNewHomeIfTheFormerHomeHasExited(t *testing.T) {
	l := daily()
	a := ask(l, "acme")
	for offset := 1; offset < 3; offset++ {
		m := newMesh(t, 3, l)
		m.distance = func(int, int) time.Duration { return 35 * ms }
		home := m.home(a)
		m.engines[home].Leave(m.now)
		m.poll(home)
		m.cut = func(from, _ int) bool { return from == home }
		if d := m.charge((home+offset)%3, a, quota.ChargeReservation, 100); d.Verdict != quota.Allow {
			t.Errorf("node %d: the first reservation got %v", offset, d.Verdict)
		}
	}
}
