package login

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/meshgw/meshgw/internal/auth"
)

// requestTokens calls the token endpoint with the client's credentials. Pass its error to describeTokenError before
// anybody reads it, because the error may quote the response.
func (c client) requestTokens(
	p *provider,
	grant func(*oauth2.Config) (*oauth2.Token, error),
) (token *oauth2.Token, err error) {
	err = c.withSecret(p, func(secret string, inBody bool) (err error) {
		endpoint := oauth2.Endpoint{TokenURL: p.TokenURL, AuthStyle: oauth2.AuthStyleInHeader}
		if inBody {
			endpoint.AuthStyle = oauth2.AuthStyleInParams
		}
		token, err = grant(&oauth2.Config{ClientID: c.id, ClientSecret: secret, Endpoint: endpoint})
		return err
	})
	return token, err
}

// describeTokenError describes an error of requestTokens. The result is an outage if err is an outage.
func describeTokenError(err error) error {
	text := "the token endpoint failed: " + causeOf(err)
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		text = fmt.Sprintf("the token endpoint answered with status %d", refusal.Response.StatusCode)
		if refusal.ErrorCode != "" {
			text = "the token endpoint answered " + quoteError(refusal.ErrorCode, refusal.ErrorDescription)
		}
	}
	if blamesClient(err) {
		text += "; check client_id and client_secret"
	}
	if isOutage(err) {
		return outageError{errors.New(text)}
	}
	return errors.New(text)
}

// quoteError returns an error of a provider as one short line.
func quoteError(code, description string) string {
	text := fmt.Sprintf("%.64s", code)
	if description != "" {
		text += fmt.Sprintf(" (%.300s)", description)
	}
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return ' '
		}
		return r
	}, text)
}

func (c client) verifier(p *provider) *oidc.IDTokenVerifier {
	return oidc.NewVerifier(c.Issuer, p.keys, &oidc.Config{
		ClientID:             c.id,
		SupportedSigningAlgs: p.Algorithms,
		Now:                  func() time.Time { return c.node.Now().Add(-auth.Leeway) },
	})
}

// verify checks an ID token, except for its nonce, and returns its claims.
func (c client) verify(ctx context.Context, p *provider, raw string) (claims, error) {
	token, err := c.verifier(p).Verify(ctx, raw)
	if err != nil && strings.Contains(err.Error(), "signature: fetching keys") { // go-oidc has no type for this error
		return nil, outageError{fmt.Errorf("the ID token cannot be verified: %s", causeOf(err))}
	}
	if err != nil {
		return nil, fmt.Errorf("the ID token is not valid: %s", causeOf(err))
	}
	all, err := claimsOf(token)
	switch party := all.first("azp"); {
	case err != nil:
		return nil, fmt.Errorf("the ID token is malformed: %w", err)
	case token.Subject == "":
		return nil, errors.New("the ID token lacks the claim sub")
	case party != "" && party != c.id:
		return nil, errors.New("the ID token was issued to another client, as its claim azp says")
	}
	return all, nil
}

// unverifiedClaims returns the claims of a JWT without checking its signature, or nil if it is malformed.
func unverifiedClaims(token string) claims {
	_, rest, _ := strings.Cut(token, ".")
	encoded, _, _ := strings.Cut(rest, ".")
	payload, _ := encoding.DecodeString(encoded)
	all, _ := auth.ParseClaims(payload)
	return all
}

func claimsOf(token *oidc.IDToken) (claims, error) {
	var raw json.RawMessage
	if err := token.Claims(&raw); err != nil {
		return nil, err
	}
	return auth.ParseClaims(raw)
}

const (
	// assumedExpiry is the lifetime of an access token whose provider does not say when it expires.
	assumedExpiry = 5 * time.Minute
	expiryMargin  = 30 * time.Second // an application needs time to use the access token that it gets
)

// takeTokens stores the tokens that the provider has issued, with their expiry.
func (m *method) takeTokens(s *session, token *oauth2.Token) {
	now := m.node.Now()
	lasts := assumedExpiry
	if !token.Expiry.IsZero() {
		lasts = max(time.Second, time.Until(token.Expiry)) // oauth2 reads the system's clock
	}
	s.RefreshToken = token.RefreshToken
	s.AccessToken = ""
	s.TokenEnd = 0
	if m.inUse.Load().passesToken[m.name] {
		lasts -= min(expiryMargin, lasts/4)
		s.AccessToken = token.AccessToken
		if token.RefreshToken == "" && !token.Expiry.IsZero() {
			s.TokenEnd = now.Add(lasts).UnixMilli()
		}
	}
	s.Expires = now.Add(lasts).UnixMilli()
	s.RetryAt = 0
}
