package quota

import (
	"cmp"
	"math"
	"time"
)

// A monthly quota has no refill. Its keys include the month, so a new month is a new key, and the nodes need not agree
// on a reset. A few bits of such a key say which month it belongs to, because the home gets only the key.

const (
	// The month's number modulo monthCycle is stored in a key at monthShift. The table of keys does not use these bits.
	monthCycle = 16
	monthShift = 24

	// monthGrace is how long the counts of a month are kept after its end, for nodes whose clocks are behind.
	monthGrace = time.Hour

	// monthlyLeasePart is the part of a monthly quota's remaining tokens that all leases together may hold.
	monthlyLeasePart = 0.01

	// maxMonthlyJitter keeps Retry-After within a minute of the month's end, after it has been rounded up.
	maxMonthlyJitter = 59 * time.Second

	// degradedRetry is the longest RetryAfter of a monthly quota while nodes are missing. Their shares return later.
	degradedRetry = time.Minute
)

// month is a calendar month in UTC, counted from January of the year 0.
type month int

func monthAt(wallTime time.Time) month {
	year, m, _ := wallTime.UTC().Date()
	return month(12*year + int(m-time.January))
}

func (m month) start() time.Time {
	return time.Date(0, time.January+time.Month(m), 1, 0, 0, 0, 0, time.UTC)
}

func (m month) end() time.Time { return (m + 1).start() }

// KeyAt is like Key, but the key of a monthly quota is that of the month of wallTime.
func (s *Secret) KeyAt(l *Limit, subject []byte, wallTime time.Time) Key {
	if !l.Monthly {
		return s.Key(l, subject)
	}
	m := monthAt(wallTime)
	const mask = (monthCycle - 1) << monthShift
	return s.hash(subject, uint64(l.id()), uint64(m))&^mask | Key(m)<<monthShift&mask
}

// monthNear returns the month of a monthly quota's key, given a time within half a year of that month.
func (k Key) monthNear(wallTime time.Time) month {
	earliest := monthAt(wallTime) - monthCycle/2
	return earliest + (month(k>>monthShift)-earliest)&(monthCycle-1)
}

// hasExpired reports whether the count of a monthly quota's key is no longer needed.
func (k Key) hasExpired(wallTime time.Time) bool {
	return wallTime.Sub(k.monthNear(wallTime).end()) >= monthGrace
}

// EndWithPeriod completes a decision of a monthly quota whose period lasts from start to end, and leaves other decisions
// as they are. The engine does not know the date, so its times say that the quota never refills. A later call
// replaces the period.
func (d *Decision) EndWithPeriod(wallTime, start, end time.Time) {
	if d.Limit == nil || !d.Limit.Monthly {
		return
	}
	d.engineRetry = cmp.Or(d.engineRetry, d.RetryAfter)
	d.Reset = end.Sub(wallTime)
	d.RetryAfter = min(d.engineRetry, d.Reset)
	switch {
	case wallTime.Sub(start) < 2*maxWait: // the request may have waited with the key of the last period
		d.RetryAfter = min(d.RetryAfter, time.Second)
	case d.Degraded:
		d.RetryAfter = min(d.RetryAfter, degradedRetry)
	}
}

// monthlyLease returns how many tokens a node may hold of a monthly quota, or zero for other limits. Such a lease has
// no rate, so its tokens have to last until the next answer. It is small, because no refill makes up for a lost lease.
func (pool *tokenPool) monthlyLease(need float64, nodes int) float64 {
	if !pool.limit.Monthly {
		return 0
	}
	return math.Floor(min(3*need, monthlyLeasePart*pool.bucket.tokens/float64(nodes)))
}

// monthlyLeft returns how many tokens of a monthly quota are left. It includes the leases of all nodes, because clients
// compare the remaining amount with the requests that they have sent.
func (pool *tokenPool) monthlyLeft(now time.Duration) float64 {
	return min(max(0, pool.bucket.tokens+pool.leasedTokens(now, true)), pool.limit.Burst)
}

// chargesAtHandover reports whether a lease of a long quota counts as used when its key moves. A small monthly lease
// does not, because its unused tokens would be lost for the month. The new home charges what was used of it.
func (l *Limit) chargesAtHandover(tokens float64) bool {
	return !l.Monthly || tokens > monthlyLeasePart*l.Burst
}
