package limits

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
)

// Books returns this node's replica of the ledger, which counts monthly quotas. Limiter.Run runs it.
func (s *State) Books() *books.Books { return s.books }

// WallTime implements billing.Limiter.
func (l *Limiter) WallTime() time.Time { return l.state.now() }

// Count implements billing.Limiter.
func (l *Limiter) Count(limit *quota.Limit, k quota.Key, amount int64) {
	l.state.books.Count(limit, k, amount)
}

// CountsOf returns the counts of the mesh's monthly quotas for the periods that end in a month.
func (l *Limiter) CountsOf(month billing.Month) billing.Counts {
	return monthCounts{limiter: l, month: month}
}

// monthCounts implements billing.Counts.
type monthCounts struct {
	limiter *Limiter
	month   billing.Month
}

func (m monthCounts) Of(l *quota.Limit, k quota.Key) billing.Count {
	accounts := m.limiter.state.books
	return billing.Count{
		Limit:    l.RecordID(),
		Used:     accounts.UsedNow(k),
		WasReset: accounts.SlotOf(k).Reset != 0,
		Extra:    accounts.Extra(k),
	}
}

func (m monthCounts) All() map[quota.Key]billing.Count {
	return m.limiter.state.books.Counts(m.month)
}

func (m monthCounts) Gap() string {
	state := m.limiter.state
	reasons := state.books.Gaps(m.month, m.limiter.mesh.Peers())
	if state.hasGapMarker(m.month) && !slices.Contains(reasons, books.DroppedCounts) {
		reasons = append(reasons, books.DroppedCounts)
	}
	isPast := m.month < billing.MonthAt(state.now())
	if len(reasons) == 0 && isPast && !slices.Contains(state.books.Months(), m.month) {
		return "the mesh has no counts of this month: nothing was counted, or meshgw 0.7.0 has deleted the counts"
	}
	return strings.Join(reasons, "; ")
}

// countsInUse returns the use of the monthly keys whose periods may be running.
func (l *Limiter) countsInUse() map[quota.Key]billing.Count {
	current := billing.MonthAt(l.state.now())
	all := l.CountsOf(current).All()
	maps.Copy(all, l.CountsOf(current+1).All())
	return all
}
