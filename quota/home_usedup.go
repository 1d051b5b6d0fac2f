package quota

import (
	"cmp"
	"math"
	"time"
)

// outstanding returns how many tokens a holder has been leased since its last report.
func (holder *leaseholder) outstanding(now time.Duration) float64 {
	if !holder.leased {
		return 0
	}
	return holder.tokens + holder.rate*(now-holder.reportedAt).Seconds()
}

// updateUsedUp decides whether the requests for a key exceed its rate limit. Only then may nodes reject requests
// without asking. An empty pool does not show that, because other nodes may hold unused tokens. Neither does a
// high demand, which a short burst causes too. But a key stays used up for as long as the demand is high.
func (pool *tokenPool) updateUsedUp(now time.Duration, budget float64, mesh *meshState) {
	l := pool.limit
	if l.Hold == 0 { // requests can't wait for tokens to be recalled
		pool.usedUp = true
	}
	if pool.usedUp && (l.Hold == 0 || pool.demand > budget) {
		return
	}
	unused := pool.bucket.tokens + max(0, budget)*pool.chargeDelay(now, mesh).Seconds()
	for i := range pool.holders {
		if holder := &pool.holders[i]; holder.leased {
			unused += holder.outstanding(now) - float64(holder.waiting)
		}
	}
	pool.usedUp = unused < nearlyEmpty*l.Burst
}

// repaymentTime returns how long the nodes must reject requests, because they have admitted more than the pool had.
// They would otherwise go on admitting ahead, as each node takes the whole refill for its own. A limit that refills
// slowly needs no such pause, because its debt is repaid before any node expects plentyLeft.
func (pool *tokenPool) repaymentTime(now time.Duration, budget float64, mesh *meshState) time.Duration {
	l := pool.limit
	if !pool.usedUp || !l.isLenient(mesh.spansRegions) || l.refillsSlowly() {
		return 0
	}
	rate := max(budget, l.Rate/2) // a side with a smaller share admits nothing ahead
	unused := pool.bucket.tokens + rate*pool.chargeDelay(now, mesh).Seconds()
	for i := range pool.holders {
		unused += pool.holders[i].outstanding(now)
	}
	return timeToFill(-unused, rate)
}

// chargeDelay estimates how long after their arrival requests are charged to the pool. A full pool does not refill
// during that time, so it then has fewer tokens than the client may expect. Requests wait for these tokens.
func (pool *tokenPool) chargeDelay(now time.Duration, mesh *meshState) time.Duration {
	most := pool.limit.longestWait() / 2
	if pool.isMoving(now) { // requests have waited while the key moved
		return most
	}
	delay := mesh.peers.RoundTrips.Mean()
	for i := range pool.holders {
		p := mesh.peers.Get(pool.holders[i].node)
		if p == nil || p == mesh.peers.Self || !pool.holders[i].leased {
			continue
		}
		// The report, the lease and the next report each travel one way. The first ping may still be on its way too.
		delay = max(delay, cmp.Or(p.RoundTrip.Mean()*3/2, most))
	}
	return min(delay, most)
}

// unmetTokens returns how many tokens the waiting requests at all holders lack.
func (pool *tokenPool) unmetTokens() (unmet float64) {
	for i := range pool.holders {
		if holder := &pool.holders[i]; holder.leased {
			unmet += max(0, float64(holder.waiting)-holder.tokens)
		}
	}
	return unmet
}

// waitersFirst adjusts the tokens of a lease for a key that is not used up. The holder gets all tokens that its
// waiting requests need, and no spare tokens that requests at other nodes wait for.
func (pool *tokenPool) waitersFirst(holder *leaseholder, tokens float64, whole bool) float64 {
	left := max(0, pool.bucket.tokens)
	waiting := float64(holder.waiting)
	tokens = max(min(waiting, left), min(tokens, left-(pool.unmetTokens()-waiting)))
	if whole {
		return math.Floor(tokens + epsilon)
	}
	return tokens
}
