// Package admit decides whether a request may proceed. It checks the client's address, the node's load,
// the credentials, the tenant, the size of the request, and the rate and concurrency limits.
package admit

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// Admit decides whether the request may continue: by load, by the state of its rule, by client and
// by size of the body.
//
// A caller that a route with rate_limits admits is infrastructure, like another gateway. Envoy lets a request pass
// whenever its call fails, so shedding such calls would turn the limits off during a flood. The guards of that route are
// therefore checked first, and only a lack of memory rejects the calls that pass them.
func (a *Access) Admit(x *exchange.Exchange) bool {
	isAdmitted := a.checkRequest(x)
	keepInRegions(x, x.Tenant) // after a rejection too, because an upstream may supply the error page
	if !isAdmitted || x.Preflight {
		return isAdmitted
	}
	if x.Route.RateLimits && x.IsForRateLimitService() {
		x.FromEnvoy = true
		x.Priority = failover.Priority(routetable.Critical)
		if !a.Load.HasCapacity(x) {
			return false
		}
	}
	if _, ok := x.Route.TargetFor(x.Tenant); !ok {
		return x.Result.Reject(problem.Error{
			Code:   problem.NoUpstreamForTenant,
			Detail: "The route has no upstream for this tenant.",
		})
	}
	return true
}

func (a *Access) checkRequest(x *exchange.Exchange) bool {
	r := x.Route
	tenantFromHeader(x)
	mayBeEnvoy := r.RateLimits && x.IsForRateLimitService()
	isForwarded := x.FieldIDs.Has(message.XForwardedFor)
	switch {
	case !mayBeEnvoy && !a.Load.HasCapacity(x):
		return false
	case r.Unservable != "":
		return x.Result.Reject(problem.Error{Code: problem.NoHealthyUpstream, Detail: r.Unservable})
	case !r.AdmitsAddress(x.Client), isForwarded && !a.admitsForwarded(x, routeAdmits):
		return denyAddress(x, a.Denied.Route)
	case r.MaxBody > 0 && x.Length > r.MaxBody && !x.GRPC:
		a.noteTokenTenant(x)
		return x.Result.Reject(problem.BodyTooLarge())
	case !a.Limits.checkGuesses(x):
		return false
	case !a.authenticate(x):
		a.Limits.settleGuess(x)
		return false
	case x.Preflight: // a preflight has no credentials
		return true
	}
	refusal, isRefused := tenantRefusal(x)
	switch {
	case !isRefused:
		return true
	case x.ForeignCert:
		return x.Result.Reject(exchange.Misdirected())
	}
	return x.Result.Reject(refusal)
}

// tenantRefusal returns the error for a request whose tenant may not use the route.
func tenantRefusal(x *exchange.Exchange) (refusal problem.Error, isRefused bool) {
	switch t := x.CompiledTenant(); {
	case t != nil && t.Suspended:
		return problem.Error{Code: problem.TenantSuspended, Detail: "The tenant is suspended."}, true
	case x.Route.AdmitsTenant(t):
		return problem.Error{}, false
	case len(x.Route.Plans) > 0:
		return problem.Error{Code: problem.PlanNotAllowed, Detail: "The route is not open to this plan."}, true
	}
	return problem.Error{Code: problem.Denied, Detail: "The route is not open to this tenant."}, true
}
