package cost

import (
	"cmp"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
)

// reservation is the estimated cost of a request at one limit.
type reservation struct {
	limit    *live.Limit
	ask      quota.Cost
	decision quota.Decision // for a shadow limit, the verdict can still be Wait

	exceedsBurst bool           // the limit would deny the reservation even if nothing had been used
	noCredits    *problem.Error // nil unless a prepaid tenant cannot afford the reservation
}

// reserve makes a reservation at each limit, and rejects x if a limit denies it. In both cases the caller must settle
// all reservations.
func (l *limits) reserve(x *exchange.Exchange, applicable []*live.Limit, c *call) []reservation {
	limiter := l.host.Proxy.Limiter()
	all := make([]reservation, len(applicable))
	// All limits are asked before any wait, so that their home nodes are asked at the same time.
	for i, limit := range applicable {
		q := limit.Quotas[0]
		x.Scratch.LimitSubject = x.AppendLimitSubject(x.Scratch.LimitSubject[:0], limit.Key)
		key := limit.KeyFor(limiter, q, x.CompiledTenant(), x.Scratch.LimitSubject)
		burst := limit.BurstOfKey(limiter, x.CompiledTenant(), key)
		amount := c.estimate(limit, limit.MostGuessed(x.CompiledTenant(), burst))
		ask := quota.Cost{Limit: q, Key: key, Amount: amount, Charge: quota.ChargeReservation}
		ask.Deposit = c.deposit(limit, ask.Amount, burst)
		all[i] = reservation{limit: limit, ask: ask, exceedsBurst: ask.Amount > burst}
		if all[i].exceedsBurst {
			all[i].decision = quota.Decision{Verdict: quota.Deny, Limit: q, RetryAfter: q.Window}
			billing.Cycle{}.Complete(&all[i].decision, limiter.WallTime())
			continue
		}
		all[i].decision = limiter.Take([]quota.Cost{ask})
		if all[i].decision.First {
			limiter.Name(ask.Key, x.LimitSubjectName(limit.Key))
		}
	}
	for i := range all {
		if r := &all[i]; !r.limit.Shadow {
			began := time.Now()
			isDelayed := r.decision.Verdict == quota.Wait
			r.decision = l.await(r.decision)
			r.limit.EndWithPeriod(limiter, x.CompiledTenant(), &r.decision)
			r.confirmDenial(limiter, x)
			if isDelayed {
				x.NoteLimitWait(r.limit, began, r.decision.Verdict)
			}
			x.Queued += time.Since(began)
			r.describeTo(x)
		}
	}
	if x.LimitDecision.Verdict == quota.Deny {
		reject(x, all, c)
		l.noteUsedUp(x, all)
		return all
	}
	for i := range all {
		r := &all[i]
		if !r.limit.Shadow {
			r.limit.Counts.Allowed.Add(1)
		}
		if !r.limit.Shadow && r.ask.Limit.Monthly {
			x.Scratch.MonthlyQuotas = append(x.Scratch.MonthlyQuotas, r.decision)
		}
	}
	return all
}

// confirmDenial checks a denial against the tenant's credits.
func (r *reservation) confirmDenial(limiter billing.Limiter, x *exchange.Exchange) {
	before := r.decision.RetryAfter
	r.noCredits = r.limit.ConfirmDenial(limiter, x.CompiledTenant(), &r.ask, &r.decision)
	if r.decision.RetryAfter < before || r.limit.IsPrepaid(x.CompiledTenant()) {
		r.exceedsBurst = false // credits can raise the burst
	}
}

// await returns the final decision. The wait is short, and is not canceled if the client leaves: the home node may
// have charged the reservation already, and only its answer shows whether a refund is due.
func (l *limits) await(d quota.Decision) quota.Decision {
	if d.Verdict != quota.Wait {
		return d
	}
	return l.host.Proxy.Limiter().Wait(d.Ticket, func() bool { return false }, nil)
}

// describeTo makes the RateLimit headers describe r if it matters more to the client than the earlier decisions. That
// is the denial with the longest wait, or else the limit of which the smallest part is left.
func (r *reservation) describeTo(x *exchange.Exchange) {
	d := r.decision
	shown := x.LimitDecision
	d.Limit = cmp.Or(d.Limit, r.ask.Limit) // a node that is stopping denies without naming the limit
	var mattersMore bool
	switch {
	case d.Verdict != shown.Verdict:
		mattersMore = d.Verdict == quota.Deny
	case d.Verdict == quota.Deny:
		mattersMore = d.RetryAfter > shown.RetryAfter
	default:
		mattersMore = shown.Limit == nil || partLeft(d) < partLeft(shown)
	}
	if mattersMore {
		x.LimitDecision = d
		x.CostLimit = r.limit
	}
}

func partLeft(d quota.Decision) float64 {
	return float64(d.Remaining) / max(d.Limit.Burst, float64(d.Limit.Slots))
}

// reject rejects a request that x.CostLimit has denied.
func reject(x *exchange.Exchange, all []reservation, c *call) {
	if i := slices.IndexFunc(all, func(r reservation) bool { return r.noCredits != nil }); i >= 0 {
		x.LimitDecision = all[i].decision // no wait helps, so other denials do not matter
		x.LimitDecision.Limit = cmp.Or(x.LimitDecision.Limit, all[i].ask.Limit)
		x.CostLimit = all[i].limit
		x.CostLimit.Counts.Refused.Add(1)
		x.Result.Reject(*all[i].noCredits)
		return
	}
	x.CostLimit.Counts.Refused.Add(1)
	isTooLarge := slices.ContainsFunc(all, func(r reservation) bool { return !r.limit.Shadow && r.exceedsBurst })
	e := problem.LimitExceeded(!isTooLarge && x.LimitDecision.IsMonthUsedUp())
	switch {
	case !countsTokens(x.CostLimit):
	case isTooLarge:
		e.Detail = "This request could cost more than the limit ever allows at once: lower max_tokens, or shorten the prompt."
		e.Fields = message.Append(nil, "x-should-retry", []byte("false"))
	case c.couldBoundOutput(x.CostLimit):
		e.Detail = "Too few tokens are left for a response of unknown length: set max_tokens, or see Retry-After."
	case e.MonthUsedUp:
		e.Detail = "Too few tokens of the monthly quota are left for this request: see Retry-After."
	default:
		e.Detail = "Too few tokens are left for this request: see Retry-After."
	}
	x.Result.Reject(e)
}

// noteUsedUp tells the limiter which monthly quotas have rejected x until their end, or until a purchase. Less than a
// reservation is left of them, so their use may never reach the thresholds at which the tenant is warned.
func (l *limits) noteUsedUp(x *exchange.Exchange, all []reservation) {
	for i := range all {
		r := &all[i]
		isUsedUp := x.Result.Problem.MonthUsedUp && !r.limit.Shadow && r.decision.IsMonthUsedUp()
		if (isUsedUp || r.noCredits != nil) && billing.IsBilled(r.ask.Limit) {
			l.host.Proxy.Limiter().NoteUsedUp(r.ask.Key)
		}
	}
}

// A settlement is the real cost of a request at one limit.
type settlement struct {
	cost             int64
	isEstimated      bool
	precedesResponse bool // the client is still waiting for the end of its response
}

// settle charges or refunds the difference between a reservation and the real cost. It waits for the home node only if
// the client's next request could be rejected without the refund, because that request may go to another node.
func (l *limits) settle(r reservation, s settlement) {
	if r.decision.Verdict == quota.Wait {
		l.settling.Go(func() {
			r.decision = l.await(r.decision)
			l.settle(r, s)
		})
		return
	}
	isAllowed := r.decision.Verdict == quota.Allow
	switch {
	case r.limit.Shadow && isAllowed:
		r.limit.Counts.Allowed.Add(1)
	case r.limit.Shadow:
		r.limit.Counts.WouldRefuse.Add(1)
	}
	limiter := l.host.Proxy.Limiter()
	switch isCounted := isAllowed || r.limit.Shadow; {
	case isCounted && s.isEstimated:
		billing.AddEstimate(limiter, &r.ask, s.cost)
	case isCounted:
		billing.Add(limiter, &r.ask, s.cost)
	}
	reserved := r.ask.Amount + r.decision.Deposit
	// The home counts the open reservations of tokens, so it must also hear of a difference of zero.
	if !isAllowed || (s.cost == reserved && !r.ask.Limit.Reserves) {
		return
	}
	difference := quota.Cost{
		Limit:  r.ask.Limit,
		Key:    r.ask.Key,
		Amount: s.cost - reserved,
		Charge: quota.ChargeCallAlways,
	}
	isRefundNeeded := s.cost < reserved && r.decision.Remaining < reserved && !r.limit.Shadow
	switch d := limiter.Take([]quota.Cost{difference}); {
	case d.Verdict != quota.Wait:
	case s.precedesResponse && isRefundNeeded:
		l.await(d)
	default:
		l.settling.Go(func() { l.await(d) }) // the limiter keeps the answer until it is fetched
	}
}
