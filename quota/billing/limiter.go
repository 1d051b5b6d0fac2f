package billing

import (
	"time"

	"github.com/meshgw/meshgw/quota"
)

// Limiter is the part of a limiter that computes keys. Its monthly quotas follow the calendar.
type Limiter interface {
	Key(l *quota.Limit, subject []byte) quota.Key
}

// DatedLimiter is an optional interface of a Limiter. Billing days have no effect without it.
type DatedLimiter interface {
	// Secret returns the secret that keys are hashed with.
	Secret() *quota.Secret
	// WallTime returns the time by which the limiter chooses the month.
	WallTime() time.Time
}

// Key is like limiter.Key, but the months of a monthly quota begin on day.
func Key(limiter Limiter, day int, l *quota.Limit, subject []byte) quota.Key {
	if day <= FirstDay || !l.Monthly {
		return limiter.Key(l, subject)
	}
	dated, ok := limiter.(DatedLimiter)
	if !ok {
		return limiter.Key(l, subject)
	}
	return dated.Secret().KeyAt(l, subject, PeriodAt(dated.WallTime(), day).Month.Start())
}

// longestShortWait is the longest RetryAfter that has another reason than a used-up month, such as a missing node.
const longestShortWait = time.Minute

// EndWithPeriod corrects a decision that the limiter has completed for the calendar month, if its key is from Key.
func EndWithPeriod(limiter Limiter, day int, d *quota.Decision) {
	if day <= FirstDay || d.Limit == nil || !d.Limit.Monthly {
		return
	}
	dated, ok := limiter.(DatedLimiter)
	if !ok {
		return
	}
	now := dated.WallTime()
	period := PeriodAt(now, day)
	isUsedUp := d.RetryAfter == d.Reset && d.RetryAfter > longestShortWait
	d.Reset = period.End.Sub(now)
	if isUsedUp || d.RetryAfter > d.Reset {
		d.RetryAfter = d.Reset
	}
	if now.Sub(period.Start) < time.Second { // the request may have waited with the key of the last period
		d.RetryAfter = min(d.RetryAfter, time.Second)
	}
}

// Counter is an optional interface of a Limiter. Monthly quotas are not billed without it.
type Counter interface {
	// Count adds an amount to the use of a monthly quota's key. It does not allocate.
	Count(l *quota.Limit, k quota.Key, amount int64)
	// CountsInAdvance reports whether open requests have to be counted at their estimate.
	CountsInAdvance() bool
}

// IsCounted reports whether a limit's use is counted in the ledger.
func IsCounted(l *quota.Limit) bool { return l.Monthly && !l.Local }

// Add counts the final amount of a request, if its limit is a monthly quota of the whole mesh. The node that the client
// has reached calls it once for each limit.
func Add(limiter Limiter, ask *quota.Cost, amount int64) {
	if !IsCounted(ask.Limit) || amount == 0 {
		return
	}
	if counter, ok := limiter.(Counter); ok {
		counter.Count(ask.Limit, ask.Key, amount)
	}
}

// Advance is called when a request is admitted whose amount is not final. It returns what it has counted, which the
// caller subtracts from the final amount.
//
// That is zero, except during an upgrade. The opening balance is then taken from the limiter's records, which include
// open requests. It would count them a second time if the ledger did not have them yet.
func Advance(limiter Limiter, ask *quota.Cost, estimate int64) int64 {
	if !IsCounted(ask.Limit) {
		return 0
	}
	counter, ok := limiter.(Counter)
	if !ok || !counter.CountsInAdvance() {
		return 0
	}
	counter.Count(ask.Limit, ask.Key, estimate)
	return estimate
}
