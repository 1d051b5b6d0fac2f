package admit

import (
	"slices"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
)

// tenantsOf returns the tenants that the route of the request recognizes.
func tenantsOf(x *exchange.Exchange) routetable.RouteTenants {
	return x.Route.Table.Compiled.TenantsOf(x.Route.CompiledRoute)
}

// keepInRegions restricts the request to the regions of a tenant, which may be nil. Restrictions add up, so a request
// also obeys its parent's tenant, and every tenant whose credentials it has.
func keepInRegions(x *exchange.Exchange, t *live.Tenant) {
	if t != nil {
		x.Regions = x.Regions.Intersect(t.Regions)
	}
}

// tenantFromHeader sets the tenant from a header, which only trusted proxies may send. Credentials
// take precedence: see authenticate. Headers in copy_headers are left to the auth service.
func tenantFromHeader(x *exchange.Exchange) {
	if !x.Trusted {
		return
	}
	t := tenantsOf(x).ByHeader(func(name string) ([]byte, bool) {
		if slices.Contains(x.Route.Auth.TenantHeaders, name) {
			return nil, false
		}
		return x.Header(name)
	})
	if t != nil {
		x.SetTenant(t)
	}
}

// tenantFromAuthService sets the tenant from a header that an auth service set, unless the request
// already has a tenant.
func tenantFromAuthService(x *exchange.Exchange) {
	if x.Tenant != nil {
		return
	}
	t := tenantsOf(x).ByHeader(func(name string) ([]byte, bool) {
		value, count := message.Named(x.AuthUpstreamFields, name)
		return value, count > 0
	})
	if t != nil {
		x.SetTenant(t)
	}
}

// tenantFromCert sets the tenant from the client certificate, if there is one.
func (an *Authentication) tenantFromCert(x *exchange.Exchange) {
	if x.ClientCert == nil || !x.ClientCert.Valid(an.Now()) {
		return
	}
	for _, name := range x.ClientCert.Names() {
		if t := tenantsOf(x).BySAN(name); t != nil {
			x.SetTenant(t)
			return
		}
	}
}

// tenantFromClaims sets the tenant from verified claims. It rejects a claim that names several tenants, because the
// order of a claim's values means nothing.
func tenantFromClaims(x *exchange.Exchange, claims exchange.Claims) *authError {
	for _, name := range x.Route.Table.Compiled.TenantClaims() {
		var found *routetable.CompiledTenant
		for _, value := range claims.Claim(name) {
			switch owner := tenantsOf(x).ByClaim(name, value); {
			case owner == nil:
			case found != nil && owner != found:
				return denied("The claim " + name + " names several tenants, but it must name one tenant.")
			default:
				found = owner
			}
		}
		if found != nil {
			x.SetTenant(found)
			return nil
		}
	}
	return nil
}

// noteTokenTenant sets the tenant of a request that is rejected before authentication, if it has a valid JWT. The
// request can then be found under its tenant. No service is asked, and package observe looks up API keys itself.
func (a *Access) noteTokenTenant(x *exchange.Exchange) {
	for i := range x.Route.Auth.Methods {
		if m := &x.Route.Auth.Methods[i]; m.JWT != nil && a.Authn.checkToken(x, m, a) == nil {
			return
		}
	}
}
