package quota

import "time"

// Verdict is the outcome for a request.
type Verdict uint8

// The possible outcomes.
const (
	Allow Verdict = iota // the request is counted already
	Deny                 // nothing was charged, except for a call (see ChargeCall)
	Wait                 // Poll will return the outcome, by Decision.Until at the latest
)

// String returns the verdict as metrics show it.
func (v Verdict) String() string {
	switch v {
	case Allow:
		return "allow"
	case Deny:
		return "deny"
	default:
		return "wait"
	}
}

// A Cost is one limit that a request must pass, and what it costs there.
type Cost struct {
	Limit  *Limit
	Key    Key
	Amount int64 // tokens or slots; below 1 counts as 1, except for a call
	Charge Charge

	// Deposit is what an allowed ChargeReservation takes besides Amount, even if less is left. Only Amount decides
	// whether the call is allowed. Decision.Deposit says whether the deposit was taken.
	Deposit int64
}

// Charge says when the amount of a Cost is charged. Modes other than ChargeIfLeft apply only to rate
// limits, and must be the only Cost passed to Take.
type Charge uint8

// The ways to charge.
const (
	// ChargeIfLeft charges the cost if all limits of the request have that much left, and otherwise denies the request.
	ChargeIfLeft Charge = iota
	// ChargeNothing charges nothing, and denies the request if this node knows of no token that is left. It never waits.
	// It causes no message unless it denies the request, so its denial may be outdated.
	ChargeNothing
	// ChargeAlways charges for work that has been done, even if less is left. Later requests wait for the rest.
	ChargeAlways
	// ChargeBack refunds an earlier charge.
	ChargeBack
	// LookOnly reports what is left, and does not count as a request.
	LookOnly

	// ChargeCall is for calls of Envoy's rate limit service. A call is allowed if its cost is left. A
	// cost above 1 counts even if the call is denied, because it may be the charge for work that is
	// done. A cost of 0 only asks whether the limit is exceeded, and a negative cost is a refund.
	ChargeCall
	// ChargeCallAlways is like ChargeCall, but a cost of 1 also counts if the call is denied.
	ChargeCallAlways
	// ChargeReservation is a call for the estimated cost of work that has not begun. It is free if it is denied. The
	// caller settles the difference from the real cost with ChargeCallAlways.
	ChargeReservation
)

func (a *Cost) isCall() bool {
	return a.Charge == ChargeCall || a.Charge == ChargeCallAlways || a.Charge == ChargeReservation
}

// isFreeIfDenied reports whether a is a call that is only charged if it is allowed.
func (a *Cost) isFreeIfDenied() bool { return a.isPlainCall() || a.Charge == ChargeReservation }

// isPlainCall reports whether a is a call that behaves like an ordinary request: it costs 1, and is
// free if it is denied.
func (a *Cost) isPlainCall() bool { return a.Charge == ChargeCall && a.Amount == 1 }

func (a *Cost) cost() int64 { return max(1, a.Amount) }

// MaxAsks is the most limits that can apply to one request.
const MaxAsks = 8

// Ticket identifies a waiting request; 0 is none.
type Ticket uint64

// A Decision is the outcome for one request. It describes the limit that denied it or,
// if none did, the one with the least left.
type Decision struct {
	Verdict    Verdict
	Flush      bool          // there is something urgent to send: call Poll now, before the time that it returned
	Degraded   bool          // the home is unreachable or nodes are missing, so the limit is enforced less exactly
	First      bool          // the first request that this node admits for the key, of a rate limit
	Limit      *Limit        // nil if no limit applies
	Remaining  int64         // estimate of the tokens left in the whole mesh
	Reset      time.Duration // until the bucket is full again
	RetryAfter time.Duration // if denied: when a retry may succeed
	Ticket     Ticket        // if waiting
	Until      time.Duration // if waiting: the latest time of the outcome, on the caller's clock
	Deposit    int64         // if allowed: Cost.Deposit, or zero if the home takes no deposits

	engineRetry time.Duration // RetryAfter before EndWithPeriod has bounded it
}

// UsedUp returns the decision on a key that can use nothing of a monthly quota. The Engine can't make that decision,
// because it needs a Burst of at least 1.
func UsedUp(l *Limit) Decision { return Decision{Verdict: Deny, Limit: l, RetryAfter: never} }

// Resolved is the outcome for a request that waited: Allow or Deny.
type Resolved struct {
	Ticket   Ticket
	Decision Decision
}
