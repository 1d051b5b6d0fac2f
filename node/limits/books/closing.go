package books

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/node/limits/archive"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
	"github.com/meshgw/meshgw/quota/statement"
)

// The ledger keeps the previous month and the later ones. It drops an older month only after the archive has it.

// Archive returns the closed months.
func (b *Books) Archive() *archive.Archive { return b.archive }

// expire drops the months that have ended by the clock, except from the first one that has data and is not yet closed.
// The months before closedBefore are closed. The caller holds mu.
func (b *Books) expire(now time.Time, closedBefore billing.Month) {
	oldest := billing.MonthAt(now) - 1
	for _, month := range b.openMonths() {
		if month >= closedBefore {
			oldest = min(oldest, month)
		}
	}
	if oldest == b.oldest {
		return
	}
	isBackwards := oldest < b.oldest
	b.oldest = oldest
	b.ledger.Expire((oldest + 1).Start())
	b.dropHeadings(oldest)
	if isBackwards {
		return
	}
	maps.DeleteFunc(b.nameless, func(m billing.Month, _ map[ledger.Slot]time.Duration) bool { return m < oldest })

	hasExpired := func(k quota.Key) bool { return MonthOf(k, oldest.Start()) < oldest }
	b.tally.forgetTerms(hasExpired)
	maps.DeleteFunc(b.resetsInLedger, func(key uint64, _ []int64) bool { return hasExpired(quota.Key(key)) })
	maps.DeleteFunc(b.announced, func(s ledger.Slot, _ int64) bool { return hasExpired(quota.Key(s.Key)) })
	b.resetsMu.Lock()
	maps.DeleteFunc(b.resets, func(k quota.Key, _ int64) bool { return hasExpired(k) })
	b.resetsMu.Unlock()
	b.reviewAllExtras()
}

// closeMonths writes the months that the ledger has to drop to the archive, and then drops them.
func (b *Books) closeMonths(mesh Mesh) error {
	expiryErr := b.archive.Expire()
	b.mu.Lock()
	now := b.wallTime()
	ended := slices.DeleteFunc(b.openMonths(), func(m billing.Month) bool { return m >= billing.MonthAt(now)-1 })
	b.mu.Unlock()
	for _, month := range ended {
		gaps := b.Gaps(month, mesh.Peers())
		b.mu.Lock()
		sheet := b.openSheet(month)
		b.mu.Unlock()
		sheet.Gap = strings.Join(gaps, "; ")
		if slices.ContainsFunc(mesh.Peers(), func(p Peer) bool { return p.LacksEstimates }) {
			clear(sheet.Estimates) // that node would drop them, so the two files would never become equal
		}
		if !sheet.IsEmpty() {
			if err := b.archive.Add(sheet); err != nil {
				return err
			}
		}
		b.change(func(ledger.Now) { b.expire(now, month+1) })
		b.renewAllCredits()
		b.disk.renewSnapshot()
	}
	return expiryErr
}

// AddNotes records that an operator has accepted a loss in a month, and returns when that is on disk. For a closed month,
// isComplete also ends the gap that it was closed with.
func (b *Books) AddNotes(month billing.Month, notes []statement.Heading, isComplete bool) error {
	isOpen := false
	b.change(func(now ledger.Now) {
		isOpen = month >= b.oldest
		for i := range notes {
			b.writeHeading(now.Wall, &notes[i])
		}
	})
	if isOpen {
		return b.headings.file.Flush()
	}
	sheet, err := b.archive.Read(month)
	if err != nil {
		return err
	}
	if sheet == nil {
		sheet = statement.NewSheet(month)
	}
	if isComplete {
		sheet.Gap = ""
	}
	for _, note := range notes {
		sheet.Add(note, b.wallTime().UnixMilli())
	}
	return b.archive.Add(sheet)
}
