package credentials

import (
	"slices"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
)

// Header returns the lower-case name of the header in which a compiled method expects its credential. The result is
// empty for mtls, login and forward, which have no such header.
func Header(method *routetable.Auth) string {
	switch {
	case method.APIKey != nil:
		return method.APIKey.Header
	case method.JWT != nil, method.Basic != nil, method.Introspect != nil:
		return "authorization"
	}
	return ""
}

// Headers returns the headers in which the rule's methods expect their credentials. A name may be repeated.
func Headers(rule *routetable.CompiledRoute) (names []string) {
	for i := range rule.Auth {
		if name := Header(&rule.Auth[i]); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// IsHeader reports whether a service could take name for one of the rule's Headers.
func IsHeader(rule *routetable.CompiledRoute, name []byte) bool {
	return slices.ContainsFunc(rule.Auth, func(method routetable.Auth) bool {
		return message.SharesVariable(name, Header(&method))
	})
}

// ImitatesHeader reports whether name is another spelling of one of the rule's Headers, such as X.Api.Key. No method
// checks such a header, but PHP and CGI programs read it in place of the verified one.
func ImitatesHeader(rule *routetable.CompiledRoute, name []byte) (imitates bool) {
	for i := range rule.Auth {
		method := rule.Auth[i].APIKey // Authorization has no punctuation, and so no other spelling
		if method == nil || !message.SharesVariable(name, method.Header) {
			continue
		}
		if message.EqualFold(name, method.Header) {
			return false
		}
		imitates = true
	}
	return imitates
}
