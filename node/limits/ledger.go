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

// WallTime implements billing.DatedLimiter.
func (l *Limiter) WallTime() time.Time { return l.state.now() }

// Count implements billing.Counter.
func (l *Limiter) Count(limit *quota.Limit, k quota.Key, amount int64) {
	l.state.books.Count(limit, k, amount)
}

// CountsInAdvance implements billing.Counter.
func (l *Limiter) CountsInAdvance() bool { return l.state.books.NeedsRecords() }

// CountsOf returns the counts of the mesh's monthly quotas for the periods that end in a month.
func (l *Limiter) CountsOf(month billing.Month) billing.Counts {
	counts := monthCounts{limiter: l, month: month}
	if l.state.books.NeedsRecords() && month < billing.MonthAt(l.state.now()) {
		counts.recorded = l.state.counts(month)
	}
	return counts
}

// monthlyUse returns the use of a monthly quota's key. Until the opening, only the engine knows the use at older nodes.
func (l *Limiter) monthlyUse(limit *quota.Limit, k quota.Key) int64 {
	used := l.state.books.UsedNow(k)
	if l.state.books.NeedsRecords() {
		return max(used, l.usedInEngine(limit, k))
	}
	return used
}

// monthCounts implements billing.Counts.
type monthCounts struct {
	limiter *Limiter
	month   billing.Month

	// recorded has the largest records of a month that the engine has forgotten. It is nil after the opening.
	recorded map[quota.Key]billing.Count
}

func (m monthCounts) Of(l *quota.Limit, k quota.Key) billing.Count {
	accounts := m.limiter.state.books
	return billing.Count{
		Limit:    l.RecordID(),
		Used:     max(m.limiter.monthlyUse(l, k), m.recorded[k].Used),
		WasReset: accounts.SlotOf(k).Reset != 0,
		Extra:    accounts.Extra(k),
	}
}

func (m monthCounts) All() map[quota.Key]billing.Count {
	state := m.limiter.state
	all := state.books.Counts(m.month)
	if state.books.NeedsRecords() {
		for key, count := range state.counts(m.month) {
			if count.Used > all[key].Used {
				all[key] = count
			}
		}
	}
	return all
}

func (m monthCounts) Gap() string {
	state := m.limiter.state
	reasons := state.books.Gaps(m.month, m.limiter.peersOfLedger.Peers())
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
