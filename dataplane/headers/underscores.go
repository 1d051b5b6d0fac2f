package headers

import (
	"slices"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/routetable"
)

// keepsUnderscored reports whether e gets f although its name has an underscore. That is so on a route with
// underscores_in_headers, and for the metadata of a gRPC call.
func keepsUnderscored(x *exchange.Exchange, f *message.Field, e *endpoint.Endpoint) bool {
	if f.ID != message.Underscored || (e.Credential != nil && message.SharesVariable(f.Name, e.Credential.Name)) {
		return false
	}
	if message.EqualFold(f.Name, "script_name") {
		return false // Gunicorn cuts its value from the path, and so would serve /x/admin as /admin
	}
	isMetadata := x.GRPC && e.Protocol() != routetable.HTTP1
	mayKeep := x.Route.UnderscoresInHeaders || isMetadata
	return mayKeep && !isImitation(x, f.Name) && !imitatesCredential(x, f.Name, e)
}

// isImitation reports whether a server that reads "_" as "-" would take name for a header that the gateway, the route or
// an auth service sets or removes.
func isImitation(x *exchange.Exchange, name []byte) bool {
	alias := message.AppendWithDashes(x.Scratch.Small[:0], name)
	x.Scratch.Small = alias
	if message.Identify(alias) != message.Other ||
		message.ContainsToken(x.Scratch.ConnectionOptions, alias) ||
		x.IsReplacedByAuth(name) ||
		HasField(x.AuthUpstreamFields, alias) ||
		message.SharesVariable(name, x.SessionHeader) {
		return true
	}
	edit := x.Route.RequestHeaders
	if edit == nil {
		return false
	}
	isNamed := func(edited string) bool { return message.SharesVariable(name, edited) }
	isSet := func(f routetable.Field) bool { return isNamed(f.Name) }
	// add keeps a client's header of the same name.
	isAdded := func(f routetable.Field) bool { return isSet(f) && !message.EqualFold(name, f.Name) }
	return slices.ContainsFunc(edit.Remove, isNamed) ||
		slices.ContainsFunc(edit.Set, isSet) ||
		slices.ContainsFunc(edit.Add, isAdded)
}

// imitatesCredential reports whether name imitates a header that an upstream with credentials must not get from a client.
func imitatesCredential(x *exchange.Exchange, name []byte, e *endpoint.Endpoint) bool {
	if !withholdsClientKey(x, e) {
		return false
	}
	carriesKey := func(a routetable.Auth) bool {
		return a.APIKey != nil && message.SharesVariable(name, a.APIKey.Header)
	}
	isNamed := func(header string) bool { return message.SharesVariable(name, header) }
	own := x.Target.Upstream.Spec.Credentials
	return slices.ContainsFunc(x.Route.CompiledRoute.Auth, carriesKey) ||
		slices.ContainsFunc(providerKeyHeaders(x), isNamed) ||
		(own != nil && message.SharesVariable(name, string(message.AppendLower(nil, []byte(own.Header)))))
}
