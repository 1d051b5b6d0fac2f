package api

import (
	"context"
	"time"
)

// AdminTokenPrefix begins every admin token that the mesh stores.
const AdminTokenPrefix = "mgwa_"

// Values of AdminToken.State.
const (
	AdminTokenActive  = "active"
	AdminTokenExpired = "expired"
	AdminTokenRevoked = "revoked"
)

// AdminToken describes an admin token that the mesh stores, or a rule that trusts the tokens of an identity provider.
type AdminToken struct {
	Name      string    `json:"name"`             // Several tokens with the same role can share a name.
	ID        string    `json:"id"`               // Distinguishes the tokens that share a name. It is not secret.
	Role      string    `json:"role"`             // One of `read`, `write`, `source`, `purge`, `tenants`, `team:NAME` and `team-read:NAME`.
	State     string    `json:"state"`            // One of `active`, `expired` and `revoked`.
	CreatedBy string    `json:"created_by"`       // The caller that created it, as NAME@ADDRESS.
	CreatedAt time.Time `json:"created_at"`       // When it was created.
	Expires   time.Time `json:"expires,omitzero"` // When it expires. The field is missing if it never does.

	Trust *AdminTrust `json:"trust,omitempty"` // The tokens that a rule accepts. Only a rule has this field.
}

// AdminTrust selects JSON Web Tokens of an identity provider.
type AdminTrust struct {
	Issuer   string `json:"issuer"`   // The URL of the provider, exactly as in the claim `iss`.
	Audience string `json:"audience"` // A value that the claim `aud` must have.

	// The claims that a token must have. Values are compared exactly, and the values of one claim are alternatives.
	Require map[string][]string `json:"require"`

	// The certificates, in PEM, that verify the provider instead of the system's CAs.
	IssuerCA string `json:"issuer_ca,omitempty"`
}

// AdminTokenRequest is the body of POST /v1/tokens.
type AdminTokenRequest struct {
	Name    string `json:"name"`    // The name under which the token's changes appear.
	Role    string `json:"role"`    // One of `read`, `write`, `source`, `purge`, `tenants`, `team:NAME` and `team-read:NAME`.
	Expires string `json:"expires"` // A duration such as `90d`, a date, a time in RFC 3339, or `never`.
}

// AdminRuleRequest is the body of POST /v1/tokens/trust.
type AdminRuleRequest struct {
	Name    string     `json:"name"`    // The name of the rule.
	Role    string     `json:"role"`    // One of `read`, `write`, `team:NAME` and `team-read:NAME`.
	Expires string     `json:"expires"` // A duration such as `90d`, a date, a time in RFC 3339, or `never`.
	Trust   AdminTrust `json:"trust"`   // The tokens that get the role.
}

// AdminTokenExpiry is the body of POST /v1/tokens/expire.
type AdminTokenExpiry struct {
	Name    string `json:"name"`         // The name of the tokens or rules.
	ID      string `json:"id,omitempty"` // Selects one of them. By default, all are changed.
	Expires string `json:"expires"`      // A duration such as `1d`, a date, or a time in RFC 3339.
}

// AdminTokenRevocation is the body of POST /v1/tokens/revoke.
type AdminTokenRevocation struct {
	Name string `json:"name"`         // The name of the tokens or rules.
	ID   string `json:"id,omitempty"` // Selects one of them. By default, all are revoked.
}

// AdminTokenChange is the result of a change of stored tokens or rules.
type AdminTokenChange struct {
	Tokens []AdminToken `json:"tokens"` // The tokens or rules that the request selected, after the change.

	// The text of a new token. The mesh stores only its hash, so no other response has it.
	Secret string `json:"secret,omitempty"`

	// After a revocation, the active tokens and rules that were created with the revoked tokens, directly or through
	// other tokens. They stay valid.
	Descendants []AdminToken `json:"descendants,omitempty"`

	Wait *Confirmations `json:"wait,omitempty"` // The result of `wait`.
}

// AdminTokens returns the stored tokens and rules, ordered by name and then by age.
func (c *Client) AdminTokens(ctx context.Context) ([]AdminToken, error) {
	return get[[]AdminToken](ctx, c, "/v1/tokens", nil)
}

// CreateAdminToken creates a token that works at all nodes.
func (c *Client) CreateAdminToken(ctx context.Context, r AdminTokenRequest) (AdminTokenChange, error) {
	return postWithQuery[AdminTokenChange](ctx, c, "/v1/tokens", c.wait.query(), r)
}

// TrustAdminTokens stores a rule that gives a role to tokens of an identity provider.
func (c *Client) TrustAdminTokens(ctx context.Context, r AdminRuleRequest) (AdminTokenChange, error) {
	return postWithQuery[AdminTokenChange](ctx, c, "/v1/tokens/trust", c.wait.query(), r)
}

// ExpireAdminTokens shortens the lives of stored tokens or rules.
func (c *Client) ExpireAdminTokens(ctx context.Context, r AdminTokenExpiry) (AdminTokenChange, error) {
	return postWithQuery[AdminTokenChange](ctx, c, "/v1/tokens/expire", c.wait.query(), r)
}

// RevokeAdminTokens revokes stored tokens or rules for good. It waits for all nodes, unless WithWait says otherwise.
func (c *Client) RevokeAdminTokens(ctx context.Context, r AdminTokenRevocation) (AdminTokenChange, error) {
	return postWithQuery[AdminTokenChange](ctx, c, "/v1/tokens/revoke", c.wait.query(), r)
}
