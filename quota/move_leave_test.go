package quota_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

func TestAReportThatOvertakesAFarewellDoesNotEmptyTheBurst(t *testing.T) {
	l := rate("l", 10, 100)
	for _, used := range []int{1, 40} {
		for offset := range 2 { // one of the two remaining nodes is the new home
			m := newMesh(t, 3, l)
			a := ask(l, "acme")
			home := m.home(a)
			user := (home + 1 + offset) % 3
			other := (home + 2 - offset) % 3
			began := m.now
			admitted := m.send(user, a, used, 0)
			m.cut = func(from, to int) bool { return from == home && to == other }
			m.engines[home].Retire(m.now)
			m.poll(home)
			m.run(20 * ms)
			m.cut = func(int, int) bool { return false } // the repeated farewell arrives
			admitted += m.send(user, a, 2, 50*ms)
			admitted += m.send(user, a, 78-used, ms)
			if admitted != 80 {
				t.Errorf("%d used before: node %d admits %d of 80 requests", used, user+1, admitted)
			}
			admitted += m.send(user, a, 200, ms)
			if most := 100 + int(l.Rate*(m.now-began).Seconds()); admitted > most {
				t.Errorf("%d used before: node %d admits %d requests, want at most %d", used, user+1, admitted, most)
			}
		}
	}
}

func TestAKeyStaysUsedUpIfGossipIsFasterThanItsHandover(t *testing.T) {
	l := rate("l", 2, 100)
	for _, before := range []time.Duration{0, 50 * ms} { // requests in this time make the next home a stand-in
		for offset := range 2 { // one of the two remaining nodes is the new home
			m := newMesh(t, 3, l)
			a := ask(l, "acme")
			home := m.home(a)
			user := (home + 1 + offset) % 3
			m.spend(home, a)
			m.run(time.Second)
			m.cut = func(from, to int) bool { return from == home && to != user }
			m.engines[home].Retire(m.now)
			m.poll(home)
			m.run(20 * ms)
			m.cut = func(int, int) bool { return false }
			m.load(before, only(user, 100), a)
			m.setState(home, quota.Left)
			if got := m.send(user, a, 400, ms); got > 6 {
				t.Errorf("node %d admits %d requests, and at most 6 tokens have refilled", user+1, got)
			}
		}
	}
}

func TestUsedUpKeysAreHandedOverBeforeKeysWithLittleUse(t *testing.T) {
	skipLarge(t)
	daily := rate("daily", 1000.0/86400, 1000)
	l := rate("l", 0.5, 30)
	m := newMesh(t, 2, daily, l)
	m.engines[0].NewRecords(m.now, time.Unix(1e9, 0), 0, 1, nil) // sets the wall clock
	for k := range 60_000 {                                      // the first node is the home of more keys than it hands over
		m.take(0, ask(daily, strconv.Itoa(k)))
		m.step()
	}
	var usedUp []quota.Cost
	for k := 0; len(usedUp) < 8; k++ {
		if a := ask(l, strconv.Itoa(k)); m.home(a) == 0 {
			m.send(0, a, 30, 0)
			usedUp = append(usedUp, a)
		}
	}
	m.engines[0].Retire(m.now)
	m.poll(0)
	m.run(20 * ms)
	for _, a := range usedUp {
		if got := m.send(1, a, 30, 0); got > 4 {
			t.Errorf("%d requests are admitted, and at most 4 tokens have refilled", got)
		}
	}
}

func TestANodeThatLeavesWhileItIsCutOffKeepsItsSlotsForTheDrain(t *testing.T) {
	l := slots(12)
	for offset := range 2 {
		m := newMesh(t, 3, l)
		a := ask(l, "acme")
		leaving := (m.home(a) + 1 + offset) % 3
		other := (leaving + 1) % 3
		m.fill(leaving, a, 12)
		m.run(2 * time.Second)
		m.cut = func(from, to int) bool { return from == leaving || to == leaving }
		m.run(3 * time.Second)
		m.engines[leaving].Retire(m.now)
		m.setState(leaving, quota.Left) // gossip has found a way around the cut
		if got := m.send(other, a, 30, time.Second); got != 0 {
			t.Errorf("%d slots are given out while node %d may use all of them", got, leaving+1)
			continue
		}
		m.run(7 * time.Second)
		if got := m.send(other, a, 12, 0); got != 12 {
			t.Errorf("%d slots are given out after the drain of node %d, want 12", got, leaving+1)
		}
	}
}

func TestANodeThatStoodInEarlierTakesOverTheWholeBurst(t *testing.T) {
	l := rate("l", 2, 100)
	a := ask(l, "acme")
	m := newMesh(t, 3, l)
	home := m.home(a)
	m.cut = func(from, to int) bool { return from == home || to == home }
	m.load(5*time.Second, only((home+1)%3, 2), a)
	m.cut = func(int, int) bool { return false }
	m.run(20 * time.Second)
	m.send(home, a, 10, ms)
	m.leave(home)
	if got := m.spend((home+1)%3, a); got < 90 {
		t.Errorf("%d requests are admitted after 10 of 100 tokens were used", got)
	}
}
