package quota_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

func byStatus(l *quota.Limit) *quota.Limit {
	l.Refunds = true
	return l
}

func charging(a quota.Cost, charge quota.Charge) quota.Cost {
	a.Charge = charge
	return a
}

func TestOtherNodesCanUseARefund(t *testing.T) {
	for _, test := range []struct {
		name string
		rate float64
		took time.Duration
	}{
		{"quick failure under a long quota", 1e-6, 0},
		{"slow failure under a long quota", 1e-6, 2 * time.Minute},
		{"failure under a limit per minute", 5.0 / 60, 0},
	} {
		for node := range 3 {
			t.Run(fmt.Sprintf("%s at node %d", test.name, node), func(t *testing.T) {
				l := byStatus(rate("l", test.rate, 5))
				m := newMesh(t, 3, l)
				a := ask(l, "acme")
				if got := m.send(node, a, 5, 50*ms); got != 5 {
					t.Fatalf("%d requests were admitted, want 5", got)
				}
				m.run(test.took)
				for range 3 {
					m.take(node, charging(a, quota.ChargeBack))
				}
				m.run(2 * time.Second)
				if got := m.send((node+1)%3, a, 5, 50*ms); got != 3 {
					t.Errorf("%d requests were admitted after 3 refunds", got)
				}
			})
		}
	}
}

func TestARefundDoesNotUndoAnEditOfTheLimit(t *testing.T) {
	before := byStatus(rate("l", 1e-6, 2))
	after := byStatus(rate("l", 1e-6, 100))
	before.Local = true
	after.Local = true
	m := newMesh(t, 1, before)
	m.take(0, ask(before, "acme"))
	m.change(after)
	m.take(0, ask(after, "acme"))
	if d := m.take(0, charging(ask(before, "acme"), quota.ChargeBack)); d.Limit != after || d.Remaining != 99 {
		t.Errorf("got %d left of %v, want 99 of the new limit", d.Remaining, d.Limit.Burst)
	}
}

// mayGuess checks a limit on guesses in the same steps as the data plane.
func (m *mesh) mayGuess(node int, a quota.Cost) bool {
	if m.take(node, charging(a, quota.ChargeNothing)).Verdict == quota.Allow {
		return true
	}
	d := m.take(node, a)
	for ticket := d.Ticket; d.Verdict == quota.Wait; m.step() {
		if answer, ok := m.answer(node, ticket); ok {
			d = answer
		}
	}
	if d.Verdict == quota.Allow {
		m.take(node, charging(a, quota.ChargeBack))
	}
	return d.Verdict == quota.Allow
}

func TestGuessesAtAllNodesStayNearTheLimit(t *testing.T) {
	const nodes, length = 5, 2 * time.Minute
	for _, l := range []*quota.Limit{rate("hour", 10.0/3600, 10), rate("minute", 10.0/60, 10), rate("second", 2, 1)} {
		for _, gap := range []time.Duration{50 * ms, 900 * ms} {
			t.Run(fmt.Sprintf("per %s, every %v", l.Name, gap), func(t *testing.T) {
				m := newMesh(t, nodes, byStatus(l))
				a := ask(l, "192.0.2.7")
				guesses := 0.0
				for i, end := 0, m.now+length; m.now < end; i++ {
					if m.mayGuess(i%nodes, a) {
						m.take(i%nodes, charging(a, quota.ChargeAlways))
						guesses++
					}
					m.run(gap)
				}
				// This mesh has no records, so each node guesses once before it knows the count.
				if most := l.Burst + l.Rate*length.Seconds() + nodes; guesses < l.Burst || guesses > most {
					t.Errorf("%v guesses were checked, want at most %.0f", guesses, most)
				}
			})
		}
	}
}

func TestAValidClientIsAdmittedAsSoonAsAGuessHasRefilled(t *testing.T) {
	l := byStatus(rate("l", 5.0/60, 5))
	m := newMesh(t, 3, l)
	a := ask(l, "192.0.2.7")
	node := m.notHome(a)
	for m.mayGuess(node, a) {
		m.take(node, charging(a, quota.ChargeAlways))
	}
	m.run(14 * time.Second)
	for i := range 100 {
		if !m.mayGuess(node, a) {
			t.Fatalf("request %d was rejected", i)
		}
		m.run(50 * ms)
	}
}

func TestLooksLeaseNothing(t *testing.T) {
	l := byStatus(rate("l", 1, 1))
	m := newMesh(t, 5, l)
	look := charging(ask(l, "192.0.2.7"), quota.ChargeNothing)
	for i := range 2000 {
		if m.take(i%5, look).Verdict != quota.Allow {
			t.Fatalf("look %d was denied", i)
		}
		m.step()
	}
}

func TestALookStartsFromTheRecords(t *testing.T) {
	l := byStatus(rate("l", 10.0/3600, 10))
	m := newMesh(t, 3, l)
	a := ask(l, "192.0.2.7")
	home := m.home(a)
	m.send(home, a, 10, 50*ms)
	wall := time.Unix(1e9, 0)
	other := m.notHome(a)
	for _, r := range m.engines[home].NewRecords(m.now, wall, 0, 1, nil) {
		m.engines[other].MergeRecord(m.now, wall, r)
	}
	if m.mayGuess(other, a) {
		t.Error("a node that has never seen the key allows another guess")
	}
}
