package quota_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// charge sends a cost to a node, and returns the decision as soon as there is one.
func (m *mesh) charge(node int, a quota.Cost, how quota.Charge, cost int64) quota.Decision {
	a.Charge = how
	a.Amount = cost
	d := m.take(node, a)
	for ticket, decided := d.Ticket, d.Verdict != quota.Wait; !decided; d, decided = m.answer(node, ticket) {
		m.step()
	}
	return d
}

func TestARejectedReservationCostsNothing(t *testing.T) {
	for name, change := range map[string]func(*quota.Limit){
		"at the home": func(*quota.Limit) {},
		"at a node":   func(l *quota.Limit) { l.Local = true },
	} {
		for node := range 3 {
			t.Run(fmt.Sprint(name, ", from node ", node), func(t *testing.T) {
				l := rate("tokens", 100_000.0/86400, 100_000)
				change(l)
				m := newMesh(t, 3, l)
				for i, step := range []callStep{{60_000, quota.Allow, 40_000}, {60_000, quota.Deny, 0}, {40_000, quota.Allow, 0}} {
					d := m.charge(node, ask(l, "acme"), quota.ChargeReservation, step.cost)
					if d.Verdict != step.want || d.Remaining != step.remaining {
						t.Errorf("step %d: %v with %d left, want %+v", i, d.Verdict, d.Remaining, step)
					}
				}
			})
		}
	}
}

func TestARefundSurvivesARestart(t *testing.T) {
	l := daily()
	a := ask(l, "acme")
	wall := time.Unix(1_800_000_000, 0)
	before := lonely(l, 1, 1)
	after := lonely(l, 1, 2)
	for _, step := range []quota.Cost{{Amount: 900, Charge: quota.ChargeReservation}, {Amount: -800, Charge: quota.ChargeCallAlways}} {
		before.Take(0, []quota.Cost{{Limit: l, Key: a.Key, Amount: step.Amount, Charge: step.Charge}})
		for _, r := range before.NewRecords(0, wall, 0, 1, nil) {
			after.MergeRecord(0, wall, r)
		}
	}
	d := after.Take(0, []quota.Cost{{Limit: l, Key: a.Key, Amount: 1, Charge: quota.ChargeReservation}})
	if d.Remaining != 899 {
		t.Errorf("%d tokens are left after the restart, want 899", d.Remaining)
	}
}

func TestAHomeThatHasJustJoinedDoesNotGiveOutReservedTokensAgain(t *testing.T) {
	for name, l := range map[string]*quota.Limit{"a day": daily(), "a minute": rate("l", 1000.0/60, 1000)} {
		for offset := range 3 {
			t.Run(fmt.Sprint(name, ", at node ", offset), func(t *testing.T) {
				a := ask(l, "acme")
				m, home := meshWithoutHome(t, a, l)
				if d := m.charge((home+1)%3, a, quota.ChargeReservation, 600); d.Verdict != quota.Allow {
					t.Fatalf("the first reservation got %v", d.Verdict)
				}
				m.join(home)
				for _, step := range []callStep{{cost: 600, want: quota.Deny}, {cost: 400, want: quota.Allow}} {
					if d := m.charge((home+offset)%3, a, quota.ChargeReservation, step.cost); d.Verdict != step.want {
						t.Errorf("a reservation of %d got %v, want %v", step.cost, d.Verdict, step.want)
					}
				}
			})
		}
	}
}

func TestAReservationFollowsItsKeyWhenTheHomeLeaves(t *testing.T) {
	for offset := 1; offset < 3; offset++ { // one of these nodes becomes the home
		l := daily()
		a := ask(l, "acme")
		m := newMesh(t, 3, l)
		m.delay = func(*rand.Rand) time.Duration { return 10 * ms }
		home := m.home(a)
		m.charge(home, a, quota.ChargeReservation, 600)
		m.engines[home].Retire(m.now)
		m.poll(home)
		if d := m.charge((home+offset)%3, a, quota.ChargeReservation, 600); d.Verdict != quota.Deny {
			t.Errorf("node %d: a reservation of 600 got %v, although only 400 are left", offset, d.Verdict)
		}
	}
}

// overdraw charges 1,500 tokens to a limit of 1,000. A reservation of 300 among them is still open.
func (m *mesh) overdraw(node int, a quota.Cost) {
	m.charge(node, a, quota.ChargeReservation, 300)
	m.charge(node, a, quota.ChargeCallAlways, 1200)
}

func TestAnOverdraftMovesWithItsKey(t *testing.T) {
	for name, l := range map[string]*quota.Limit{"a day": daily(), "a minute": rate("l", 1000.0/60, 1000)} {
		a := ask(l, "acme")
		check := func(t *testing.T, m *mesh, node int) {
			t.Helper()
			m.run(100 * ms)
			m.charge(node, a, quota.ChargeCallAlways, -300)
			m.run(2 * time.Second)
			if d := m.charge(node, a, quota.ChargeReservation, 10); d.Verdict != quota.Deny {
				t.Errorf("a reservation got %v, although 1,200 of 1,000 tokens are used", d.Verdict)
			}
			m.charge(node, a, quota.ChargeCallAlways, -300)
			if d := m.charge(node, a, quota.ChargeReservation, 90); d.Verdict != quota.Allow {
				t.Errorf("a reservation of 90 got %v, although only 900 of 1,000 tokens are used", d.Verdict)
			}
		}
		t.Run(name+", the home leaves", func(t *testing.T) {
			m := newMesh(t, 3, l)
			home := m.home(a)
			m.overdraw(home, a)
			m.engines[home].Retire(m.now)
			m.poll(home)
			check(t, m, (home+1)%3)
		})
		t.Run(name+", a new home joins", func(t *testing.T) {
			m, home := meshWithoutHome(t, a, l)
			m.overdraw((home+1)%3, a)
			m.join(home)
			check(t, m, (home+1)%3)
		})
	}
}

func TestAnOverdraftSurvivesARestart(t *testing.T) {
	l := daily()
	a := ask(l, "acme")
	wall := time.Unix(1_800_000_000, 0)
	before := lonely(l, 1, 1)
	after := lonely(l, 1, 2)
	for _, cost := range []int64{1100, 400} {
		before.Take(0, []quota.Cost{{Limit: l, Key: a.Key, Amount: cost, Charge: quota.ChargeCallAlways}})
		for _, r := range before.NewRecords(0, wall, 0, 1, nil) {
			after.MergeRecord(0, wall, r)
		}
	}
	reservation := []quota.Cost{{Limit: l, Key: a.Key, Amount: 1, Charge: quota.ChargeReservation}}
	for _, step := range []struct {
		at   time.Duration
		want quota.Verdict
	}{{0, quota.Deny}, {11 * time.Hour, quota.Deny}, {13 * time.Hour, quota.Allow}} {
		if d := after.Take(step.at, reservation); d.Verdict != step.want {
			t.Errorf("%v after the restart, a reservation got %v, want %v", step.at, d.Verdict, step.want)
		}
	}
}

func TestANodeAdmitsOneReservationWithoutAnAnswer(t *testing.T) {
	l := daily()
	a := ask(l, "acme")
	m := newMesh(t, 3, l)
	node := m.notHome(a)
	m.cut = func(int, int) bool { return true }
	for i, want := range []quota.Verdict{quota.Allow, quota.Deny} {
		if d := m.charge(node, a, quota.ChargeReservation, 100); d.Verdict != want {
			t.Errorf("reservation %d got %v, want %v", i+1, d.Verdict, want)
		}
	}
}

func TestAReservationIsAdmittedAndChargedOnceWhenDatagramsAreLost(t *testing.T) {
	l := rate("l", 6000.0/86400, 6000)
	m := newMesh(t, 4, l)
	m.distance = func(int, int) time.Duration { return 30 * ms }
	m.loss = 0.02
	for k := range 300 {
		a := ask(l, strconv.Itoa(k))
		a.Charge = quota.ChargeReservation
		a.Amount = 1900
		for i := range 4 {
			if got := m.acquire(i, a); got != (i < 3) {
				t.Errorf("key %d: reservation %d of 1,900 tokens is admitted: %v", k, i+1, got)
			}
		}
	}
}

func TestOneReservationIsAdmittedWhileTheHomeDoesNotAnswer(t *testing.T) {
	l := rate("l", 6000.0/86400, 6000)
	a := ask(l, "acme")
	m := newMesh(t, 4, l)
	node := m.notHome(a)
	m.cut = func(int, int) bool { return true }
	a.Charge = quota.ChargeReservation
	a.Amount = 1000
	if got := m.send(node, a, 5, 300*ms); got != 1 {
		t.Errorf("%d reservations are admitted, want 1", got)
	}
}

// After a second without answers, the node reports to a stand-in.
func TestUnusedKeysGetAReservationWhileTheirHomeIsPaused(t *testing.T) {
	l := rate("l", 500, 30000)
	m := newMesh(t, 4, l)
	m.cut = func(from, to int) bool { return from == 3 || to == 3 }
	for k := range 80 {
		a := ask(l, strconv.Itoa(k))
		a.Charge = quota.ChargeReservation
		a.Amount = 5000
		if !m.acquire(0, a) {
			t.Errorf("key %d: the first reservation is rejected", k)
		}
	}
}

func TestAHomeStillGetsCallsAfterItsOwnLeaseHasExpired(t *testing.T) {
	l := daily()
	other := rate("other", 100, 100)
	m := newMesh(t, 2, l, other)
	leased := ask(other, "acme")
	caller := m.home(leased)
	home := 1 - caller
	a := ask(l, "0")
	for k := 1; m.home(a) != home; k++ {
		a = ask(l, strconv.Itoa(k))
	}
	m.charge(home, a, quota.ChargeCallAlways, 1200)
	m.load(time.Second, func(int) float64 { return 20 }, leased)
	m.cut = func(int, int) bool { return true }
	m.send(caller, leased, 40, 50*ms)
	m.cut = func(int, int) bool { return false }
	if d := m.charge(caller, a, quota.ChargeCall, 0); d.Verdict != quota.Deny {
		t.Errorf("the check of an overdrawn key got %v", d.Verdict)
	}
}
