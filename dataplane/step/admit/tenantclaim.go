package admit

import (
	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// useClaimedTenant sets the stored tenant that a verified claim names. It runs for every request, so no cache of
// tokens or logins can hide a suspension.
func (a *Access) useClaimedTenant(x *exchange.Exchange, claims exchange.Claims, name string) *authError {
	values := claims.Claim(name)
	switch {
	case values == nil:
		return denied("The credentials lack the claim " + name + ", which names the tenant.")
	case len(values) == 0:
		return denied("The claim " + name + " is an object that names no tenant. " + credentials.MemberHint)
	case len(values) > 1:
		return denied("The claim " + name + " has several values, but it must name one tenant.")
	case a.isIncomplete(): // even a known tenant's suspension may arrive later
		return authUnavailable("This gateway has not received the tenants yet. Try again soon.")
	}
	t := x.Route.Table.StoredTenant(x.Route.CompiledRoute, values[0])
	if t == nil {
		return denied("The claim " + name + " names no stored tenant.")
	}
	x.UseTenant(t)
	if x.APIKey.Tenant != t.Name {
		x.APIKey = credentials.KeyLabel{} // logs would name the tenant of a rejected key
	}
	if refusal, isRefused := tenantRefusal(x); isRefused { // now, because a later method may replace the tenant
		return &authError{refusal, feature.NotAllowed}
	}
	return nil
}

// twoTenants returns an error if two methods have identified different tenants. Either tenant may be nil.
func twoTenants(first, second *live.Tenant) *authError {
	if first == nil || second == nil || (first.Name == second.Name && first.StoredID == second.StoredID) {
		return nil
	}
	return denied("The credentials belong to different tenants.")
}

func denied(detail string) *authError {
	return &authError{problem.Error{Code: problem.Denied, Detail: detail}, feature.NotAllowed}
}
