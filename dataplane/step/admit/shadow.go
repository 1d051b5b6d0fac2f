package admit

import (
	"slices"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
)

// countShadows counts what the shadow limits of a request would decide.
func (checker *Limits) countShadows(x *exchange.Exchange) {
	for l := range x.ShadowLimits {
		if l.Count != nil {
			checker.lookAtShadow(x, l)
			continue
		}
		x.Scratch.LimitSubject = x.AppendLimitSubject(x.Scratch.LimitSubject[:0], l.Key)
		held := checker.countShadow(x, l, x.Scratch.LimitSubject)
		x.HeldLimits = append(x.HeldLimits, held...)
	}
}

// countShadow counts what a shadow limit would decide. It returns the slots to release when the request has ended.
func (checker *Limits) countShadow(x *exchange.Exchange, l *live.Limit, subject []byte) (held []quota.Cost) {
	for _, q := range slices.Backward(l.Quotas) { // the rate last, since it may have to ask its home
		ask := quota.Cost{Limit: q, Key: checker.keyOf(x, l, q, subject)}
		d := checker.Limiter.Take([]quota.Cost{ask})
		if d.First {
			checker.Limiter.Name(ask.Key, x.LimitSubjectName(l.Key))
		}
		switch {
		case d.Verdict == quota.Wait: // the request does not
			checker.countShadowLater(l, ask, d.Ticket)
			return held
		case d.Verdict == quota.Deny:
			countShadowDecision(l, d)
			return held
		case q.Slots > 0:
			held = append(held, ask)
		default:
			billing.Add(checker.Limiter, &ask, 1)
		}
	}
	countShadowDecision(l, quota.Decision{Verdict: quota.Allow})
	return held
}

// countShadowLater counts the decision on a ticket in the background.
func (checker *Limits) countShadowLater(l *live.Limit, ask quota.Cost, t quota.Ticket) {
	checker.Pending.Go(func() {
		d := checker.Limiter.Wait(t, func() bool { return false }, nil)
		countShadowDecision(l, d)
		if d.Verdict == quota.Allow {
			billing.Add(checker.Limiter, &ask, 1)
		}
	})
}

func countShadowDecision(l *live.Limit, d quota.Decision) {
	if d.Verdict == quota.Deny {
		l.Counts.WouldRefuse.Add(1)
	} else {
		l.Counts.Allowed.Add(1)
	}
}
