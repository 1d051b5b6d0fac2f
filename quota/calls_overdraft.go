package quota

import (
	"math"
	"time"
)

// overdraft is what rejected calls have cost beyond the tokens of a bucket.
//
// The cost of a rejected call has to count, because the call may be the charge for work that is
// already done. If that cost were an ordinary debt, a client that keeps calling too fast would
// never be admitted again. So an overdraft is forgiven once an empty bucket would have refilled,
// much as a counter starts again in the next time window.
//
// As soon as a call is allowed again, the overdraft is paid from the bucket instead. Otherwise the
// refill would be used twice: once to cover the overdraft, and again after the overdraft is forgiven.
type overdraft struct {
	tokens float64
	// until is the time at which the overdraft is forgiven.
	until time.Duration

	// A call that costs 0 is allowed at an empty bucket, because the limit is not exceeded yet. After a
	// rejection it needs a whole token until this time. Otherwise each token would admit two requests.
	exceededUntil time.Duration
}

// at returns how many tokens are overdrawn.
func (o *overdraft) at(now time.Duration) float64 {
	if now >= o.until {
		return 0
	}
	return o.tokens
}

// pay ends the overdraft, and returns the tokens that the caller must take out of the bucket for it.
func (o *overdraft) pay(now time.Duration) (tokens float64) {
	tokens = o.at(now)
	o.tokens = 0
	return tokens
}

// matters reports whether o can affect any decision.
func (o *overdraft) matters(now time.Duration) bool { return o.at(now) > 0 || now < o.exceededUntil }

// decide decides on a call, given the tokens in the bucket of l. It returns how many tokens the
// caller must take out of the bucket. A negative cost is a refund, and then taken is negative too.
// isPlain is as Cost.isFreeIfDenied reports it.
func (o *overdraft) decide(
	now time.Duration,
	l *Limit,
	tokens float64,
	cost int64,
	isPlain bool,
) (allowed bool, taken float64) {
	o.tokens = o.at(now)
	left := tokens - o.tokens + epsilon
	amount := float64(cost)
	switch {
	case cost == 0 && left < 1:
		return left >= 0 && now >= o.exceededUntil, 0
	case cost < 0:
		repaid := min(-amount, o.tokens)
		o.tokens -= repaid
		o.exceededUntil = 0
		return true, amount + repaid
	case left >= amount:
		return true, amount + o.pay(now)
	}
	refilled := now + l.refillTime(l.Burst)
	o.exceededUntil = refilled
	switch {
	case isPlain: // as in any token bucket, an ordinary request that is rejected is free
		return false, 0
	case o.tokens == 0: // only the first rejected call empties the bucket, so that it refills meanwhile
		taken = math.Floor(max(0, left))
		o.until = refilled
	}
	o.tokens += amount - taken
	return false, taken
}

// timeUntil returns how long it takes until a call of this cost is allowed, given the tokens in the
// bucket of l. For a cost above the burst, it returns the time until the bucket is full.
func (o *overdraft) timeUntil(now time.Duration, l *Limit, tokens float64, cost int64) time.Duration {
	need := min(float64(max(cost, 1)), l.Burst)
	refill := func(to float64) time.Duration { return l.refillTime(to - tokens) }
	wait := max(refill(need), o.until-now)
	if with := need + o.at(now); with <= l.Burst {
		wait = min(wait, refill(with))
	}
	return wait
}
