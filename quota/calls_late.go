package quota

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
	"github.com/meshgw/meshgw/quota/wire"
)

// A lateCall is a call that this node has decided by itself, because the home did not answer in time. A home that was
// only paused still charges the call, so its answer shows what has been counted twice.
type lateCall struct {
	ticket Ticket
	home   *peers.Peer
	ask    Cost
	excess int64 // tokens that count twice if the home charges the call; negative for a refund
}

// expectLateAnswer remembers a call that has timed out. charged is what this node has charged in place of the home.
func (e *Engine) expectLateAnswer(w *waiter, charged int64) {
	late := lateCall{ticket: w.ticket, home: w.asked, ask: w.asks[0], excess: charged}
	if late.ask.isFreeIfDenied() { // the request was either rejected or charged here
		late.excess = late.ask.Amount + late.ask.Deposit
	}
	if late.excess != 0 {
		e.lateCalls = append(e.lateCalls[max(0, len(e.lateCalls)+1-maxWaiters):], late)
	}
}

// receiveLateAnswer corrects the count of a late call. The correction reaches the home with the next report, or
// through returnCredit after that report.
func (e *Engine) receiveLateAnswer(now time.Duration, from *peers.Peer, answer *wire.Answer) {
	i := slices.IndexFunc(e.lateCalls, func(late lateCall) bool {
		return late.ticket == Ticket(answer.ID) && late.home == from && late.ask.Key == Key(answer.Key)
	})
	if i < 0 || answer.Declined {
		return
	}
	late := e.lateCalls[i]
	e.lateCalls = slices.Delete(e.lateCalls, i, i+1)
	late.ask.Limit = e.homes.limits[late.ask.Limit.id()] // it may have been edited since
	if late.ask.Limit == nil || late.ask.Limit.Local {
		return
	}
	if late.ask.isFreeIfDenied() && !answer.Allowed {
		return
	}
	en, _ := e.lockForCall(now, late.ask, e.membership.Load())
	defer en.mu.Unlock()
	if late.excess > 0 {
		en.refund(late.excess)
	} else {
		en.spend(-late.excess)
	}
	en.lastRequest = now
	en.reportDue = true
	e.outbox.queueReport(en)
}

// returnCredit refunds the credit of a key to its home, which has just answered a report. This node could not spend the
// credit of a key with calls, because the home decides them. A long quota's credit returns when the key is idle,
// because the node would soon forget it, and the refill is slow. en is locked.
func (e *Engine) returnCredit(now time.Duration, en *entry, from *peers.Peer) {
	if en.credit == 0 || en.limit.longestWait() == 0 || from != e.homes.members.homeOf(en.key) {
		return
	}
	refund := Cost{Limit: en.limit, Key: en.key, Amount: -int64(en.credit), Charge: ChargeCallAlways}
	if en.calls() == nil {
		if !en.limit.returnsCredit() || en.isLeased {
			return
		}
		refund.Charge = ChargeBack // its answer is ignored, so the key does not become one with calls
	}
	if from != e.self && !e.outbox.hasRoomForCall(now) {
		return
	}
	e.waitMu.Lock()
	defer e.waitMu.Unlock()
	if !e.waitQueue.isFull(false) {
		w := e.sendCall(now, refund, from)
		w.isAbandoned = true
		if en.knowsUse() { // the next request may go by this level, without asking for a new one
			en.raiseLevel(int64(en.credit))
		}
		en.credit = 0
	}
}
