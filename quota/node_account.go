package quota

import "time"

// account is Take for costs that are known only after the work, such as the tokens of language models: a request first
// asks whether anything is left, and is charged when it has ended. None waits for the home, whose last answer tells
// well enough.
func (e *Engine) account(now time.Duration, asks []Ask) (worst Decision) {
	members := e.membership.Load()
	for i := range asks {
		var room [1]lockedAsk
		a := &e.table.lockEntries(now, asks[i:i+1], members, room[:0])[0]
		d := Decision{}
		charged := a.entry.account(now, a, asks[i].Charge, members)
		d.Verdict = a.verdict
		d.Flush = e.notify(a.entry, now, members.period)
		a.entry.describe(&d, now, charged, members)
		a.entry.mu.Unlock()
		flush := d.Flush || worst.Flush
		isFirstDenial := d.Verdict == Deny && worst.Verdict == Allow
		hasLessLeft := d.Verdict == worst.Verdict && d.Remaining < worst.Remaining
		if i == 0 || isFirstDenial || hasLessLeft {
			worst = d
		}
		worst.Flush = flush
	}
	return worst
}

// account sets the verdict on a, and returns how many tokens were charged.
func (e *entry) account(now time.Duration, a *lockedAsk, charge Charge, members *membership) (charged int64) {
	switch charge {
	case ChargeBack:
		e.refund(a.cost)
		return 0
	case LookOnly:
		return 0
	}
	if charge == ChargeNothing && !e.hasTokens(now, members) {
		a.verdict = Deny
		e.apply(now, a, Deny, members)
		return 0
	}
	e.lastRequest = now
	// Charging needs no leased tokens, but the demand keeps the node asking the home.
	e.demand.add(now, 1, members.period)
	if charge == ChargeAlways {
		e.spend(a.cost)
		return a.cost
	}
	return 0
}

// hasTokens reports whether anything is left in the whole mesh, as far as this node knows.
func (e *entry) hasTokens(now time.Duration, members *membership) bool {
	return e.failsOpen(now, members) || (now >= e.denyUntil && e.remaining() > 0)
}
