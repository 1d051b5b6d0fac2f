package ledger

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/internal/billing"
)

// An opening is the opening balance of a month: the use at nodes that write no batches. Replicas keep the larger amount
// of each slot, so it does not matter how often or where an opening is written.
type opening struct {
	counts counts
	hash   uint64
}

// AwaitsOpening reports whether the mesh has use that is in neither the batches nor the opening balance.
func (l *Ledger) AwaitsOpening() bool { return l.era%2 == 1 }

// RequireOpening makes AwaitsOpening true at all nodes, until one of them calls Open.
func (l *Ledger) RequireOpening() {
	if !l.AwaitsOpening() {
		l.era++
		l.changes++
	}
}

// Open raises the opening balances, so that each count is at least its amount in totals. The ledger must already have
// all batches whose requests these amounts include, or they are counted twice.
func (l *Ledger) Open(totals map[billing.Month][]Entry) {
	for month, entries := range totals {
		var missing []Entry
		for _, e := range entries {
			counted, _ := l.Sum(e.Slot)
			if e.Amount > counted {
				e.Amount -= counted
				missing = append(missing, e)
			}
		}
		raised := slices.AppendSeq(missing, l.openings[month].counts.all())
		l.mergeOpening(month, newCounts(raised))
	}
	if l.AwaitsOpening() {
		l.era++
		l.changes++
	}
}

func (l *Ledger) mergeOpening(month billing.Month, theirs counts) {
	own := l.openings[month].counts
	merged := combine(own, theirs, func(a, b int64) int64 { return max(a, b) })
	if month < l.oldest || slices.Equal(merged, own) {
		return
	}
	l.sums.subtract(month, own)
	l.sums.add(month, merged)
	l.openings[month] = opening{counts: merged, hash: xxhash.Sum64(merged)}
	l.changes++
}
