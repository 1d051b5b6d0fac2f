package admit

import (
	"bytes"
	"slices"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/internal/auth"

	"github.com/meshgw/meshgw/routetable"
)

// removeUnverified enforces this rule for an admitted request: a header or query parameter that the route's methods
// read reaches a service only if one of them accepts its value. Services rely on the gateway to have checked it.
//
// admitting is the position of the method that has admitted the request. The methods before it have rejected the
// request, and are not asked again.
func (a *Access) removeUnverified(x *exchange.Exchange, admitting int) {
	methods := x.Route.Auth.Methods
	accepted := acceptedMethods{methods[admitting].Auth}
	for i := admitting + 1; i < len(methods); i++ {
		m := &methods[i]
		hasCredential := accepted.leavesHeader(x, m.Auth) || accepted.leavesParameter(x, m.Auth)
		if hasCredential && a.acceptsFurther(x, m) {
			accepted = append(accepted, m.Auth)
		}
	}
	for i := range methods {
		m := methods[i].Auth
		if accepted.leavesHeader(x, m) {
			x.AuthHeaders = append(slices.Clip(x.AuthHeaders), credentials.Header(m)) // other requests share the array
		}
		if accepted.leavesParameter(x, m) {
			x.QueryKeys, _ = message.SplitQuery(
				x.QueryKeys,
				func(name []byte) bool { return string(name) == m.APIKey.Query },
			)
		}
	}
}

// acceptsFurther reports whether a method accepts a further credential of an admitted request, and names no other
// tenant. The request keeps the identity that the admitting method has given it.
func (a *Access) acceptsFurther(x *exchange.Exchange, m *live.AuthMethod) bool {
	admitted := x.Decision
	x.Tenant = nil
	x.Claims = nil
	refusal := a.Authn.check(x, m, a)
	tenant := x.Tenant
	x.Decision = admitted
	if refusal != nil || twoTenants(x.Tenant, tenant) != nil {
		return false
	}
	keepInRegions(x, tenant)
	mayBeSuspended := tenant != nil && tenant.IsStored() && a.isIncomplete()
	return !mayBeSuspended
}

// acceptedMethods are the methods that have accepted a credential of a request.
type acceptedMethods []*routetable.Auth

// leavesHeader reports whether the request has the header of m, and a service would get that header unverified. Any
// scheme counts, because many services ignore it.
func (accepted acceptedMethods) leavesHeader(x *exchange.Exchange, m *routetable.Auth) bool {
	name := credentials.Header(m)
	readsIt := func(other *routetable.Auth) bool { return credentials.Header(other) == name }
	if name == "" || slices.ContainsFunc(accepted, readsIt) || slices.Contains(x.AuthHeaders, name) {
		return false
	}
	if _, count := message.Named(x.Fields, name); count == 0 {
		return false
	}
	return name != "authorization" || !accepted.hasKeyAsBearer(x)
}

// hasKeyAsBearer reports whether the request's bearer token is an accepted API key. Some SDKs send their key twice.
func (accepted acceptedMethods) hasKeyAsBearer(x *exchange.Exchange) bool {
	token, isBearer := auth.Bearer(authorization(x))
	return isBearer && slices.ContainsFunc(accepted, func(m *routetable.Auth) bool {
		if m.APIKey == nil {
			return false
		}
		key, _ := credentials.FindKey(m.APIKey, x.FieldsFor(m.APIKey.Header), x.QueryKeys)
		return bytes.Equal(key, token)
	})
}

// leavesParameter is like leavesHeader, for the query parameter of m.
func (accepted acceptedMethods) leavesParameter(x *exchange.Exchange, m *routetable.Auth) bool {
	if len(x.QueryKeys) == 0 || m.APIKey == nil || m.APIKey.Query == "" {
		return false
	}
	readsIt := func(other *routetable.Auth) bool { return other.APIKey != nil && other.APIKey.Query == m.APIKey.Query }
	if slices.ContainsFunc(accepted, readsIt) {
		return false
	}
	_, count := message.QueryValue(x.QueryKeys, m.APIKey.Query)
	return count > 0
}
