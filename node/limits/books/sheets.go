package books

import (
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
	"github.com/meshgw/meshgw/quota/statement"
)

// ClosedWithGap begins the reason for a gap that a month had when it was closed.
const ClosedWithGap = "when the month was closed, "

// Sheet returns all that this node has of a month, whether the month is open or closed. Its Gap has the reasons of Gaps.
func (b *Books) Sheet(month billing.Month, peers []Peer) (*statement.Sheet, error) {
	gaps := b.Gaps(month, peers)
	b.change(b.seal)
	b.mu.Lock()
	sheet := b.openSheet(month)
	isOpen := month >= b.oldest
	b.mu.Unlock()
	closed, err := b.archive.Read(month) // afterwards, because a month is written there before it is dropped
	if err != nil {
		return nil, err
	}
	if closed != nil {
		sheet.Merge(closed)
		if isOpen && b.hasLessThan(closed) {
			gaps = append(gaps, "this node has dropped counts of the month while its clock was ahead")
		}
		if !isOpen {
			gaps = appendClosedGap(gaps, closed)
		}
	}
	sheet.Gap = strings.Join(gaps, "; ")
	return sheet, nil
}

func appendClosedGap(gaps []string, closed *statement.Sheet) []string {
	if closed.Gap == "" {
		return gaps
	}
	accept := ". To accept that, run 'meshgw accept-loss --month " + closed.Month.String() + "'"
	return append(gaps, ClosedWithGap+closed.Gap+accept)
}

// hasLessThan reports whether the ledger lacks counts that it had when a month was closed too early. The requests
// before and after that time cannot be added up, because peers may have sent the earlier ones again.
func (b *Books) hasLessThan(closed *statement.Sheet) bool {
	if closed.Month < billing.MonthAt(b.wallTime())-1 {
		return false // the month is about to be closed
	}
	for slot, amount := range closed.Sums {
		if open, _ := b.ledger.Sum(slot); open < amount {
			return true
		}
	}
	return false
}

// openSheet returns the headings of a month, with what the ledger has for them and for other tenants. The caller holds mu.
func (b *Books) openSheet(month billing.Month) *statement.Sheet {
	sheet := statement.NewSheet(month)
	if x := b.index[month]; x != nil {
		for _, entries := range x.byTenant {
			b.addHeadings(sheet, entries)
		}
	}
	for e := range b.ledger.Sums(month) {
		if e.ByTenant {
			sheet.Sums[e.Slot] = max(0, e.Amount)
		} else if slot, ok := e.EstimatesOf(); ok {
			sheet.Estimates[slot] = max(0, e.Amount)
		}
	}
	for key, e := range b.ledger.Extras {
		if e.Month == month {
			sheet.Extras[key] = e
		}
	}
	return sheet
}

// partOfSheet is openSheet for the tenants whose names have some hashes. The caller holds mu.
func (b *Books) partOfSheet(month billing.Month, tenants ...uint64) *statement.Sheet {
	sheet := statement.NewSheet(month)
	if x := b.index[month]; x != nil {
		for _, tenant := range tenants {
			b.addHeadings(sheet, x.byTenant[tenant])
		}
	}
	for h := range sheet.Headings {
		for _, reset := range append([]int64{0}, b.resetsInLedger[h.Key]...) {
			slot := ledger.Slot{Key: h.Key, Reset: reset}
			if amount, ok := b.ledger.Sum(slot); ok {
				sheet.Sums[slot] = max(0, amount)
			}
			if amount, ok := b.ledger.Sum(slot.Estimates()); ok {
				sheet.Estimates[slot] = max(0, amount)
			}
		}
		for _, key := range []uint64{h.Key, statement.Account(&h.Terms)} {
			if e, ok := b.ledger.Extra(key); ok {
				sheet.Extras[key] = e
			}
		}
	}
	return sheet
}

// addHeadings adds headings to a sheet, and an empty sum for each reset, so that a reset has a row before its first use.
func (b *Books) addHeadings(sheet *statement.Sheet, entries []string) {
	for _, entry := range entries {
		h, since, ok := b.headings.read(entry)
		if !ok {
			continue
		}
		sheet.Add(h, since)
		if reset := b.resets[quota.Key(h.Key)]; reset != 0 {
			sheet.Sums[ledger.Slot{Key: h.Key, Reset: reset}] = 0
		}
	}
}

// followSums updates all that depends on the counts of tenants. The caller holds mu.
func (b *Books) followSums(now ledger.Now) {
	for slot, before := range b.ledger.TakeChanged() {
		month := b.monthOfKey(slot.Key, now)
		if slot.Reset != 0 && !slices.Contains(b.resetsInLedger[slot.Key], slot.Reset) {
			b.resetsInLedger[slot.Key] = append(b.resetsInLedger[slot.Key], slot.Reset)
		}
		if !b.isNamed(month, slot.Key) {
			b.noteNameless(month, slot, now)
			continue
		}
		b.reviewExtras(month, slot.Key)
		b.reviewSharesAfterUse(month, slot)
		b.reviewCreditsAfterUse(month, slot)
		b.logThresholds(month, slot, before)
	}
}

// monthOfKey is MonthOf for a key of the ledger, which may be older than half a year after a long stop.
func (b *Books) monthOfKey(key uint64, now ledger.Now) billing.Month {
	if b.oldest >= billing.MonthAt(now.Wall)-1 {
		return MonthOf(quota.Key(key), now.Wall)
	}
	for _, near := range b.ledger.Months() {
		if MonthOf(quota.Key(key), near.Start()) == near {
			return near
		}
	}
	return MonthOf(quota.Key(key), now.Wall)
}

// openMonths returns the months that have counts or headings, in order. The caller holds mu.
func (b *Books) openMonths() []billing.Month {
	months := slices.AppendSeq(b.ledger.Months(), maps.Keys(b.index))
	slices.Sort(months)
	return slices.Compact(months)
}
