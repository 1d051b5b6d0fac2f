package admit

import (
	"sync"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
)

// Limiter decides whether requests are within their limits. It must be safe for concurrent use.
type Limiter interface {
	billing.Limiter

	// Name stores the subject of a key in readable form. It is called for those decisions that have First set.
	// Quoted values in the subject come from the client and may be credentials, so they must not be shown.
	Name(k quota.Key, subject string)
	// Take counts one request against all of asks, and returns the decision. It does not keep the
	// slice.
	Take(asks []quota.Cost) quota.Decision
	// Wait returns the decision on a request that Take has delayed. It returns after about half a
	// second at most, for a queue after its wait, or as soon as gone reports that the client has disconnected.
	// It also calls gone whenever it receives from wake, which may be nil.
	// A request that has both regional and other limits can get the verdict Wait once more, with a new ticket.
	Wait(t quota.Ticket, gone func() bool, wake <-chan struct{}) quota.Decision
	// Release frees the concurrency slots of an allowed request.
	Release(asks []quota.Cost)
}

// Limits applies the limits of the table to requests.
type Limits struct {
	Limiter Limiter
	Pending *sync.WaitGroup // counts the decisions that no request waits for
}

// Check rejects the request if a limit of its route or tenant is exceeded.
func (checker *Limits) Check(x *exchange.Exchange) bool {
	if x.Preflight {
		return true
	}
	if len(x.Route.Limits) == 0 && (x.Tenant == nil || x.Tenant.Limit == nil) {
		checker.countShadows(x)
		return true
	}
	asks := checker.asks(x)
	d, taken := checker.take(x, asks)
	if d.Verdict == quota.Deny && x.WaitedForLimit && isGone(x) {
		return x.Result.Reject(exchange.ClientClosed())
	}
	x.LimitDecision = checker.endWithPeriod(x, d)
	countDecision(x)
	if d.First {
		checker.labelKeys(x, asks)
	}
	checker.noteMonthlyQuotas(x, asks)
	if d.Verdict != quota.Allow {
		return checker.rejectAsks(x, asks)
	}
	x.HeldLimits = taken
	awaitStatuses(x, taken)
	checker.countShadows(x)
	return true
}

// rejectAsks is like reject, but tells a prepaid tenant if it has no credits.
func (checker *Limits) rejectAsks(x *exchange.Exchange, asks []quota.Cost) bool {
	d := &x.LimitDecision
	if d.Limit == nil || !d.Limit.Monthly {
		return reject(x)
	}
	i := 0 // the first ask of each limit is that of its rate
	for l := range x.Limits {
		if l.Name == d.Limit.Name {
			if e := l.ConfirmDenial(checker.Limiter, x.CompiledTenant(), &asks[i], d); e != nil {
				checker.Limiter.NoteUsedUp(asks[i].Key)
				x.Scratch.Tally.Open = x.Scratch.Tally.Open[:0]
				return x.Result.Reject(*e)
			}
			break
		}
		i += len(l.Quotas)
	}
	return reject(x)
}

// reject rejects a request that x.LimitDecision has denied. Such a request counts at no limit.
func reject(x *exchange.Exchange) bool {
	x.Scratch.Tally.Open = x.Scratch.Tally.Open[:0]
	d := &x.LimitDecision
	if d.Limit != nil && d.Limit.Slots > 0 {
		return x.Result.Reject(problem.Error{
			Code:   problem.ConcurrencyExceeded,
			Detail: "Too many concurrent requests.",
		})
	}
	return x.Result.Reject(problem.LimitExceeded(d.IsMonthUsedUp()))
}

// Release frees the concurrency slots of the request.
func (checker *Limits) Release(x *exchange.Exchange) {
	if x.HeldLimits != nil {
		checker.Limiter.Release(x.HeldLimits)
		x.HeldLimits = nil
	}
}

// asks returns the limits that apply to the request, with its keys.
func (checker *Limits) asks(x *exchange.Exchange) []quota.Cost {
	asks := x.LimitAsks[:0]
	for l := range x.Limits {
		subject := x.AppendLimitSubject(x.Scratch.LimitSubject[:0], l.Key)
		x.Scratch.LimitSubject = subject
		for _, q := range l.Quotas {
			asks = append(asks, quota.Cost{Limit: q, Key: checker.keyOf(x, l, q, subject)})
		}
	}
	return asks
}

// countDecision counts an allowed request at all its limits, and a rejected one at the limit that
// rejected it.
func countDecision(x *exchange.Exchange) {
	for l := range x.Limits {
		switch {
		case x.LimitDecision.Verdict == quota.Allow:
			l.Counts.Allowed.Add(1)
		case x.LimitDecision.Limit != nil && x.LimitDecision.Limit.Name == l.Name:
			l.Counts.Refused.Add(1)
		}
	}
}

// labelKeys stores the readable names of the request's keys in the limiter.
func (checker *Limits) labelKeys(x *exchange.Exchange, asks []quota.Cost) {
	i := 0
	for l := range x.Limits {
		name := x.LimitSubjectName(l.Key)
		for range l.Quotas {
			if name != "" {
				checker.Limiter.Name(asks[i].Key, name)
			}
			i++
		}
	}
}
