package quota_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

func distantMesh(t *testing.T, nodes int, limits ...*quota.Limit) *mesh {
	t.Helper()
	m := newMesh(t, nodes, limits...)
	m.delay = func(*rand.Rand) time.Duration { return 75 * ms }
	return m
}

func TestAClientFarFromALargeLimitWaitsForNoOtherNode(t *testing.T) {
	for _, l := range []*quota.Limit{rate("5000/h", 5000.0/3600, 5000), rate("60/m", 1, 60), rate("30/d", 30/day, 30)} {
		m := distantMesh(t, 3, l)
		for i := range 12 {
			if d := m.take(i%3, ask(l, "acme")); d.Verdict != quota.Allow {
				t.Errorf("%s: request %d gets %v, want it admitted at once", l.Name, i, d.Verdict)
			}
			m.run(time.Second)
		}
	}
}

func TestOnlyOneRequestOfALargeLimitIsAdmittedAhead(t *testing.T) {
	for burst, want := range map[float64][2]quota.Verdict{30: {quota.Allow, quota.Wait}, 29: {quota.Wait, quota.Wait}} {
		l := rate("l", burst/day, burst)
		m := distantMesh(t, 3, l)
		a := ask(l, "acme")
		node := m.notHome(a)
		if got := [2]quota.Verdict{m.take(node, a).Verdict, m.take(node, a).Verdict}; got != want {
			t.Errorf("a burst of %v on three nodes: got %v, want %v", burst, got, want)
		}
	}
}

// In the long pauses, the node forgets the key and has to go by its records.
func TestOneRequestAtATimeGetsExactlyTheQuota(t *testing.T) {
	for node := range 2 {
		for _, gap := range []time.Duration{0, 100 * ms, time.Second} {
			l := rate("l", 20/day, 20)
			m := distantMesh(t, 2, l)
			admitted := 0
			for i := range 24 {
				if m.decided(node, ask(l, "acme")).Verdict == quota.Allow {
					admitted++
				}
				m.run(gap)
				if i == 9 || i == 21 {
					m.run(time.Second)
					m.exchangeRecords()
					m.run(45 * time.Second)
				}
			}
			if admitted != 20 {
				t.Errorf("node %d, a request every %v: %d are admitted, want 20", node, gap, admitted)
			}
		}
	}
}

func TestARecordOfAUsedUpQuotaReplacesAnOlderAnswer(t *testing.T) {
	l := rate("l", 100/day, 100)
	m := newMesh(t, 2, l)
	a := ask(l, "acme")
	home := m.home(a)
	m.send(1-home, a, 1, ms)
	m.spend(home, a)
	m.exchangeRecords()
	if d := m.decided(1-home, a); d.Verdict != quota.Deny {
		t.Errorf("got %v, want the request to be rejected", d.Verdict)
	}
}

func (m *mesh) wallTime() time.Time { return time.Unix(1e9, 0).Add(m.now) }

// exchangeRecords gives all nodes the new records of all nodes.
func (m *mesh) exchangeRecords() {
	for _, e := range m.engines {
		m.mergeEverywhere(e.NewRecords(m.now, m.wallTime(), 0, 1, nil)...)
	}
}

func (m *mesh) mergeEverywhere(records ...quota.Record) {
	for _, e := range m.engines {
		for _, r := range records {
			e.MergeRecord(m.now, m.wallTime(), r)
		}
	}
}
