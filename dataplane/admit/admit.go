// Package admit decides whether a request may proceed. It checks the client's address, the node's load,
// the credentials, the tenant, the size of the request, and the rate and concurrency limits.
package admit

import (
	"slices"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/problem"
)

// Admit decides whether the request may continue: by load, by the state of its rule, by client and
// by size of the body.
func (a *Access) Admit(x *exchange.Exchange) bool {
	r := x.Rule
	tenantFromHeader(x)
	switch {
	case !a.Load.HasCapacity(x):
		return false
	case r.Unservable != "":
		return x.Result.Reject(problem.Error{Code: problem.NoHealthyUpstream, Detail: r.Unservable})
	case !r.AdmitsAddress(x.Client):
		return denyAddress(x, a.Denied.Route)
	case r.MaxBody > 0 && x.Length > r.MaxBody && !x.GRPC:
		return x.Result.Reject(problem.BodyTooLarge())
	case !a.Authn.authenticate(x, a.Load):
		return false
	case !admitsTenant(x):
		if x.ForeignCert {
			return x.Result.Reject(exchange.Misdirected())
		}
		return x.Result.Reject(problem.Error{Code: problem.Denied, Detail: "The route is not open to this tenant."})
	}
	return true
}

// admitsTenant reports whether the request belongs to one of the rule's tenants, if it names any.
// Preflights are exempt: they have no credentials.
func admitsTenant(x *exchange.Exchange) bool {
	all := x.Rule.Tenants
	if len(all) == 0 || x.Preflight {
		return true
	}
	if x.Tenant == nil {
		return false
	}
	_, ok := slices.BinarySearch(all, x.Tenant.Name)
	return ok
}
