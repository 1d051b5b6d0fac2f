package tokens

import (
	"net/http"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
)

// Recognizes reports whether text has the form of a stored token or a JWT, even of a damaged one. The admin port must
// not treat the sender as a caller without a token.
func (*Store) Recognizes(text string) bool {
	const jsonObject = "eyJ" // `{"` and a letter in base64
	_, isJWT := claimsOf(text)
	resemblesJWT := strings.Contains(text, jsonObject) && strings.Contains(text, ".")
	return isJWT || resemblesJWT || strings.Contains(text, api.AdminTokenPrefix)
}

// Identify returns the caller with a bearer token. The caller's name has no address yet. Identify may wait a few seconds
// for the keys of an issuer. team is the team for which the caller asks to act, and may be empty.
func (s *Store) Identify(bearer, team string) (api.Caller, *api.Problem) {
	if !strings.HasPrefix(bearer, api.AdminTokenPrefix) {
		return s.signIn(bearer, team)
	}
	// The lookup needs no constant time, because a caller cannot choose the hash of a token that it does not know.
	t, ok := s.find(keyOf(bearer))
	switch {
	case !ok:
		return api.Caller{}, unauthorized("unknown token")
	case t.isRevoked:
		_ = s.File.Flush() // once this node has refused the token, a crash must not bring it back
		return api.Caller{}, unauthorized("the token has been revoked")
	case !t.isActive(s.cfg.Now()):
		return api.Caller{}, unauthorized("the token has expired")
	case !slices.Contains(tokenRoles, listedAs(t.Role)):
		return api.Caller{}, unauthorized("the token has a role that this node's release does not know")
	}
	return api.Caller{Name: t.Name, Role: t.Role, TokenID: t.id()}, nil
}

func unauthorized(format string, args ...any) *api.Problem {
	return api.NewProblem(http.StatusUnauthorized, format, args...)
}
