package quota

import (
	"maps"
	"slices"
	"time"
)

// A pool that follows the ledger may count too much, such as the lease of a crashed node or a lost refund. That is
// harmless until a node without a ledger joins. The pools are then written to records, and these are billed.

// currentLedger is an optional interface of a Ledger. Without it, pools keep their excess when records begin.
type currentLedger interface {
	// UsedNow is like Used, but includes the latest requests. It may wait for a lock.
	UsedNow(k Key) int64
}

// isBilled reports whether the homes' counts of a limit go into records, which the ledger later takes over.
func (hs *homes) isBilled(l *Limit) bool { return l.Monthly && hs.ledger.NeedsRecords() }

// prepareForRecords drops the use that only pools and hints show, once the ledger needs records again. It must run
// before a count is recorded or handed over, and before a lasting record is merged.
func (hs *homes) prepareForRecords(now time.Duration) {
	if !hs.hasFollowedLedger || !hs.ledger.NeedsRecords() {
		return
	}
	hs.hasFollowedLedger = false
	ledger, ok := hs.ledger.(currentLedger)
	if !ok {
		return
	}
	maps.DeleteFunc(hs.records, func(_ Key, rs []Record) bool {
		return slices.ContainsFunc(rs, func(r Record) bool { return r.Monthly })
	})
	for k, pool := range hs.byKey {
		if pool.limit.Monthly {
			pool.lowerTo(now, float64(ledger.UsedNow(k)))
		}
	}
}

// lowerTo returns to a monthly pool what it has taken beyond counted. That includes leased tokens, because their holder
// may have crashed. The error is in the client's favour.
func (pool *keyPool) lowerTo(now time.Duration, counted float64) {
	if pool.taken(now) <= counted {
		return
	}
	pool.forgetDebts()
	pool.bucket = bucket{pool.limit.Burst, now}
	pool.takeOut(now, counted)
	pool.usedUp = false
}
