package quota

import (
	"time"

	"github.com/cespare/xxhash/v2"
)

// HoldAuto as Limit.Hold derives from measured round trips when an answer of the key's home is late.
// A request that cannot be decided by then waits for up to 500 ms.
const HoldAuto = time.Duration(-1)

// A Limit bounds the requests of each key: either by a rate with a burst, or by the
// number in flight. It is created when a route table is compiled and never changed. A
// new table has new Limits; those of the same Name replace the old ones.
type Limit struct {
	Name  string  // the same on all nodes
	Rate  float64 // tokens per second, for the whole mesh
	Burst float64 // tokens, at least 1
	// Slots, if positive, is the maximum number of requests in flight in the whole mesh. Rate and Burst are then
	// unused.
	Slots int64

	Window time.Duration // the period of the rate, which clients are shown; may be zero: see Quota
	// Hold is how long a request may wait for the home: HoldAuto, zero for no wait, or up to 500 ms. With Slots it may
	// be longer, and requests wait until others have ended.
	Hold     time.Duration
	Local    bool    // each node allows the whole limit by itself and sends nothing
	Isolated float64 // 0..1, which part of its proportional share a minority may use; the majority gets the rest (when_isolated)
	Open     bool    // fail open: a node that is cut off admits everything (when_isolated: open)

	// Trial names the trial of a route table that changes the limit. Its requests count apart from
	// those of the limit with the same name. Empty = the table in use. Monthly quotas have no trial.
	Trial string

	// Monthly makes Burst the quota of a calendar month in UTC, and Rate must then be zero. The caller gets the keys from
	// Secret.KeyAt, and passes each decision to Decision.EndWithPeriod.
	Monthly bool

	// UsedElsewhere is the part of a monthly quota that other keys have used, and that Burst therefore lacks. It changes
	// only the quota that clients are shown.
	UsedElsewhere float64

	// IsEmpty says that a monthly quota allows nothing. Burst is then 1, because the Engine divides by it, so the caller
	// rejects such requests with UsedUp.
	IsEmpty bool

	// Reserves says that each allowed ChargeReservation is settled with one ChargeCallAlways, even if that costs nothing.
	// A reservation that is rejected then gets a short RetryAfter if the refunds of running requests may admit it.
	Reserves bool

	// Regional says that each region has its own count. The Engine ignores it: the caller passes such limits to an
	// Engine whose members are the nodes of one region.
	Regional bool

	// Refunds says that requests are often refunded with ChargeBack. A node then returns its unused credit to the home,
	// even if the limit is not a long quota.
	Refunds bool

	// ByTenant says that the limit counts by tenant alone. The Engine ignores it. A ledger that runs out of room keeps
	// the counts of such limits longest.
	ByTenant bool
}

// Size returns Burst, or zero if the limit is empty.
func (l *Limit) Size() float64 {
	if l.IsEmpty {
		return 0
	}
	return l.Burst
}

// limitKind says how the home counts the use of a limit.
type limitKind uint8

const (
	rateLimit        limitKind = iota // tokens, whose count is only in the home's memory
	longQuota                         // tokens, whose count is also in records: see durable
	concurrencyLimit                  // slots, whose count the nodes that use them can report again
)

func (l *Limit) kind() limitKind {
	switch {
	case l.Slots > 0:
		return concurrencyLimit
	case l.durable():
		return longQuota
	default:
		return rateLimit
	}
}

// limitID identifies a limit in messages.
type limitID uint64

// id hashes the name and the kind, so that a rate limit, a monthly quota and a concurrency limit of the
// same name stay apart.
func (l *Limit) id() limitID {
	h := xxhash.Sum64String(l.Name)
	if l.Trial != "" {
		h = xxhash.Sum64String(l.Name + "\x00" + l.Trial)
	}
	if l.Slots > 0 {
		h = ^h
	}
	if l.Monthly {
		h = mix(h)
	}
	return limitID(h)
}

// durable reports whether usage must survive restarts and changes of the home. This
// applies to long quotas, whose burst is more than a minute of rate: forgetting it would
// grant an hour's or a day's quota a second time.
func (l *Limit) durable() bool { return l.Slots == 0 && l.Burst > 60*l.Rate }

// returnsCredit reports whether a node gives the credit of an idle key back to the home.
func (l *Limit) returnsCredit() bool { return !l.Local && (l.Refunds || l.durable()) }

// IsLongQuota reports whether all nodes learn the use of the limit's keys from records, unless the limit is Local.
func (l *Limit) IsLongQuota() bool { return l.durable() }

// refillsSlowly reports whether tokens that were admitted wrongly would take long to repay.
func (l *Limit) refillsSlowly() bool { return l.Burst > slowRefill*l.Rate }

// refillTime returns how long some tokens take to refill. It is never for a monthly quota.
func (l *Limit) refillTime(tokens float64) time.Duration { return timeToFill(tokens, l.Rate) }

// timeToFill returns how long some tokens take to arrive at a rate, which may be zero.
func timeToFill(tokens, rate float64) time.Duration {
	switch {
	case rate > 0:
		return fromSeconds(max(0, tokens) / rate)
	case tokens > epsilon:
		return never
	default:
		return 0
	}
}

// mostGuessed returns how many tokens or slots one node may admit without the home's consent. The home may have
// given all of them to other nodes, so this bounds the excess while answers are late or missing.
func (l *Limit) mostGuessed(nodes int) float64 {
	if l.Slots > 0 {
		return guessedPart * float64(l.Slots) / float64(nodes)
	}
	return guessedPart * (l.Burst + guessSeconds*l.Rate) / float64(nodes)
}

// whole returns what the home divides among the nodes, which is the rate or the slots.
func (l *Limit) whole() float64 {
	if l.Slots > 0 {
		return float64(l.Slots)
	}
	return l.Rate
}

// hasBucketOf reports whether no tokens have to be rescaled when l is replaced by to.
func (l *Limit) hasBucketOf(to *Limit) bool {
	return to.Slots > 0 || (l.Rate == to.Rate && l.Burst == to.Burst)
}

// isolatedSlots returns one node's share of the slots, reduced by Isolated.
func (l *Limit) isolatedSlots(nodes int) int64 {
	return int64(l.Isolated * float64(l.Slots) / float64(nodes))
}

// longestWait returns how long a request may wait for the home.
func (l *Limit) longestWait() time.Duration {
	if l.Hold < 0 {
		return maxWait
	}
	return min(l.Hold, maxWait)
}

// shrinkFactors returns by which factors leased tokens and rates are reduced when l is
// replaced by to. They are at most 1.
func (l *Limit) shrinkFactors(to *Limit) (tokens, rate float64) {
	tokens = min(1, to.Burst/l.Burst)
	rate = 1
	if l.Rate > 0 {
		rate = min(1, to.Rate/l.Rate)
	}
	return tokens, rate
}

// never is the longest duration. Adding a time to it does not overflow.
const never = 1 << 62

// fromSeconds converts s, limited to what a Duration can hold.
func fromSeconds(s float64) time.Duration {
	if s*1e9 >= never {
		return never
	}
	return time.Duration(s * 1e9)
}
