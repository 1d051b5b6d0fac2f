package billing

import (
	"time"

	"github.com/meshgw/meshgw/quota"
)

// Limiter is the part of a limiter that computes keys and counts monthly quotas.
type Limiter interface {
	// Key returns the key of a subject of l. The key of a monthly quota is that of the calendar month.
	Key(l *quota.Limit, subject []byte) quota.Key
	// Secret returns the secret that keys are hashed with.
	Secret() *quota.Secret
	// WallTime returns the time by which the limiter chooses the month.
	WallTime() time.Time
	// Count adds an amount to the use of a monthly quota's key. It does not allocate.
	Count(l *quota.Limit, k quota.Key, amount int64)
}

// Key is like limiter.Key, but the months of a monthly quota begin on day.
func Key(limiter Limiter, day int, l *quota.Limit, subject []byte) quota.Key {
	if day <= FirstDay || !l.Monthly {
		return limiter.Key(l, subject)
	}
	return limiter.Secret().KeyAt(l, subject, PeriodAt(limiter.WallTime(), day).Month.Start())
}

// longestShortWait is the longest RetryAfter that has another reason than a used-up month, such as a missing node.
const longestShortWait = time.Minute

// EndWithPeriod corrects a decision that the limiter has completed for the calendar month, if its key is from Key.
func EndWithPeriod(limiter Limiter, day int, d *quota.Decision) {
	if day <= FirstDay || d.Limit == nil || !d.Limit.Monthly {
		return
	}
	now := limiter.WallTime()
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

// IsCounted reports whether a limit's use is counted in the ledger.
func IsCounted(l *quota.Limit) bool { return l.Monthly && !l.Local }

// Add counts the final amount of a request, if its limit is a monthly quota of the whole mesh. The node that the client
// has reached calls it once for each limit.
func Add(limiter Limiter, ask *quota.Cost, amount int64) {
	if IsCounted(ask.Limit) && amount != 0 {
		limiter.Count(ask.Limit, ask.Key, amount)
	}
}
