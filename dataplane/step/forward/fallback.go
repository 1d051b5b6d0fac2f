package forward

import (
	"net/http"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// This file has the rules by which a request of a route with by_model goes on to the next upstream of its model.

// fallBack prepares the request for its next upstream, and reports whether it has done so. hasResponse is the result
// of tryTarget.
func (fw *Forwarder) fallBack(x *exchange.Exchange, hasResponse bool) bool {
	next := fallbackOf(x)
	if next == nil || !isRefused(x, hasResponse) || !x.HasBodyForRetry() || !hasTimeAt(x, next) {
		return false
	}
	fw.Metrics.Fallbacks.WithLabelValues(x.Route.Name, x.Target.Upstream.Name).Inc()
	if hasResponse {
		x.Attempt.Body.Whole() // if the error has arrived, its connection can be reused
		fw.ReleaseUpstream(x, time.Now(), nil)
	}
	rewindBody(x)
	x.Attempt = exchange.Attempt{Seen: x.Attempt.Seen}
	x.Scratch.Tried = x.Scratch.Tried[:0]
	x.Result.Problem = nil
	x.SessionHeader = ""
	x.Target = next
	return true
}

// fallbackOf returns the next target that may get the request, or nil. Only the client's own gateway falls back.
func fallbackOf(x *exchange.Exchange) *live.Target {
	if x.Forwarded != nil {
		return nil
	}
	next := x.Target.Fallback
	for next != nil && !next.Upstream.ServesRegions(x.Regions) {
		next = next.Fallback
	}
	return next
}

// isRefused reports whether the upstream has certainly not run the model, for a reason that another upstream may not
// share. After a timeout or a broken connection, the provider may still charge for the request.
func isRefused(x *exchange.Exchange, hasResponse bool) bool {
	switch {
	case x.Attempt.IsInDoubt, x.Disconnect.HasClosed():
		return false
	case !hasResponse:
		return x.Result.Problem.StatusCode() >= http.StatusInternalServerError
	case hasFailedRemotely(x):
		return false
	}
	switch status := x.Attempt.Response.Status; status {
	case http.StatusUnauthorized, http.StatusPaymentRequired: // the gateway's own key has failed
		return x.Target.Upstream.Spec.Credentials != nil
	default:
		return status == http.StatusTooManyRequests || status >= http.StatusInternalServerError
	}
}

// leavesDoubt reports whether an endpoint may have processed the request without responding.
func (r *record) leavesDoubt() bool {
	return r.wasSent() && (!r.hasResponse || r.ending == remoteTimedOut)
}

// hasFailedRemotely reports whether the response says that another region's gateway had a timeout or a broken
// connection.
func hasFailedRemotely(x *exchange.Exchange) bool {
	if x.Attempt.Endpoint.Gateway == "" {
		return false
	}
	name, _ := message.Named(x.Attempt.Response.Fields, "x-meshgw-error")
	code := problem.ParseCode(name)
	return code == problem.UpstreamTimeout || code == problem.UpstreamReset
}

// hasTimeAt reports whether timeouts.request of a target has not passed. It counts from the start of the request.
func hasTimeAt(x *exchange.Exchange, t *live.Target) bool {
	return t.Timeouts.Request <= 0 || time.Since(x.Start) < t.Timeouts.Request+x.Queued+x.BodyWait
}
