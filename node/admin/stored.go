package admin

import (
	"net/http"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// StoredTokens has the tokens that the mesh stores, and the rules for the tokens of identity providers. It must be
// safe for concurrent use.
type StoredTokens interface {
	// Recognizes reports whether text has the form of such a token, whether or not the token is valid.
	Recognizes(text string) bool
	// Identify returns the caller with a token. The caller's name has no address. Identify may block for a few seconds.
	// team is the team for which the caller asks to act, and may be empty.
	Identify(token, team string) (api.Caller, *api.Problem)
}

// WithStoredTokens has the server accept these tokens too. They do not change what a request without a token gets. It
// has to be called before Serve.
func (s *Server) WithStoredTokens(stored StoredTokens) *Server {
	s.access.stored = stored
	s.access.node = s.node
	return s
}

// findStored returns the caller whose Authorization header has a stored token or a JWT.
func (a *access) findStored(r *http.Request, header string) (Token, *api.Problem) {
	scheme, given, _ := strings.Cut(header, " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return Token{}, api.NewProblem(http.StatusUnauthorized, "send the token as Authorization: Bearer TOKEN")
	}
	// In a lower state, the node may lack a revocation.
	if err := a.node.AwaitDataState(r.Context(), datastate.Damaged); err != nil {
		const format = "only the tokens file and admin.token work now: %v"
		return Token{}, api.NewProblem(http.StatusServiceUnavailable, format, err)
	}
	who, p := a.stored.Identify(strings.TrimSpace(given), r.URL.Query().Get("team"))
	return Token{Name: who.Name, Role: who.Role, id: who.TokenID}, p
}
