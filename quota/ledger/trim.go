package ledger

import (
	"cmp"
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/billing"
)

// trim drops the smallest counts of a book while the ledger has too many. It drops counts of tenants only if they alone
// exceed the bound in this book. Peers must fetch a trimmed book as a whole, so each trim frees an eighth of the room.
func (l *Ledger) trim(now Now, id bookID) {
	if l.Keys() <= l.maxKeys {
		return
	}
	b := l.books[id]
	var tenants, others []Entry
	for e := range b.addUp().all() {
		if _, isEstimate := e.EstimatesOf(); e.ByTenant || isEstimate {
			tenants = append(tenants, e)
		} else {
			others = append(others, e)
		}
	}
	step := l.maxKeys / 8
	excess := l.Keys() - l.maxKeys + step
	losesTenants := len(tenants) > l.maxKeys
	switch {
	case losesTenants:
		tenants = largest(tenants, l.maxKeys-step)
		others = nil
	case len(others) >= step:
		others = largest(others, max(0, len(others)-excess))
	default:
		return
	}
	l.replaceTotals(id, newCounts(append(tenants, others...)))
	b.version++
	b.trimmedIn = b.version
	b.trimmedAt = now.Wall.Unix()
	b.lostTenants = b.lostTenants || losesTenants
	l.changes++
}

// largest returns the n entries with the largest amounts. It sorts entries.
func largest(entries []Entry, n int) []Entry {
	slices.SortStableFunc(entries, func(a, b Entry) int { return cmp.Compare(b.Amount, a.Amount) })
	return entries[:n]
}

func (l *Ledger) replaceTotals(id bookID, totals counts) {
	b := l.books[id]
	l.sums.subtract(id.month, b.addUp())
	l.sums.add(id.month, totals)
	b.totals = totals
}

// TrimmedAt returns when counts were last dropped for lack of room. It is in 1970 if that has never happened.
func (l *Ledger) TrimmedAt() time.Time {
	var latest int64
	for _, b := range l.books {
		latest = max(latest, b.trimmedAt)
	}
	return time.Unix(latest, 0)
}

// HasLostTenants reports whether counts of tenants were dropped from a month for lack of room.
func (l *Ledger) HasLostTenants(month billing.Month) bool {
	for id, b := range l.books {
		if id.month == month && b.lostTenants {
			return true
		}
	}
	return false
}
