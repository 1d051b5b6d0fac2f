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
	// CountEstimate says that an amount which Count has got is an estimate. The key must be billed.
	CountEstimate(l *quota.Limit, k quota.Key, amount int64)
	// NoteUsedUp says that a request was rejected until the end of the period. The key must be billed.
	NoteUsedUp(k quota.Key)
	// Allowance returns what a monthly quota's key may use, with its extra amount and its credits.
	Allowance(l *quota.Limit, k quota.Key) Allowance
	// Note records the terms under which a key's request is admitted. It allocates only if they are new.
	Note(k quota.Key, terms Terms)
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

// AddEstimate is Add for an amount that is an estimate.
func AddEstimate(limiter Limiter, ask *quota.Cost, amount int64) {
	Add(limiter, ask, amount)
	if IsBilled(ask.Limit) && amount != 0 {
		limiter.CountEstimate(ask.Limit, ask.Key, amount)
	}
}

// IsBilled reports whether a limit's use is on the tenants' statements.
func IsBilled(l *quota.Limit) bool { return IsCounted(l) && l.ByTenant }
