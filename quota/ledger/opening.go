package ledger

import (
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/quota/billing"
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

// Batched returns the count of each slot without its opening balance.
func (l *Ledger) Batched() map[Slot]int64 {
	batched := make(map[Slot]int64, l.Keys())
	for _, month := range l.Months() {
		for e := range l.Sums(month) {
			batched[e.Slot] += e.Amount
		}
		for e := range l.openings[month].counts.all() {
			batched[e.Slot] -= e.Amount
		}
	}
	return batched
}

// Recent returns what the batches that have arrived within maxAge add to each slot. It lacks the batches that are old
// enough to have been folded.
func (l *Ledger) Recent(now Now, maxAge time.Duration) map[Slot]int64 {
	recent := map[Slot]int64{}
	for _, b := range l.books {
		for _, r := range b.runs {
			r.addArrivalsAfter(now.Elapsed-maxAge, recent)
		}
	}
	return recent
}

func (r *run) addArrivalsAfter(elapsed time.Duration, amounts map[Slot]int64) {
	for _, kept := range r.kept {
		if kept.arrivedAt <= elapsed {
			continue
		}
		for e := range kept.counts.all() {
			amounts[e.Slot] += e.Amount
		}
	}
}

// Open raises each opening balance to the difference between totals and batched, which is a result of Batched. That
// result must have all batches whose requests the totals include, or these requests are counted twice.
func (l *Ledger) Open(totals map[billing.Month][]Entry, batched map[Slot]int64) {
	for month, entries := range totals {
		var balances []Entry
		for _, e := range entries {
			e.Amount -= batched[e.Slot]
			if e.Amount > 0 {
				balances = append(balances, e)
			}
		}
		l.mergeOpening(month, newCounts(balances))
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
