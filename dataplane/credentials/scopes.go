package credentials

import (
	"maps"
	"slices"
	"strings"
)

// scopeClaims are the claims that hold scopes. Entra ID and Okta use scp.
var scopeClaims = []string{"scope", "scp"}

// ScopesToRequest returns the scopes with which a token meets the requirements for scopes. The allowed values are
// alternatives, but a client asks for every scope that it is given, so only the first value of a claim is used.
func ScopesToRequest(require map[string][]string) (scopes []string) {
	isForbidden := func(r rune) bool { return r < ' ' || r > '~' || r == '"' || r == '\\' } // RFC 6749, section 3.3
	for _, name := range scopeClaims {
		allowed := require[name]
		if len(allowed) > 0 && !strings.ContainsFunc(allowed[0], isForbidden) {
			scopes = append(scopes, allowed[0])
		}
	}
	return slices.Compact(scopes)
}

// LacksOnlyScopes reports whether the rules deny c, but would accept it with more scopes.
func (r *ClaimRules) LacksOnlyScopes(c Claims) bool {
	others := *r
	others.Require = maps.Clone(r.Require)
	for _, name := range scopeClaims {
		delete(others.Require, name)
	}
	return r.Denial(c) != "" && others.Denial(c) == ""
}
