package limits

import "github.com/meshgw/meshgw/quota"

// CountEstimate implements billing.Limiter.
func (l *Limiter) CountEstimate(limit *quota.Limit, k quota.Key, amount int64) {
	l.state.books.CountEstimate(limit, k, amount)
}

// NoteUsedUp implements billing.Limiter.
func (l *Limiter) NoteUsedUp(k quota.Key) { l.state.books.NoteUsedUp(k) }
