// Package forward gets the response of an endpoint: it picks one, sends the request, and retries at
// another.
package forward

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/endpoint"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/headers"
	"github.com/meshgw/meshgw/dataplane/internal/pacing"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/message"
	"github.com/meshgw/meshgw/dataplane/metrics"
	"github.com/meshgw/meshgw/dataplane/pause"
	"github.com/meshgw/meshgw/dataplane/problem"
	"github.com/meshgw/meshgw/dataplane/tunnel"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/failover"
)

// Forwarder sends requests to endpoints, and copies of them to mirrors. Each stage of an attempt is
// a method, for HTTP/1.1 and HTTP/2.
type Forwarder struct {
	Log       zerolog.Logger
	Metrics   *metrics.Requests
	Headers   *headers.Writer
	Sticky    *live.StickySessions
	Regions   *live.Planner
	Endpoints *endpoint.Node
	Pauses    *pause.Detector
	Spawn     func(func())

	Conns           *upstream.Registry
	ResponseBuffers *sync.Pool // *[]byte of BufferSize
	CopyBuffers     sync.Pool  // *[]byte of ReadBuffer

	Table    *atomic.Pointer[live.Table]
	Tunnels  *tunnel.Registry
	Draining *atomic.Bool // the node is about to stop

	sends pacing.Sends // over HTTP/1.1; a connection of HTTP/2 batches its frames itself
}

// Forward gets the response of an endpoint, and retries as the upstream allows. There is nothing to
// do if the rule has a response of its own.
func (fw *Forwarder) Forward(x *exchange.Exchange) bool {
	if x.Preflight || x.IsFinalHop() || x.Rule.Respond != nil || x.Rule.Redirect != nil {
		return true
	}
	if x.Target == nil {
		x.Target = x.Rule.ChooseTarget()
	}
	u := x.Target.Upstream
	if u == nil { // this share of the split has a response of its own
		x.Rule, x.Target = x.Target.Rule, nil
		return true
	}
	if err := translateGRPCWeb(x); err != nil {
		return x.Result.Reject(*err)
	}
	fw.chooseSticky(x)
	x.Attempt.Timeout = x.ResponseTimeout()
	if x.Forwarded == nil {
		u.Shared.Traffic.FromClients[x.Priority].Add(1)
		if u.Rejects(x.Priority) {
			return x.RejectOverloaded(fw.Metrics, "no_room", "No region has capacity for the request.")
		}
	} else {
		x.Attempt.Timeout = exchange.Shorter(x.Attempt.Timeout, x.Forwarded.Deadline)
	}
	u.Shared.Budget.Request(x.Start)
	fw.mirror(x)
	if own := x.Target.Rule; own != nil && x.Forwarded == nil { // else the gateway that has forwarded it made the changes
		x.Rule = own
		x.ReplacedHeaders |= own.ReplacedHeaders
	}
	now := x.Start // to read the clock takes a hundredth of a request
	if x.MayHaveWaited() {
		now = time.Now()
	}
	e, err := fw.pick(x, now)
	if err != nil {
		if e = fw.awaitFirst(x); e == nil {
			return false
		}
		now = time.Now()
	}
	for e, now = fw.pickAwake(x, e, now); ; now = time.Now() {
		f := fw.attempt(x, e, now)
		if f == nil {
			next := fw.nextAttempt(x, responseError(x))
			if next == nil {
				return !fw.replaceWithErrorPage(x)
			}
			fw.discardResponse(x)
			e = next
			continue
		}
		next := fw.nextAttempt(x, f)
		if next == nil {
			next = fw.awaitStart(x, f)
		}
		if next == nil {
			if f.exhausted != "" {
				fw.Metrics.Shed.WithLabelValues(x.Priority.String(), f.exhausted).Inc()
			}
			x.Result.Problem = &f.Error
			return false
		}
		e = next
	}
}

// nextAttempt returns the endpoint for a retry after f, and waits for the backoff. It returns nil
// if there must be no retry: attempts or retry budget are used up, the request must not be
// repeated, its deadline is too close, or no other endpoint is available.
func (fw *Forwarder) nextAttempt(x *exchange.Exchange, f *attemptError) *endpoint.Endpoint {
	if f != nil && f.otherAddress != nil {
		x.Attempt.Count--
		return f.otherAddress
	}
	u, retries := x.Target.Upstream, &x.Target.Retries
	switch {
	case f != nil && f.unprocessed && x.Attempt.Count < retries.Attempts+maxUnprocessed && (x.Attempt.Upload == nil || x.Attempt.Upload.CanResend()):
		// Allowed even if the request is not idempotent, since nothing was processed.
	case f == nil, f.retryReason == 0, x.Attempt.Count >= retries.Attempts, !retries.On.Has(f.retryReason),
		f.sent && !repeatable(x).After(f.outcome, retries.NamesOn), x.Attempt.Upload != nil:
		return nil
	}
	pause := backoff(x.Attempt.Count)
	exemptFromBudget := f.exhausted != "" || f.unreachableRegion != "" || f.unprocessed // the budget protects endpoints, and no endpoint did any work
	if x.Attempt.Timeout > 0 && x.Attempt.Timeout-time.Since(x.Start) <= pause || !exemptFromBudget && !u.Shared.Budget.Retry(time.Now(), u.RetryBudget) {
		return nil
	}
	// This comes last, since it may use up the probe of an open breaker.
	e, err := fw.pickForRetry(x, f)
	switch {
	case err != nil && (f.unprocessed || retries.SameEndpoint):
		e = x.Attempt.Endpoint // it may accept the request a moment later
	case err != nil:
		return nil
	}
	time.Sleep(pause)
	fw.Metrics.Retries.Inc()
	return e
}

// repeatable says whether the endpoint may get the request twice.
func repeatable(x *exchange.Exchange) failover.Repeatable {
	switch string(x.Method) {
	case "GET", "HEAD", "OPTIONS":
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

// noEndpoint is the error if no endpoint can take a request.
func noEndpoint(u *live.Upstream) problem.Error {
	for _, e := range u.Endpoints {
		if e.State.State(time.Now()).Status == failover.Open {
			return problem.Error{Code: problem.CircuitOpen, Detail: "The upstream has no usable endpoint, and a circuit breaker is open."}
		}
	}
	return problem.Error{Code: problem.NoHealthyUpstream, Detail: "The upstream has no usable endpoint."}
}

// maxPending is how many requests, including this one, may wait for the upstream. At most half as
// many forwarded requests may wait as can run at once, so the wait is about half a request's
// duration. This keeps them from slowing down this region: the gateway that has forwarded them can
// still try another one.
func maxPending(x *exchange.Exchange) int {
	u := x.Target.Upstream
	if x.Forwarded == nil {
		return u.MaxPending
	}
	return min(u.MaxPending, max(1, u.RegionPlan.Load().MaxConcurrent/2))
}

// replaceWithErrorPage reports whether the response is an error of another gateway for which the
// route has an error page. It then sets that error for this request.
func (fw *Forwarder) replaceWithErrorPage(x *exchange.Exchange) bool {
	if x.Attempt.Endpoint.Gateway == "" || !x.Rule.HasErrorPages() {
		return false
	}
	for i := range x.Attempt.Response.Fields {
		if f := &x.Attempt.Response.Fields[i]; message.EqualFold(f.Name, "x-meshgw-error") {
			r := problem.Error{Code: problem.ParseCode(f.Value), Status: x.Attempt.Response.Status, Detail: "Another gateway could not serve the request."}
			if r.Code != problem.NoError && x.ErrorPage(&r) != nil {
				fw.discardResponse(x)
				x.Result.Problem = &r
			}
		}
	}
	return x.Result.Problem != nil
}
