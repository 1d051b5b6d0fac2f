package limits

import (
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/statement"
)

// Books returns this node's replica of the ledger, which counts monthly quotas. Limiter.Run runs it.
func (s *State) Books() *books.Books { return s.books }

// WallTime implements billing.Limiter.
func (l *Limiter) WallTime() time.Time { return l.state.now() }

// Count implements billing.Limiter.
func (l *Limiter) Count(limit *quota.Limit, k quota.Key, amount int64) {
	l.state.books.Count(limit, k, amount)
}

// CountEstimate implements billing.Limiter.
func (l *Limiter) CountEstimate(limit *quota.Limit, k quota.Key, amount int64) {
	l.state.books.CountEstimate(limit, k, amount)
}

// NoteUsedUp implements billing.Limiter.
func (l *Limiter) NoteUsedUp(k quota.Key) { l.state.books.NoteUsedUp(k) }

// Allowance implements billing.Limiter.
func (l *Limiter) Allowance(limit *quota.Limit, k quota.Key) billing.Allowance {
	return l.state.books.Allowance(limit, k)
}

// Note implements billing.Limiter.
func (l *Limiter) Note(k quota.Key, terms billing.Terms) { l.state.books.Note(k, terms) }

// Gap explains why the counts of an open month may lack requests. It is empty if they are complete.
func (l *Limiter) Gap(month billing.Month) string {
	return l.withOwnGaps(month, strings.Join(l.state.books.Gaps(month, l.mesh.Peers()), "; "), false)
}

// Select returns what the statements of some tenants in a month are made from.
func (l *Limiter) Select(month billing.Month, selection statement.Selection) (*statement.Sheet, error) {
	accounts := l.state.books
	sheet, err := accounts.Select(month, selection, l.mesh.Peers())
	if err != nil {
		return nil, err
	}
	sheet.Gap = l.withOwnGaps(month, sheet.Gap, accounts.Archive().Has(month))
	return sheet, nil
}

// withOwnGaps adds the reasons for a gap that the ledger does not know. isClosed says that the archive has the month.
func (l *Limiter) withOwnGaps(month billing.Month, gap string, isClosed bool) string {
	state := l.state
	if state.hasGapMarker(month) && !strings.Contains(gap, books.DroppedCounts) {
		return strings.TrimPrefix(gap+"; "+books.DroppedCounts, "; ")
	}
	isPast := month < billing.MonthAt(state.now())
	if gap == "" && isPast && !isClosed && !slices.Contains(state.books.Months(), month) {
		return "the mesh has no counts of this month: nothing was counted, or an earlier release has deleted the counts"
	}
	return gap
}
