// Package forward sends a request upstream. It picks an endpoint, sends the request, and retries a
// failed attempt at another endpoint.
package forward

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/headers"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/metrics"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/dataplane/tcpproxy"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/sched"
	"github.com/meshgw/meshgw/internal/sched/pause"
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
	Random    func() uint64 // nil = math/rand/v2

	Conns           *upstream.Registry
	ResponseBuffers *sync.Pool // *[]byte of BufferSize
	CopyBuffers     sync.Pool  // *[]byte of ReadBuffer

	Table    *atomic.Pointer[live.Table]
	Tunnels  *tcpproxy.Tunnels
	Draining *atomic.Bool // the node is about to stop

	sends sched.Sends // over HTTP/1.1; a connection of HTTP/2 batches its frames itself
}

// Forward gets the response of an endpoint, and retries as the upstream allows. There is nothing to
// do if the rule has a response of its own.
func (fw *Forwarder) Forward(x *exchange.Exchange) bool {
	if x.Preflight ||
		x.IsFinalHop() ||
		x.Route.Respond != nil ||
		x.Route.Redirect != nil {
		return true
	}
	setTarget(x)
	if x.Upgrade != nil {
		fw.awaitFirstCheck(x)
	}
	if x.Target.Upstream == nil { // this share of the split has a response of its own
		x.Route = x.Target.Rule
		x.Target = nil
		return true
	}
	if err := translateGRPCWeb(x); err != nil {
		return x.Result.Reject(*err)
	}
	if x.Length == message.Chunked {
		if err := holdForLength(x); err != nil {
			return x.Result.Reject(*err)
		}
	}
	if x.Body != nil && isWithdrawn(x) {
		return x.Result.Reject(exchange.ClientClosed())
	}
	if x.Body != nil && !reserveForUpload(x) {
		return x.Result.Reject(exchange.OutOfMemory())
	}
	hasResponse := fw.tryTarget(x)
	for x.Target.Fallback != nil && fw.fallBack(x, hasResponse) {
		hasResponse = fw.tryTarget(x)
	}
	return hasResponse && fw.acceptResponse(x)
}

// tryTarget makes all attempts at the upstream of x.Target. It rejects the request unless the last attempt has a response.
func (fw *Forwarder) tryTarget(x *exchange.Exchange) (hasResponse bool) {
	u := x.Target.Upstream
	fw.Regions.Wake(u)
	fw.chooseSticky(x)
	if !x.Target.Upstream.ServesRegions(x.Regions) {
		return x.Result.Reject(outsideRegions()) // at once, because neither a wait nor a start would help
	}
	x.Attempt.Timeout = x.ResponseTimeout()
	if x.Forwarded == nil {
		u.Shared.Traffic.FromClients[x.Priority].Add(1)
		if u.Rejects(x.Priority) {
			fw.countFullRegions(u)
			return fw.rejectForRoom(x)
		}
	} else {
		x.Attempt.Timeout = exchange.Shorter(x.Attempt.Timeout, x.Forwarded.Deadline)
	}
	u.Shared.Budget.Request(x.Start)
	fw.mirror(x)
	// The gateway that has forwarded a request has already made the target's changes.
	if own := x.Target.Rule; own != nil && x.Forwarded == nil {
		x.Route = own
		x.ReplacedHeaders |= own.ReplacedHeaders
	}
	// x.Start would be too early: the wait for the client, for credentials or for a filter is not the endpoint's
	// latency.
	now := time.Now()
	x.Attempt.FirstPick = now
	e, err := fw.pickFirst(x, now)
	if err != nil {
		e = fw.awaitFirst(x)
		if e == nil {
			return false
		}
		now = time.Now()
	}
	// A forwarded request is counted by the gateway that has received it from the client.
	if series := x.Route.Traffic; series != nil && x.Forwarded == nil && x.ExpectsPromptResponse() &&
		!mayBeLongPoll(x) {
		defer series.BeginWait().End()
	}
	return fw.attemptAll(x, fw.admit(x, e, now), now)
}

// attemptAll makes the attempt that was admitted at now, and then the retries. Its result is that of tryTarget.
func (fw *Forwarder) attemptAll(x *exchange.Exchange, a admission, now time.Time) bool {
	for ; a.endpoint != nil; now = time.Now() {
		x.Attempt.Claim = a.slot.Claim()
		r := fw.attempt(x, &a, now)
		if a.slot.IsHeld() {
			a.slot.Release(r.endedAt, r.held, r.signal)
		}
		x.Attempt.IsInDoubt = x.Attempt.IsInDoubt || r.leavesDoubt()
		next, lacksRoom := fw.nextAttempt(x, &r)
		recordResult(x, &r, a.endpoint, next.endpoint)
		switch {
		case r.hasResponse && next.endpoint == nil: // also if no region has room for a retry
			return true
		case r.hasResponse:
			fw.discardResponse(x)
		case next.endpoint == nil && (r.wasSent() || !lacksRoom):
			// A request that may have been processed keeps its error, because "overloaded" invites the client to repeat it.
			return fw.rejectFailed(x, &r)
		}
		a = next
	}
	return fw.rejectForRoom(x)
}

// acceptResponse makes the response of the last attempt the response for the client.
func (fw *Forwarder) acceptResponse(x *exchange.Exchange) bool {
	freeBody(x)
	if !reserveForResponse(x) {
		return fw.rejectResponse(x)
	}
	if !fw.screenAccelRedirect(x) {
		return false
	}
	maskCredential(x)
	fw.takeRemoteCookie(x)
	return !fw.replaceWithErrorPage(x)
}

// rejectFailed gives the client the error of the last attempt.
func (fw *Forwarder) rejectFailed(x *exchange.Exchange, r *record) bool {
	if exhausted := meanings[r.ending].exhausted; exhausted != "" {
		fw.Metrics.Shed.WithLabelValues(x.Priority.String(), exhausted).Inc()
	}
	return x.Result.Reject(r.Error)
}

// noEndpoint is the error if no endpoint can take a request.
func noEndpoint(u *live.Upstream) problem.Error {
	for _, e := range u.Endpoints {
		if e.State.State(time.Now()).Status == failover.Open {
			return problem.Error{
				Code:   problem.CircuitOpen,
				Detail: "The upstream has no usable endpoint, and a circuit breaker is open.",
			}
		}
	}
	return problem.Error{Code: problem.NoHealthyUpstream, Detail: "The upstream has no usable endpoint."}
}

// maxPending is how many requests, including this one, may wait for the upstream.
//
// Without max_connections in the route file, a queue means that this region is overloaded. At most half as many
// forwarded requests may then wait as can run at once, so the wait is about half a request's duration. This keeps them
// from slowing down this region, and the gateway that has forwarded them can still try another region.
func maxPending(x *exchange.Exchange) int {
	u := x.Target.Upstream
	if x.Forwarded == nil || u.Spec.MaxConnections > 0 {
		return u.MaxPending
	}
	return min(u.MaxPending, max(1, u.RegionPlan.Load().MaxConcurrent/2))
}

// replaceWithErrorPage reports whether the response is an error of another gateway for which the
// route has an error page. It then sets that error for this request.
func (fw *Forwarder) replaceWithErrorPage(x *exchange.Exchange) bool {
	if x.Attempt.Endpoint.Gateway == "" || !x.Route.HasErrorPages() {
		return false
	}
	for i := range x.Attempt.Response.Fields {
		if f := &x.Attempt.Response.Fields[i]; message.EqualFold(f.Name, "x-meshgw-error") {
			r := problem.Error{
				Code:   problem.ParseCode(f.Value),
				Status: x.Attempt.Response.Status,
				Detail: "Another gateway could not serve the request.",
			}
			if r.Code != problem.NoError && x.ErrorPage(&r) != nil {
				fw.discardResponse(x)
				x.Result.Problem = &r
			}
		}
	}
	return x.Result.Problem != nil
}
