package credentials

import (
	"strings"

	"github.com/meshgw/meshgw/dataplane/protocol/message"

	"github.com/meshgw/meshgw/routetable"
)

// BearerChallenge returns the value of WWW-Authenticate for a request whose token is missing or invalid
// (RFC 6750, section 3).
func BearerChallenge(method *routetable.Auth, isInvalid bool) string {
	errorCode := ""
	if isInvalid {
		errorCode = "invalid_token"
	}
	resource, _ := routetable.ProtectedResourceOf(method) // without metadata, strangers learn no scopes
	return challenge(method, errorCode, ScopesToRequest(resource.Require))
}

// DenialFields returns the headers for a token that rules have denied. It returns nil unless more scopes would get
// the token accepted.
func DenialFields(method *routetable.Auth, rules *ClaimRules, token Claims) []message.Field {
	if !rules.LacksOnlyScopes(token) {
		return nil
	}
	value := challenge(method, "insufficient_scope", ScopesToRequest(rules.Require))
	return message.Append(nil, "www-authenticate", []byte(value))
}

func challenge(method *routetable.Auth, errorCode string, scopes []string) string {
	text := `Bearer realm="meshgw"`
	if errorCode != "" {
		text += `, error="` + errorCode + `"`
	}
	if len(scopes) > 0 {
		text += `, scope="` + strings.Join(scopes, " ") + `"`
	}
	if resource, ok := routetable.ProtectedResourceOf(method); ok {
		address, _ := resource.Address() // the route is valid
		text += `, resource_metadata="` + address.URL + `"`
	}
	return text
}
