package forward

import (
	"cmp"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
)

// A sticky client moves only when its endpoint is removed, can't be connected to, is unhealthy by its health check, is
// drained, or is a backup that is no longer needed. Errors, timeouts and outlier detection keep new clients away, but
// end no session.

// chooseSticky finds the endpoint of the client's session, which also decides between the upstreams of a split. For a
// forwarded request, the other gateway has chosen the upstream. No session overrules the upstream of a tenant or of
// a model.
func (fw *Forwarder) chooseSticky(x *exchange.Exchange) {
	if own, _ := x.Route.TargetFor(x.Tenant); own != nil || x.Forwarded != nil || x.Route.RoutesByModel() {
		x.StickyEndpoint = fw.sessionEndpoint(x, x.Target.Upstream)
		return
	}
	for _, t := range x.Route.SessionTargets() {
		if e := fw.sessionEndpoint(x, t.Upstream); e != nil {
			x.Target = t
			x.StickyEndpoint = e
			return
		}
	}
}

// sessionEndpoint returns the endpoint of u that the request names and may use, or nil.
func (fw *Forwarder) sessionEndpoint(x *exchange.Exchange, u *live.Upstream) *endpoint.Endpoint {
	if u.Sticky == nil {
		return nil
	}
	cookies := fw.Sticky.Cookies(u)
	if u.Sticky.Header == "" {
		return endpointOfCookies(x, u, cookies)
	}
	name := x.SessionEndpointName(u.Sticky.Header)
	if name != nil {
		x.SessionHeader = u.Sticky.Header
	}
	if e := cookies.Find(name); e != nil && mayReceive(x, u, e) {
		return e
	}
	return nil
}

// endpointOfCookies returns the endpoint that the client's cookies name, or nil. A client has several cookies after their
// domain or path has changed. The gateway cannot replace the older cookie then, so an endpoint that still works wins.
func endpointOfCookies(x *exchange.Exchange, u *live.Upstream, cookies *live.StickyCookies) (first *endpoint.Endpoint) {
	for value := range x.StickyCookies(cookies.Name) {
		e := cookies.Find(value)
		if e == nil || !mayReceive(x, u, e) {
			continue
		}
		works := !e.Configured.IsDrained() && !e.State.FailsChecks() && e.State.AcceptsConnections()
		if works && !u.IsIdleBackup(e) {
			return e
		}
		first = cmp.Or(first, e)
	}
	return first
}

// pickSticky returns the endpoint of the client's session or private connection, or a gateway of its
// region. It returns nil if the client has no such endpoint, or has to move.
func (fw *Forwarder) pickSticky(x *exchange.Exchange) *endpoint.Endpoint {
	u := x.Target.Upstream
	e := x.StickyEndpoint
	if e == nil {
		e = x.Private.EndpointOf(u)
	}
	switch {
	case e == nil, !mayReceive(x, u, e), slices.Contains(x.Scratch.Tried, e.State), !keepsSessions(x, e):
	case e.Local, u.Direct && x.Forwarded == nil:
		if e.Unusable == "" && e.State.AcceptsConnections() {
			return e
		}
	case x.Forwarded == nil:
		plan := u.RegionPlan.Load()
		for i := range plan.Regions {
			if plan.Regions[i].Region == e.Configured.Region {
				return plan.Regions[i].PickForSession(time.Now(), fw.hashKey(x), x.Scratch.Tried)
			}
		}
	}
	return nil
}

// keepsSessions reports whether e is neither drained, nor an idle backup, nor unhealthy. If no endpoint is healthy,
// moving would not help.
func keepsSessions(x *exchange.Exchange, e *endpoint.Endpoint) bool {
	u := x.Target.Upstream
	if e.Configured.IsDrained() || u.IsIdleBackup(e) {
		return false
	}
	return !e.State.FailsChecks() || !hasUsable(x, nil)
}

// staysInSession reports whether the attempt that failed with f was meant for the endpoint of the client's session, and
// the failure is no reason to move the session.
func staysInSession(x *exchange.Exchange, f *record) bool {
	e := x.StickyEndpoint
	at := x.Attempt.Endpoint
	wasReached := f.wasSent() || f.wasUnprocessed() || f.ending == remoteOverloaded
	if e == nil || !wasReached || f.cause() == failover.Stalled {
		return false
	}
	wasForSession := at == e || (at.Gateway != "" && at.Configured.Region == e.Configured.Region)
	return wasForSession && keepsSessions(x, e)
}

// retryInSession returns the endpoint of the session for a retry, or another gateway that leads to it. If the endpoint
// has died meanwhile, the retry finds that it can't connect and moves on. An error response is retried only if the
// route file asks for that.
func (fw *Forwarder) retryInSession(x *exchange.Exchange, f *record) (*endpoint.Endpoint, error) {
	at := x.Attempt.Endpoint
	switch {
	case at.Gateway != "":
		if other := fw.pickSticky(x); other != nil {
			return other, nil
		}
		if f.ending == remoteOverloaded {
			return nil, failover.ErrNoEndpoint
		}
	case f.cause() == failover.Unavailable && !x.Target.Retries.NamesOn:
		return nil, failover.ErrNoEndpoint
	}
	return at, nil
}
