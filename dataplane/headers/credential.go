package headers

import (
	"slices"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/routetable"
)

// withholdsClientKey reports whether the upstream must not get the client's key, because it has credentials or is one of
// the providers of by_model. That includes a request that goes through the gateway of another region, because only this
// node knows the route's API key headers.
func withholdsClientKey(x *exchange.Exchange, e *endpoint.Endpoint) bool {
	hasCredentials := e.Credential != nil || (e.Gateway != "" && x.Target.Upstream.Spec.Credentials != nil)
	return (hasCredentials || x.Route.RoutesByModel()) && x.Forwarded == nil
}

// removeClientCredentials removes Authorization and the route's API key headers from the lines at head[from:].
func removeClientCredentials(head []byte, from int, x *exchange.Exchange) []byte {
	return removeLines(head, from, func(name []byte) bool {
		carriesKey := func(a routetable.Auth) bool { return a.APIKey != nil && message.EqualFold(name, a.APIKey.Header) }
		return message.EqualFold(name, "authorization") || slices.ContainsFunc(x.Route.CompiledRoute.Auth, carriesKey)
	})
}

// setCredential appends the credential to head, and removes other values of its header from the lines at head[from:].
func setCredential(head []byte, from int, c *endpoint.Credential) []byte {
	head = removeLines(head, from, func(name []byte) bool { return message.ReadsAs(name, c.Name) })
	return message.AppendField(head, message.UnsafeBytes(c.Name), message.UnsafeBytes(c.Value))
}
