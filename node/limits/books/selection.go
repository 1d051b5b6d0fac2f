package books

import (
	"bytes"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/statement"
)

// Select is like Sheet, but returns the sheet of a selection. Its cost follows the size of the selection, unless the
// month is both open and closed.
func (b *Books) Select(month billing.Month, selection statement.Selection, peers []Peer) (*statement.Sheet, error) {
	gaps := b.Gaps(month, peers)
	b.change(b.seal)
	b.mu.Lock()
	sheet := b.selectOpen(month, selection)
	isOpen := month >= b.oldest
	b.mu.Unlock()
	if b.archive.Has(month) { // afterwards, because a month is written there before it is dropped
		if isOpen {
			return b.selectMerged(month, selection, peers)
		}
		var err error
		if sheet, err = b.archive.Select(month, selection); err != nil {
			return nil, err
		}
		gaps = appendClosedGap(gaps, sheet)
	}
	sheet.Gap = strings.Join(gaps, "; ")
	return sheet, nil
}

// selectMerged is Select for a month that is being closed, or that a wrong clock has closed too early. The ledger and
// the archive may then name each other's counts, so they are merged as a whole.
func (b *Books) selectMerged(
	month billing.Month, selection statement.Selection, peers []Peer,
) (*statement.Sheet, error) {
	b.mergeMu.Lock()
	defer b.mergeMu.Unlock()
	whole, err := b.Sheet(month, peers)
	if err != nil {
		return nil, err
	}
	return statement.ReadIndex(month, bytes.NewReader(whole.Index()), selection)
}

// selectOpen returns what the ledger has of a selection. The caller holds mu.
func (b *Books) selectOpen(month billing.Month, selection statement.Selection) *statement.Sheet {
	x := b.index[month]
	if x == nil {
		x = &monthIndex{}
	}
	names := []string{selection.Tenant}
	isLastPage := false
	if selection.Tenant == "" {
		names = x.names.after(selection.After)
		isLastPage = len(names) <= selection.Limit
		names = names[:min(len(names), selection.Limit+1)]
	}
	tenants := make([]uint64, 0, len(names)+1)
	for _, name := range names {
		tenants = append(tenants, xxhash.Sum64String(name))
	}
	if isLastPage {
		tenants = append(tenants, xxhash.Sum64String(""))
	}
	sheet := b.partOfSheet(month, tenants...)
	for text := range x.notes {
		sheet.Add(statement.NewNote(month, 0, text), 0)
	}
	if isLastPage {
		b.addAllNameless(sheet)
	} else {
		b.addOneNameless(sheet)
	}
	return sheet
}

func (b *Books) addAllNameless(sheet *statement.Sheet) {
	for e := range b.ledger.Sums(sheet.Month) {
		if e.ByTenant && !b.isNamed(sheet.Month, e.Key) {
			sheet.Sums[e.Slot] = max(0, e.Amount)
		}
	}
}

// addOneNameless shows that the month has counts without a name, any of which may belong to a selected tenant.
func (b *Books) addOneNameless(sheet *statement.Sheet) {
	for slot := range b.nameless[sheet.Month] {
		if amount, _ := b.ledger.Sum(slot); amount > 0 && !b.isNamed(sheet.Month, slot.Key) {
			sheet.Sums[slot] = amount
			return
		}
	}
}
