package admit

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/live/statuscount"
	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
)

// A limit that counts by status usually charges a request in Check, and refunds it in Settle. Two kinds of limits
// only look at first, and charge afterwards. A limit on guesses must hold nothing for valid clients, and a shadow
// limit must not make a request wait for the decision that a refund would need.
//
// A monthly quota without the key count takes the same path. It refunds the gateway's own errors, and the requests whose
// clients have given up before anything was sent to an endpoint.

// Settle refunds or charges a request at the limits that count by status. err is the error that ended the response.
func (checker *Limits) Settle(x *exchange.Exchange, now time.Time, err error) {
	if len(x.Scratch.Tally.Open) > 0 {
		checker.settle(x, countedStatus(x, now, err))
	}
}

// SettleUpgrade settles a TCP connection, or a request that switches protocols. Its connection may outlast this process
// or the month.
func (checker *Limits) SettleUpgrade(x *exchange.Exchange) {
	if len(x.Scratch.Tally.Open) > 0 && x.Attempt.Response.Status == http.StatusSwitchingProtocols {
		checker.settle(x, http.StatusSwitchingProtocols)
	}
}

// BillRelayed is BillServed for the response of an endpoint, which may be the error of another gateway.
func (checker *Limits) BillRelayed(x *exchange.Exchange) {
	if len(x.Scratch.Tally.Open) > 0 && x.Attempt.Body != nil && !x.IsErrorOfGateway() {
		checker.BillServed(x)
	}
}

// BillServed counts a request at the monthly quotas without the key count, as soon as its response is known to be no
// error of a gateway. A stream can last for hours, during which bills would lack it and a crash would lose it.
func (checker *Limits) BillServed(x *exchange.Exchange) {
	tally := &x.Scratch.Tally
	open := tally.Open[:0]
	for i := range tally.Open {
		if e := &tally.Open[i]; e.Statuses == nil {
			checker.bill(x, e)
		} else {
			open = append(open, *e)
		}
	}
	tally.Open = open
}

// bill counts a request in the ledger, if the entry's limit is a monthly quota.
func (checker *Limits) bill(x *exchange.Exchange, e *statuscount.Entry) {
	billing.Add(checker.Limiter, &e.Ask, 1)
	if billing.IsBilled(e.Ask.Limit) {
		x.Scratch.Tally.IsBilled = true
	}
}

func (checker *Limits) settle(x *exchange.Exchange, status int) {
	tally := &x.Scratch.Tally
	for i := range tally.Open {
		checker.settleEntry(x, &tally.Open[i], status)
	}
	tally.Open = tally.Open[:0]
}

func (checker *Limits) settleEntry(x *exchange.Exchange, e *statuscount.Entry, status int) {
	isDue := e.IsDue(status, x.Result.Status)
	if e.Statuses == nil { // such an entry is a refund
		hasLeftService := status == statuscount.HangUp && x.Attempt.Seen // which may have done the work
		isDue = !hasLeftService && (x.Result.Problem != nil || x.Result.IsRelayedError)
	}
	isRefund := e.Ask.Charge == quota.ChargeBack
	if isDue != isRefund {
		checker.bill(x, e)
	}
	if !isDue || e.IsOnlyBilled {
		return
	}
	d := checker.Limiter.Take(x.Scratch.Tally.Single(e.Ask, e.Ask.Charge))
	if d.First && !isRefund {
		checker.Limiter.Name(e.Ask.Key, x.LimitSubjectName(e.Key))
	}
}

// countedStatus returns the status by which a request counts.
func countedStatus(x *exchange.Exchange, now time.Time, err error) int {
	_, isCutByUpstream := exchange.IsIncomplete(err)
	hasFailedToSend := err != nil && !isCutByUpstream && x.Result.Problem == nil
	hasLeft := x.Result.Status == exchange.StatusClientClosed || errors.Is(err, exchange.ErrClientClosed)
	status := callStatus(x, err)
	switch {
	case hasLeft, hasFailedToSend, hasBrokenOffUpload(x):
		return statuscount.HangUp
	case status == grpc.Unset:
		return x.Result.Status
	case (status.IsServerError() || status == grpc.Canceled) && hasReachedDeadline(x, now):
		return statuscount.HangUp // the client has chosen when to give up
	}
	return statuscount.OfGRPC(status)
}

// hasBrokenOffUpload reports whether the gateway has answered 400 because a body broke off on its way to the service.
// Over HTTP/1.1, that is how a disconnect during an upload ends.
func hasBrokenOffUpload(x *exchange.Exchange) bool {
	isOwnError := x.Result.Problem != nil && x.Result.Status == http.StatusBadRequest
	return isOwnError && x.Attempt.UploadError() != nil
}

// callStatus returns the status of a gRPC or gRPC-Web call, and grpc.Unset for other requests.
func callStatus(x *exchange.Exchange, err error) grpc.Status {
	_, isCutByUpstream := exchange.IsIncomplete(err)
	isCall := x.GRPC || x.GrpcWeb != grpc.NotWeb
	switch {
	case x.Result.GRPCStatus != grpc.Unset:
		return x.Result.GRPCStatus
	case x.Scratch.Tally.WebStatus != grpc.Unset:
		return x.Scratch.Tally.WebStatus
	case isCall && isCutByUpstream:
		return exchange.IncompleteGRPCStatus(err)
	}
	return grpc.Unset
}

// deadlineSlack allows for services that round a call's timeout down, and so end the call before the gateway would.
const deadlineSlack = 10 * time.Millisecond

// hasReachedDeadline reports whether a gRPC or gRPC-Web call has used up the time that its client allowed.
func hasReachedDeadline(x *exchange.Exchange, now time.Time) bool {
	deadline := exchange.Earlier(x.GRPCDeadline, x.Scratch.Tally.WebDeadline)
	return !deadline.IsZero() && deadline.Sub(now) <= deadlineSlack
}

// awaitStatuses notes which of the charged asks have yet to be billed, or may have to be refunded.
func awaitStatuses(x *exchange.Exchange, charged []quota.Cost) {
	for l := range x.Limits {
		rate := l.Quotas[0]
		if l.Count == nil && !rate.Monthly {
			continue
		}
		if i := slices.IndexFunc(charged, func(a quota.Cost) bool { return a.Limit == rate }); i >= 0 {
			// A limit that never waits admits requests by a guess, so the home may not have charged this request.
			isRefundable := l.Count != nil || rate.Hold != 0
			awaitStatus(x, l, charged[i], quota.ChargeBack).IsOnlyBilled = !isRefundable
		}
	}
}

// awaitStatus adds an entry to the tally. The result is valid until the next call.
func awaitStatus(x *exchange.Exchange, l *live.Limit, ask quota.Cost, then quota.Charge) *statuscount.Entry {
	ask.Charge = then
	tally := &x.Scratch.Tally
	tally.Open = append(tally.Open, statuscount.Entry{Ask: ask, Key: l.Key, Statuses: l.Count, Shadow: l.Shadow})
	return &tally.Open[len(tally.Open)-1]
}

// checkGuesses rejects a request whose client has used up a limit on guesses. It runs before any credentials are
// checked, even against a cache, because the response must not reveal that they are right.
func (checker *Limits) checkGuesses(x *exchange.Exchange) bool {
	if x.Preflight {
		return true
	}
	for _, l := range x.Route.GuessLimits {
		if l.Shadow {
			checker.lookAtShadow(x, l)
			continue
		}
		ask := checker.rateAsk(x, l)
		if d := checker.look(x, ask); d.Verdict == quota.Deny {
			l.Counts.Refused.Add(1)
			if d.First {
				checker.Limiter.Name(ask.Key, x.LimitSubjectName(l.Key))
			}
			d.Limit = ask.Limit // a node that is stopping denies without naming the limit
			x.LimitDecision = d
			x.CostLimit = l
			return reject(x)
		}
		l.Counts.Allowed.Add(1)
		awaitStatus(x, l, ask, quota.ChargeAlways)
	}
	return true
}

// look decides whether a token is left, without using it. The node's own knowledge is enough to admit a request. To
// reject it, the node tries to get a token, because it does not know what has been refilled or reset.
func (checker *Limits) look(x *exchange.Exchange, ask quota.Cost) quota.Decision {
	tally := &x.Scratch.Tally
	d := checker.Limiter.Take(tally.Single(ask, quota.ChargeNothing))
	if d.Verdict == quota.Allow {
		return d
	}
	d = checker.takeOwn(x, tally.Single(ask, quota.ChargeIfLeft))
	if d.Verdict == quota.Allow {
		checker.Limiter.Take(tally.Single(ask, quota.ChargeBack))
	}
	return d
}

// lookAtShadow counts what a shadow limit that counts by status would decide.
func (checker *Limits) lookAtShadow(x *exchange.Exchange, l *live.Limit) {
	ask := checker.rateAsk(x, l)
	if slices.Contains(quotasOfParent(x), ask.Key) {
		return
	}
	d := checker.Limiter.Take(x.Scratch.Tally.Single(ask, quota.ChargeNothing))
	countShadowDecision(l, d)
	if d.Verdict == quota.Allow || ask.Limit.Monthly {
		awaitStatus(x, l, ask, quota.ChargeAlways).IsOnlyBilled = d.Verdict != quota.Allow
	}
}

// rateAsk returns the ask for a limit that has only a rate.
func (checker *Limits) rateAsk(x *exchange.Exchange, l *live.Limit) quota.Cost {
	x.Scratch.LimitSubject = x.AppendLimitSubject(x.Scratch.LimitSubject[:0], l.Key)
	return quota.Cost{Limit: l.Quotas[0], Key: checker.keyOf(x, l, l.Quotas[0], x.Scratch.LimitSubject)}
}

// settleGuess charges a request that authentication has rejected. It returns when the key's home has counted the
// request, so the client's next guess finds the charge at any node that it has used.
func (checker *Limits) settleGuess(x *exchange.Exchange) {
	tally := &x.Scratch.Tally
	status := x.Result.Problem.StatusCode()
	switch {
	case tally.WrongCredentials && status < http.StatusInternalServerError:
		status = http.StatusUnauthorized // even if the client gets another method's redirect or 403
	case status == http.StatusUnauthorized: // the request has no credentials
		tally.Open = tally.Open[:0]
	}
	for i := range tally.Open {
		e := &tally.Open[i]
		isHeld := !e.Shadow && e.IsDue(status, x.Result.Status)
		if !isHeld || !checker.chargeAtHome(x, e) {
			checker.settleEntry(x, e, status)
		}
	}
	tally.Open = tally.Open[:0]
}

// chargeAtHome takes a token as an ordinary request does, and reports whether it got the token.
func (checker *Limits) chargeAtHome(x *exchange.Exchange, e *statuscount.Entry) bool {
	d := checker.takeOwn(x, x.Scratch.Tally.Single(e.Ask, quota.ChargeIfLeft))
	if d.First {
		checker.Limiter.Name(e.Ask.Key, x.LimitSubjectName(e.Key))
	}
	if d.Verdict != quota.Allow {
		return false
	}
	checker.bill(x, e)
	return true
}
