package statement

import (
	"github.com/meshgw/meshgw/quota/ledger"
)

// Credits have no count of their own. A row draws them by the same rule by which it would bill overage, so a balance
// is derived from the statements alone.

// MayDraw reports whether the row pays for its excess with credits. An overage cap takes precedence.
func (r *Row) MayDraw() bool { return r.Credits && r.Overage == 0 }

// Drawn returns the credits that the row has drawn: what it has used beyond its quota and its extra amount.
func (r *Row) Drawn() int64 {
	if !r.MayDraw() {
		return 0
	}
	return r.excess()
}

// plenty is more than any quota and extra amount together, and leaves room for adding up rows.
const plenty = 1 << 56

// A Forecast says how the draws of a month depend on the count of one slot, while all other counts stay as they are.
// It therefore remains valid while that slot is used.
type Forecast struct {
	MayDraw bool // as in Row
	Others  Draw // what the month would have if the slot had no count

	// Free is the count up to which the slot adds nothing to the draws of Others.
	Free int64
}

// Forecast returns the forecast for a slot that has a heading. funds has the results of Fund for the tenant's IDs.
func (s *Sheet) Forecast(slot ledger.Slot, funds []uint64) (f Forecast) {
	used, hasSum := s.Sums[slot]
	s.Sums[slot] = 0
	f.Others = DrawOf(s.Bill().Rows, funds)
	s.Sums[slot] = plenty
	rows := s.Bill().Rows
	f.Free = plenty - (DrawOf(rows, funds).Drawn - f.Others.Drawn)
	for i := range rows {
		f.MayDraw = f.MayDraw || (rows[i].Slot == slot && rows[i].MayDraw())
	}
	s.Sums[slot] = used
	if !hasSum {
		delete(s.Sums, slot)
	}
	return f
}
