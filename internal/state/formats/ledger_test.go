package formats_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
)

func (s *schema) ledger(t *testing.T) {
	now := ledger.Now{Wall: time.Date(2027, 1, 15, 0, 0, 0, 0, time.UTC)}
	month := billing.MonthAt(now.Wall)
	used := func(amount int64) []ledger.Entry { return []ledger.Entry{{Limit: 1, Amount: amount}} }
	l := ledger.New(ledger.Process{ID: 7, Node: 8, Incarnation: 1, Name: "eu-1", StartedAt: 1}, 10)
	l.Beat(now)
	l.Seal(now, month, used(5))
	now.Elapsed = time.Minute
	l.Fold(now)
	l.Seal(now, month, used(1))
	must(t, l.Merge(now, []byte{6 << 3, 1})) // the era of a node of 0.9.0 that awaits its opening balance
	l.Open(map[billing.Month][]ledger.Entry{month: used(70)})
	change, err := l.ExtraChange(now, month, 3, 5000)
	must(t, err)
	must(t, l.Merge(now, change))
	m := s.decode(t, "Ledger", l.Snapshot(now))
	if name, amount := at(m, "processes", "name").String(), at(m, "extras", "amount").Uint(); name != "eu-1" || amount != 5000 {
		t.Errorf("got the node %q and the extra amount %d, want eu-1 and 5000", name, amount)
	}
}
