package admit

import (
	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/exchange"
)

// authenticate checks the credentials of a request. An incomplete node responds with 503 if the result depends on the
// stored tenants. That includes a key that the node has, because its tenant's suspension may arrive later.
func (a *Access) authenticate(x *exchange.Exchange) bool {
	accepted := a.Authn.authenticate(x, a)
	if len(x.Route.Plans) == 0 || !a.isIncomplete() {
		return accepted
	}
	needsNoStore := accepted && (x.Tenant == nil || !x.Tenant.IsStored())
	if needsNoStore || !hasKeyOutsideTable(x) {
		return accepted
	}
	return x.Result.Reject(authUnavailable("This gateway has not received the API keys yet. Try again soon.").Error)
}

func (a *Access) isIncomplete() bool { return a.IsIncomplete != nil && a.IsIncomplete() }

// hasKeyOutsideTable reports whether a request has an API key that the route table lacks.
func hasKeyOutsideTable(x *exchange.Exchange) bool {
	for i := range x.Route.Auth.Methods {
		method := x.Route.Auth.Methods[i].APIKey
		if method == nil {
			continue
		}
		key, count := credentials.FindKey(method, x.FieldsFor(method.Header), x.QueryKeys)
		if count != 1 {
			continue
		}
		if t := x.Route.Table.TenantByAPIKey(x.Route.CompiledRoute, method.Header, key); t == nil || t.IsStored() {
			return true
		}
	}
	return false
}
