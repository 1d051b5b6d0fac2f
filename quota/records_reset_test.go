package quota_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

func (m *mesh) reset(a quota.Cost) quota.Record {
	reset := m.engines[0].NewReset(m.wallTime(), a.Limit, a.Key)
	m.mergeEverywhere(reset)
	return reset
}

func TestAResetGivesOnlyItsKeyTheWholeBurst(t *testing.T) {
	local := rate("scope node", 5/day, 5)
	local.Local = true
	for _, l := range []*quota.Limit{rate("per day", 5/day, 5), rate("per minute", 0.1, 5), dailyWithoutWait(5), local} {
		for node := range 2 {
			m := newMesh(t, 2, l)
			a, other := ask(l, "acme"), ask(l, "beta")
			m.send(node, other, 8, 50*ms)
			whole := m.send(node, a, 8, 50*ms)
			for range 2 {
				m.exchangeRecords()
				reset := m.reset(a)
				if got := m.send(node, a, 8, 50*ms); got != whole || got < 3 {
					t.Errorf("%s, node %d: %d requests are admitted after a reset, want %d", l.Name, node, got, whole)
				}
				m.mergeEverywhere(reset)
			}
			if got := m.send(node, a, 1, ms) + m.send(node, other, 1, ms); got > 0 {
				t.Errorf("%s, node %d: %d requests are admitted after a repeated message or for another key", l.Name, node, got)
			}
		}
	}
}

func TestAResetForgivesAnOverdraft(t *testing.T) {
	l := daily()
	m := newMesh(t, 2, l)
	a := ask(l, "acme")
	node := m.notHome(a)
	m.call(node, a, 1800)
	m.reset(a)
	if d := m.call(node, a, 1000); d.Verdict != quota.Allow {
		t.Errorf("got %+v, want the whole burst", d)
	}
}

func TestANewHomeCountsOnlyTheUseSinceAReset(t *testing.T) {
	l := daily()
	a := ask(l, "acme")
	before := time.Unix(1e9, 0)
	first := lonely(l, 1, 1)
	use(first, 0, 900, a)
	old := first.NewRecords(10*time.Second, before, 0, 1, nil)[0]
	reset := first.NewReset(before.Add(-time.Minute), l, a.Key) // the clock is behind
	first.MergeRecord(10*time.Second, before, reset)
	use(first, 10*time.Second, 300, a)
	since := first.NewRecords(20*time.Second, before, 0, 1, nil)[0]
	since.Home = 3 // it would otherwise replace the old record

	for _, records := range [][]quota.Record{{old, reset, since}, {reset, since, old}, {since, old, reset}} {
		next := lonely(l, 2, 1)
		for _, r := range records {
			next.MergeRecord(0, before.Add(time.Second), r)
		}
		if got := use(next, 0, 1000, a); got < 699 || got > 700 { // the last request before the reset is charged after it
			t.Errorf("%d requests are admitted after %+v, want 700", got, records)
		}
	}
}
