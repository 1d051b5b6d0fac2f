package quota_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// The other side never hears of these slots, and would give them out again when it takes the key over.
func TestAHomeThatIsCutOffSoonStopsTakingTheFreeSlots(t *testing.T) {
	for _, afterJoin := range []bool{false, true} {
		l := slots(16)
		m := newMesh(t, 4, l)
		a := ask(l, "acme")
		home := m.home(a)
		m.fill((home+1)%4, a, 3)
		m.fill(home, a, 1)
		if afterJoin {
			m.setState((home+2)%4, quota.Left)
			m.setState((home+2)%4, quota.Alive)
		}
		m.cut = func(from, to int) bool { return from == home || to == home }
		m.run(1600 * ms)
		if got := m.send(home, a, 12, ms); got != 1 {
			t.Errorf("after a join: %v; the home takes %d more slots, want 1, which fills its reduced share", afterJoin, got)
		}
		m.cut = func(int, int) bool { return false }
		m.run(time.Second)
		if got := m.send(home, a, 12, ms); got != 11 {
			t.Errorf("after a join: %v; the home takes %d more slots after the partition, want 11", afterJoin, got)
		}
	}
}

func TestAHomeThatIsCutOffStillAdmitsAQuietTenant(t *testing.T) {
	l := slots(200)
	m := newMesh(t, 7, l)
	a := ask(l, "acme")
	home := m.home(a)
	m.fill((home+1)%7, a, 40)
	m.cut = func(from, to int) bool { return from == home || to == home }
	if got := m.send(home, a, 12, 300*ms); got != 12 {
		t.Errorf("the home admits %d of 12 requests, although its reduced share is 14 slots", got)
	}
}
