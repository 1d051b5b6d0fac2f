package statement

import (
	"cmp"

	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
)

// A Sheet has what the statements of one month are made from, or a part of that.
type Sheet struct {
	Month    billing.Month
	Headings map[Heading]int64 // each with the time of its first use, in milliseconds since 1970
	Sums     map[ledger.Slot]int64
	Extras   map[uint64]ledger.Extra // by Account, or by the key of a count if 0.9.0 has set the amount

	// Estimates has the part of each sum that is estimated.
	Estimates map[ledger.Slot]int64

	// Gap explains why the sums may lack requests. It is empty if they are complete.
	Gap string
}

// NewSheet returns an empty sheet.
func NewSheet(month billing.Month) *Sheet {
	return &Sheet{
		Month:    month,
		Headings: map[Heading]int64{},
		Sums:     map[ledger.Slot]int64{},
		Extras:   map[uint64]ledger.Extra{},

		Estimates: map[ledger.Slot]int64{},
	}
}

// IsEmpty reports whether the sheet has neither headings nor sums.
func (s *Sheet) IsEmpty() bool { return len(s.Headings)+len(s.Sums) == 0 }

// Add adds a heading. It keeps the oldest date of each heading.
func (s *Sheet) Add(h Heading, since int64) {
	if known, ok := s.Headings[h]; !ok || since < known {
		s.Headings[h] = since
	}
}

// Merge adds another node's sheet of the same month. It keeps all headings, the larger sums and the later extra
// amounts, in whatever order sheets are merged. The result is complete only if a complete sheet has all its sums.
func (s *Sheet) Merge(other *Sheet) {
	switch own, theirs := s.covers(other), other.covers(s); {
	case own && theirs:
		s.Gap = min(s.Gap, other.Gap)
	case theirs:
		s.Gap = other.Gap
	case !own:
		s.Gap = cmp.Or(max(s.Gap, other.Gap), "two nodes had different counts")
	}
	for h, since := range other.Headings {
		s.Add(h, since)
	}
	for slot, amount := range other.Sums {
		s.Sums[slot] = max(s.Sums[slot], amount)
	}
	for slot, amount := range other.Estimates {
		s.Estimates[slot] = max(s.Estimates[slot], amount)
	}
	for key, theirs := range other.Extras {
		own := s.Extras[key]
		if cmp.Or(cmp.Compare(theirs.Version, own.Version), cmp.Compare(theirs.Amount, own.Amount)) > 0 {
			s.Extras[key] = theirs
		}
	}
}

// covers reports whether no sum of other is larger than that of s.
func (s *Sheet) covers(other *Sheet) bool {
	for slot, amount := range other.Sums {
		if amount > s.Sums[slot] {
			return false
		}
	}
	return true
}
