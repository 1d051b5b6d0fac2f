package quota

import (
	"math"
	"time"

	"github.com/meshgw/meshgw/quota/wire"
)

// allocation is what a node can get of a limit when it reports.
type allocation struct {
	budget      float64 // tokens/s that the home may lease in total
	weight      float64 // the node's part of all demand, 0..1
	fair        float64 // tokens/s: its part of the budget
	wantedRate  float64 // tokens/s that it should get
	rate        float64 // tokens/s that it gets
	saturated   bool    // demand exceeds the budget
	perRequest  bool    // the fair rate is too low to be leased: the node gets single tokens
	nodes       int     // number of nodes in the mesh
	underserved bool    // the node denies requests, because other nodes hold too much
}

// allocationFor computes the allocation of a node whose old lease has been taken back.
func (pool *tokenPool) allocationFor(
	now time.Duration,
	holder *leaseholder,
	r *wire.Report,
	mesh *meshState,
	budget float64,
) allocation {
	alloc := allocation{budget: budget, weight: 1, saturated: pool.demand > budget, nodes: mesh.known}
	if pool.demand > 0 {
		alloc.weight = float64(holder.demand) / pool.demand
	}
	alloc.fair = alloc.weight * max(budget, 0) * (1 - unleasedShare)
	alloc.wantedRate = min(alloc.fair, r.Demand*(1+pool.headroomFor(budget)))
	if now < pool.deadlines.get().oldLeasesUntil {
		alloc.wantedRate = min(alloc.wantedRate, max(r.Claim, budget/float64(mesh.known)))
	}
	alloc.rate = max(0, min(alloc.wantedRate, budget-pool.leasedRate))
	alloc.perRequest = alloc.fair*mesh.period.Seconds() < 0.5
	if alloc.perRequest {
		alloc.rate = 0
	}
	alloc.underserved = r.Starving && alloc.rate < alloc.wantedRate/2
	return alloc
}

// headroomFor is how much more than its demand a node gets, as a part of the demand.
func (pool *tokenPool) headroomFor(budget float64) float64 {
	if pool.demand < lightUseShare*budget {
		return wideHeadroom
	}
	return headroom
}

// grantLease takes the node's share out of the pool and returns the answer to its
// report. returned is how many tokens of its last lease the node has not used.
func (pool *tokenPool) grantLease(
	holder *leaseholder,
	r *wire.Report,
	alloc *allocation,
	period time.Duration,
	returned float64,
) wire.Grant {
	tokens := pool.tokensFor(r, alloc, period.Seconds(), returned)
	if !pool.usedUp {
		tokens = pool.waitersFirst(holder, tokens, alloc.perRequest)
	}
	pool.bucket.tokens -= tokens
	holder.tokens = tokens
	holder.rate = alloc.rate
	pool.leasedRate += alloc.rate

	getsMostOfWanted := alloc.rate > 0.8*alloc.wantedRate && alloc.rate > 0
	g := wire.Grant{
		Key:       r.Key,
		Seq:       r.Seq,
		Count:     r.Count,
		Tokens:    tokens,
		Rate:      alloc.rate,
		Level:     min(max(0, (pool.bucket.tokens+tokens)/pool.limit.Burst), 1),
		Saturated: pool.usedUp && alloc.saturated && getsMostOfWanted,
	}
	tookLastToken := tokens >= 1-epsilon && pool.bucket.tokens < 1-epsilon
	hasSteadyShare := alloc.fair >= 1 && holder.steadyReports >= 2
	switch {
	case !pool.usedUp: // other nodes hold unused tokens, and are recalled
	case tokens < 1-epsilon && alloc.rate == 0 && r.Starving:
		g.Deny = 5 * period
		if alloc.budget > 0 {
			untilNextToken := fromSeconds(max(0, 1-pool.bucket.tokens) / alloc.budget)
			longest := g.Deny + fromSeconds(min(0.5/alloc.budget, maxDenySeconds))
			g.Deny = min(untilNextToken, longest)
		}
	case alloc.perRequest && alloc.saturated && tookLastToken && hasSteadyShare:
		// Pacing: while tokens are scarce, no node may request much more than its share.
		g.Deny = min(fromSeconds(0.7*tokens/alloc.fair), 5*period)
	}
	return g
}

// tokensFor is how many tokens of the pool a node gets. A negative result is the node's
// part of the debt.
func (pool *tokenPool) tokensFor(r *wire.Report, alloc *allocation, period, returned float64) float64 {
	left := pool.bucket.tokens
	want := float64(r.Want)
	coming := r.Demand * period
	need := 1.5*coming + 2*math.Sqrt(coming) + want // enough until the next report
	switch {
	case left <= 0 && alloc.perRequest: // a lease without a rate could not repay a debt
		return 0
	case left <= 0:
		return alloc.weight * left
	case pool.monthlyLease(need, alloc.nodes) > want:
		return pool.monthlyLease(need, alloc.nodes)
	case alloc.perRequest:
		expected := 1.0 // if requests can wait, a node keeps a token only if it will surely use it
		if pool.limit.Hold == 0 {
			expected = 0.3
		}
		if r.Starving || coming > expected {
			return min(want, math.Floor(left+epsilon))
		}
		return 0
	case alloc.saturated && alloc.nodes == 1: // no other node could use a reserve
		return left
	case alloc.saturated:
		part := min(min(poolShares*alloc.weight, maxPoolPart)*left, 2*need)
		part = max(part, min(returned, want+alloc.rate*period)) // the node keeps what it had saved
		if alloc.underserved {
			part = max(part, min(need, left/4))
		}
		return min(part, left)
	default:
		part := 0.1
		if r.Starving {
			part = 0.5
		}
		return min(need, left, max(poolShares*alloc.weight, part)*left)
	}
}
