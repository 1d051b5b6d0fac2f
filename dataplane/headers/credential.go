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

// providerKeyHeaders returns the headers that a client may not send to the route's upstreams although the route may not
// read them. Some clients repeat their key in the header of each provider.
func providerKeyHeaders(x *exchange.Exchange) []string {
	if !x.Route.RoutesByModel() {
		return nil
	}
	return routetable.ProviderKeyHeaders
}

// removeClientCredentials removes Authorization, the route's API key headers and the providerKeyHeaders from the lines
// at head[from:].
func removeClientCredentials(head []byte, from int, x *exchange.Exchange) []byte {
	return removeLines(head, from, func(name []byte) bool {
		carriesKey := func(a routetable.Auth) bool { return a.APIKey != nil && message.EqualFold(name, a.APIKey.Header) }
		isNamed := func(header string) bool { return message.EqualFold(name, header) }
		return isNamed("authorization") ||
			slices.ContainsFunc(x.Route.CompiledRoute.Auth, carriesKey) ||
			slices.ContainsFunc(providerKeyHeaders(x), isNamed)
	})
}

// setCredential appends the credential to head, and removes other values of its header from the lines at head[from:].
func setCredential(head []byte, from int, c *endpoint.Credential) []byte {
	head = removeLines(head, from, func(name []byte) bool { return message.ReadsAs(name, c.Name) })
	return message.AppendField(head, message.UnsafeBytes(c.Name), message.UnsafeBytes(c.Value))
}

// declineCompression replaces Accept-Encoding in the lines at head[from:], so that the credential can be found in the
// body of an error.
func declineCompression(head []byte, from int) []byte {
	head = removeLines(head, from, func(name []byte) bool { return message.EqualFold(name, "accept-encoding") })
	return append(head, "accept-encoding: identity\r\n"...)
}
