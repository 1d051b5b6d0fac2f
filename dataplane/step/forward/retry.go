package forward

import (
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// nextAttempt admits another attempt after f. The admission is zero if there must be none. lacksRoom says that the only
// reason is that the regions are full.
func (fw *Forwarder) nextAttempt(x *exchange.Exchange, f *record) (next admission, lacksRoom bool) {
	switch f.ending {
	case answered:
		if x.IsEdited() && mayRejectEdit(x) {
			x.Attempt.OmitsEdit = true
			return fw.admit(x, x.Attempt.Endpoint, f.endedAt), false
		}
		return admission{}, false
	case remoteFull:
		next = fw.admitAfterRefusal(x, f.endedAt)
		return next, next.endpoint == nil
	case leftQueue:
		next = fw.admitAfterQueue(x, f.fullEndpoint, f.endedAt)
		return next, next.endpoint == nil
	}
	e := fw.nextEndpoint(x, f)
	if e != nil && f.wasStuck() {
		e = fw.awaitTurn(x, f, e)
	}
	isRetry := e != nil && f.ending != otherAddressReached
	if e == nil && !f.hasResponse {
		e = fw.awaitStart(x, f)
	}
	if e == nil {
		return admission{}, false
	}
	next = fw.admit(x, e, time.Now())
	if next.endpoint != nil && isRetry {
		fw.Metrics.Retries.Inc()
	}
	return next, next.endpoint == nil
}

// mayRejectEdit reports whether the response may be due to the gateway's edit of the body, and the client's own body
// can still be sent. That is no retry, because the endpoint has refused to do any work.
func mayRejectEdit(x *exchange.Exchange) bool {
	status := x.Attempt.Response.Status
	isInvalid := status == http.StatusBadRequest || status == http.StatusUnprocessableEntity
	return isInvalid && x.HasBodyForRetry() && hasTimeFor(x, 0)
}

// nextEndpoint returns the endpoint for another attempt after f, or nil if there must be none.
func (fw *Forwarder) nextEndpoint(x *exchange.Exchange, f *record) *endpoint.Endpoint {
	used := x.Attempt.RetriesUsed
	switch {
	case f.ending == otherAddressReached:
		x.Attempt.Continues = true
		return f.otherAddress
	case isUnsent(x, f):
		if e := fw.pickForUnsent(x, f); e != nil {
			return e
		}
	case f.cause() == failover.Stalled && hasLostLastGateway(x):
		return fw.retry(x, f, used)
	case f.ending == crowdedOut && hasFreeAttemptLeft(x): // a burst needs many connections if each carries few requests
		return fw.retry(x, f, used)
	}
	return fw.retry(x, f, used+1)
}

// maxFreeAttempts is how many attempts of a request may fail without using up a retry. It bounds the work if thousands
// of endpoints are down.
const maxFreeAttempts = 64

// hasFreeAttemptLeft reports whether the current attempt may fail without using up a retry.
func hasFreeAttemptLeft(x *exchange.Exchange) bool {
	return x.Attempt.Count-1-x.Attempt.RetriesUsed < maxFreeAttempts
}

// isUnsent reports whether the request has reached no endpoint in this attempt and may go on to the next one. That
// uses up neither a retry nor the retry budget, because no endpoint has done any work.
func isUnsent(x *exchange.Exchange, f *record) bool {
	unreached := f.retryReason == routetable.RetryConnectFailure &&
		f.ending != remoteOverloaded &&
		x.Target.Retries.On.Has(f.retryReason)
	if !unreached && f.ending != dismissed {
		return false
	}
	return x.HasBodyForRetry() && hasFreeAttemptLeft(x) && hasTimeFor(x, 0)
}

// hasTimeFor reports whether the deadline of the request is more than d away.
func hasTimeFor(x *exchange.Exchange, d time.Duration) bool {
	return x.Attempt.Timeout <= 0 || x.Attempt.Timeout-time.Since(x.Start) > d
}

// retry returns the endpoint for a retry after f, and waits for the backoff. It returns nil
// if there must be no retry: attempts or retry budget are used up, the request must not be
// repeated, its deadline is too close, or no endpoint is available. used is the number of retries
// that the request will have used with this retry.
func (fw *Forwarder) retry(x *exchange.Exchange, f *record, used int) *endpoint.Endpoint {
	u := x.Target.Upstream
	retries := &x.Target.Retries
	mayResendUnprocessed := f.wasUnprocessed() && used < retries.Attempts+maxUnprocessed
	switch {
	case mayResendUnprocessed && (x.HasBodyForRetry() || x.Attempt.Upload.CanResend()):
		// Allowed even if the request is not idempotent, since nothing was processed.
	case f.retryReason == 0,
		used >= retries.Attempts,
		!retries.On.Has(f.retryReason),
		f.wasSent() && !repeatable(x).After(f.cause(), retries.NamesOn),
		!x.HasBodyForRetry():
		return nil
	}
	pause := backoff(max(1, used))
	if !hasTimeFor(x, pause) || (f.usesBudget() && !u.Shared.Budget.Retry(time.Now(), u.RetryBudget)) {
		return nil
	}
	x.Attempt.RetriesUsed = used
	// This comes last, since it may use up the probe of an open breaker.
	e, err := fw.pickForRetry(x, f)
	switch {
	case err != nil && (f.wasUnprocessed() || retries.SameEndpoint):
		e = x.Attempt.Endpoint // it may accept the request a moment later
	case err != nil:
		return nil
	}
	time.Sleep(pause)
	return e
}

// usesBudget reports whether a retry after r counts against the retry budget, which protects endpoints from repeated
// work. The requests that wait at an endpoint when it is found to hang are exempt: they all need a retry at the same
// moment, and no further requests follow them.
func (r *record) usesBudget() bool {
	return (r.wasSent() && r.cause() != failover.Stalled) || r.ending == remoteOverloaded
}

// repeatable says whether the endpoint may get the request twice.
func repeatable(x *exchange.Exchange) failover.Repeatable {
	switch string(x.Method) {
	case "GET", "HEAD", "OPTIONS", "CONNECT": // CONNECT is a TCP connection that has not carried any data yet
		return failover.Safe
	}
	if x.IsIdempotent() {
		return failover.Idempotent
	}
	return failover.Once
}

// maxUnprocessed is how many endpoints may refuse to process a request, besides its retries.
const maxUnprocessed = 3

// backoff returns how long to wait after attempt n: a random time up to 25 ms, doubled with each
// attempt, up to 250 ms (full jitter).
func backoff(n int) time.Duration {
	return rand.N(min(25*time.Millisecond<<(n-1), 250*time.Millisecond))
}
