package quota_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// reserve asks a node for a reservation that needs 10 tokens and takes 400.
func (m *mesh) reserve(node int, a quota.Cost) quota.Decision {
	a.Deposit = 390
	return m.charge(node, a, quota.ChargeReservation, 10)
}

func TestADepositIsTakenEvenIntoDebt(t *testing.T) {
	for _, isLocal := range []bool{false, true} {
		for node := range 3 {
			t.Run(fmt.Sprint("local ", isLocal, ", node ", node), func(t *testing.T) {
				l := daily()
				l.Local = isLocal
				l.Reserves = true
				a := ask(l, "acme")
				m := newMesh(t, 3, l)
				for _, want := range []int64{600, 200, 0} {
					if d := m.reserve(node, a); d.Verdict != quota.Allow || d.Deposit != 390 || d.Remaining != want {
						t.Fatalf("got %+v, want the deposit and %d left", d, want)
					}
				}
				if d := m.reserve(node, a); d.Verdict != quota.Deny || d.Deposit != 0 || d.RetryAfter > 10*time.Second {
					t.Errorf("got %+v, want a rejection until the refunds", d)
				}
				if d := m.charge(node, a, quota.ChargeCallAlways, -350); d.Remaining != 150 {
					t.Errorf("%d tokens are left after a refund, want 150", d.Remaining)
				}
			})
		}
	}
}

func TestAnOlderHomeGetsNoDeposit(t *testing.T) {
	l := daily()
	a := ask(l, "acme")
	m := newMesh(t, 3, l)
	home := m.home(a)
	node := (home + 1) % 3
	var members []quota.Member
	for i := range 3 {
		members = append(members, quota.Member{ID: quota.NodeID(i + 1), Incarnation: m.incs[i], LacksDeposits: i == home})
	}
	m.engines[node].SetMembers(m.now+m.offset[node], members)
	if d := m.reserve(node, a); d.Verdict != quota.Allow || d.Deposit != 0 || d.Remaining != 990 {
		t.Errorf("got %+v, want no deposit and 990 left", d)
	}
}

func TestADepositCountsOnceIfTheHomeAnswersLate(t *testing.T) {
	for name, isLost := range map[string]bool{"the call is late": false, "the call is lost": true} {
		t.Run(name, func(t *testing.T) {
			l := daily()
			l.Reserves = true
			a := ask(l, "acme")
			m := newMesh(t, 3, l)
			home := m.home(a)
			node := (home + 1) % 3
			m.charge(node, a, quota.ChargeReservation, 100)
			if isLost {
				m.cut = func(from, to int) bool { return to == home }
			} else {
				m.distance = func(from, to int) time.Duration { return 400 * ms }
			}
			if d := m.reserve(node, a); d.Verdict != quota.Allow || d.Deposit != 390 {
				t.Fatalf("got %+v, want the deposit", d)
			}
			m.cut = func(from, to int) bool { return false }
			m.distance = nil
			for end := m.now + 10*time.Second; m.now < end; {
				m.step()
			}
			if d := m.charge(home, a, quota.ChargeReservation, 1); d.Remaining != 499 {
				t.Errorf("%d tokens are left, want 499", d.Remaining)
			}
		})
	}
}
