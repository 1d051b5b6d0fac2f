// Package loginspec is the configuration of the authentication methods login and introspect, and of the provider that
// they share with jwt.
package loginspec

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/internal/text/values"
	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/check"
)

// Login logs users in at an OpenID Connect provider, and keeps each login in an encrypted cookie. Register
// `https://HOST/.meshgw/callback` as a redirect URI at the provider. Set `require`, `email_domains` or `anyone`.
type Login struct {
	// The provider's issuer URL, exactly as its discovery document has it.
	Issuer string `json:"issuer"`

	// The ID of the client that is registered at the provider.
	ClientID string `json:"client_id"`

	// The client's secret, or `secret:NAME` for a secret of the mesh.
	// Default: the client is a public client.
	ClientSecret string `json:"client_secret,omitempty"`

	// The claims that a user must have. Each claim must have at least one of the listed values.
	Require map[string][]string `json:"require,omitempty"`

	// Accepts every user who can log in at the provider.
	// Default: `false`.
	Anyone bool `json:"anyone,omitempty"`

	// The headers that the upstream gets, each with the name of the claim that is its value. Clients cannot send these headers.
	Headers map[string]string `json:"headers,omitempty"`

	// The scopes to ask for. The scope `openid` is always added.
	// Default: `[email, profile]`.
	Scopes []string `json:"scopes,omitempty"`

	// More query parameters for the provider's login page, such as `prompt`. The gateway checks that the login meets `acr_values`, `claims`, `max_age` and `prompt: login`.
	Parameters map[string]string `json:"parameters,omitempty"`

	// The time after which a user has to log in again.
	// Allowed: `1m` to `720h`.
	// Default: `12h`.
	Lifetime values.Duration `json:"lifetime,omitempty"`

	// The URL that users are sent to after a logout. Register it at the provider as a post-logout redirect URI.
	// Default: users stay on the provider's logout page.
	AfterLogout string `json:"after_logout,omitempty"`

	// The domains in which a user's email address must be. `*.example.com` matches the subdomains of `example.com`. A user must also meet `require`.
	EmailDomains []string `json:"email_domains,omitempty"`

	// A domain whose hosts share one login. Browsers send the login's cookie to every host in this domain.
	// Default: each host has its own login.
	CookieDomain string `json:"cookie_domain,omitempty"`

	// The header in which the upstream gets the provider's access token. In `authorization`, the token follows `Bearer`.
	// Default: the upstream gets no token.
	AccessTokenHeader string `json:"access_token_header,omitempty"`

	// The URL of the provider's logout page, or `none` to leave users logged in at the provider.
	// Default: the URL in the provider's discovery document.
	LogoutURL string `json:"logout_url,omitempty"`

	// The PEM file or `secret:NAME` with the CA certificates that verify the provider.
	// Default: the system's CAs.
	CA string `json:"ca,omitempty"`

	// The URL of the provider's discovery document, if the nodes reach it at another address than the issuer's.
	// Default: `ISSUER/.well-known/openid-configuration`.
	DiscoveryURL string `json:"discovery_url,omitempty"`

	// Uses the claim `email` even if the provider sends `email_verified: false`. Set it only if users cannot choose their own address.
	// Default: `false`.
	AllowUnverifiedEmail bool `json:"allow_unverified_email,omitempty"`

	// The claim whose value is the name of a stored tenant, such as `org_id`. The issuer can then act as any stored tenant. It requires `plans` on the route.
	// Default: a login identifies no stored tenant.
	TenantClaim string `json:"tenant_claim,omitempty"`
}

// Domain returns CookieDomain in its canonical form.
func (l *Login) Domain() string { return strings.ToLower(strings.TrimPrefix(l.CookieDomain, ".")) }

// Introspect accepts a token in the header `Authorization: Bearer TOKEN` if its issuer says that the token is
// active (RFC 7662). At least one of `audience`, `require` and `anyone` must be set.
type Introspect struct {
	// The provider's issuer URL, exactly as its discovery document has it.
	Issuer string `json:"issuer"`

	// The URL of the introspection endpoint.
	// Default: the endpoint in the issuer's discovery document.
	URL string `json:"url,omitempty"`

	// The ID of the client as which the gateway asks the provider.
	ClientID string `json:"client_id"`

	// The client's secret, or `secret:NAME` for a secret of the mesh.
	ClientSecret string `json:"client_secret"`

	// A value that the claim `aud` must contain.
	// Default: any audience is accepted.
	Audience string `json:"audience,omitempty"`

	// The claims that a token must have. Each claim must have at least one of the listed values.
	Require map[string][]string `json:"require,omitempty"`

	// Accepts every active token of the provider.
	// Default: `false`.
	Anyone bool `json:"anyone,omitempty"`

	// The headers that the upstream gets, each with the name of the claim that is its value. Clients cannot send these headers.
	Headers map[string]string `json:"headers,omitempty"`

	// How long a node remembers that a token is active. With `0`, the provider is asked for every request.
	// Allowed: up to `10m`.
	// Default: `30s`.
	Cache *values.Duration `json:"cache,omitempty"`

	// Accepts a token even if the provider's answer has neither `token_type` nor `aud`. Refresh tokens may then pass as access tokens.
	// Default: `false`.
	AllowUntypedTokens bool `json:"allow_untyped_tokens,omitempty"`

	// The PEM file or `secret:NAME` with the CA certificates that verify the provider.
	// Default: the system's CAs.
	CA string `json:"ca,omitempty"`

	// The URL of the provider's discovery document, if the nodes reach it at another address than the issuer's.
	// Default: `ISSUER/.well-known/openid-configuration`.
	DiscoveryURL string `json:"discovery_url,omitempty"`

	// Uses the claim `email` even if the provider sends `email_verified: false`. Set it only if users cannot choose their own address.
	// Default: `false`.
	AllowUnverifiedEmail bool `json:"allow_unverified_email,omitempty"`

	// The claim whose value is the name of a stored tenant, such as `org_id`. The issuer can then act as any stored tenant. It requires `plans` on the route.
	// Default: a token identifies no stored tenant.
	TenantClaim string `json:"tenant_claim,omitempty"`

	// Serves the route's OAuth metadata (RFC 9728), and names its URL in WWW-Authenticate. It requires an `audience` that is the URL which clients call.
	// Default: `false`.
	ResourceMetadata bool `json:"resource_metadata,omitempty"`
}

// Bounds of the configuration.
const (
	maxLifetime = 720 * time.Hour
	maxCache    = 10 * time.Minute
	maxText     = 1024 // bytes of a client's ID or secret, a scope or a parameter
)

// Secrets visits the client secret, and the discovery URL if it has a query.
func (l *Login) Secrets(visit func(field string, value *string)) {
	visitSecret(visit, &l.ClientSecret)
	visitURL(visit, "discovery_url", &l.DiscoveryURL)
}

// Secrets visits the client secret, and the URLs that have a query.
func (i *Introspect) Secrets(visit func(field string, value *string)) {
	visitSecret(visit, &i.ClientSecret)
	visitURL(visit, "url", &i.URL)
	visitURL(visit, "discovery_url", &i.DiscoveryURL)
}

func visitURL(visit func(field string, value *string), field string, address *string) {
	if strings.Contains(*address, "?") {
		visit(field, address)
	}
}

func visitSecret(visit func(field string, value *string), secret *string) {
	if !strings.HasPrefix(*secret, "secret:") { // the name of a secret is not secret
		visit("client_secret", secret)
	}
}

// Validate reports every mistake, by the path of its field.
func (l *Login) Validate(report check.Reporter) {
	l.Provider().Validate(report)
	validateClient(report, l.ClientID, l.ClientSecret)
	validateClaims(report, l.Require, l.Anyone, l.Headers)
	l.validateDomains(report)
	l.validateTokenHeader(report)
	if len(l.Require) == 0 && len(l.EmailDomains) == 0 && !l.Anyone {
		report(
			"",
			"say who may enter: set require, such as {groups: [staff]}, or email_domains, or set anyone: true to accept every account of the provider",
		)
	}
	for field, scope := range report.Each("scopes", l.Scopes) {
		if !isText(scope) || strings.ContainsAny(scope, ` "\`) {
			report(field, "expected one scope, such as email, got %q", scope)
		}
	}
	own := []string{
		"client_id", "code_challenge", "code_challenge_method", "nonce", "redirect_uri", "response_mode",
		"response_type", "scope", "state",
	}
	for _, name := range sortedKeys(report, "parameters", l.Parameters) {
		if slices.Contains(own, name) {
			report("parameters."+name, "cannot be changed: the gateway decides this parameter itself")
		} else if !check.IsToken(name) || !isText(l.Parameters[name]) {
			report(
				"parameters."+name,
				"expected the name of a query parameter, with a value of 1 to %d ASCII characters",
				maxText,
			)
		}
	}
	if d := time.Duration(l.Lifetime); d != 0 && (d < time.Minute || d > maxLifetime) {
		report("lifetime", "expected 1m to 720h, got %v", l.Lifetime)
	}
	if l.AfterLogout != "" && !isURL(l.AfterLogout) {
		report("after_logout", "expected an http:// or https:// URL, got %q", l.AfterLogout)
	}
	if l.LogoutURL != "" && l.LogoutURL != "none" && !isURL(l.LogoutURL) {
		report("logout_url", "expected an http:// or https:// URL, or none, got %q", l.LogoutURL)
	}
}

func (l *Login) validateDomains(report check.Reporter) {
	if len(l.EmailDomains) > 0 && l.Anyone {
		report("anyone", "cannot be combined with email_domains")
	}
	for field, domain := range report.Each("email_domains", l.EmailDomains) {
		if domain == "*" {
			report(field, "expected a domain: to accept every account of the provider, set anyone: true instead")
		} else if !isDomain(strings.TrimPrefix(domain, "*.")) {
			report(field, "expected a domain such as example.com or *.example.com, got %q", domain)
		}
	}
	// Browsers drop a cookie for a top-level domain.
	if l.CookieDomain != "" && (!isDomain(l.Domain()) || !strings.Contains(l.Domain(), ".")) {
		report("cookie_domain", "expected a domain such as example.com, got %q", l.CookieDomain)
	}
}

func (l *Login) validateTokenHeader(report check.Reporter) {
	const field = "access_token_header"
	if l.AccessTokenHeader == "" {
		return
	}
	report.HeaderName(field, l.AccessTokenHeader)
	lower := strings.ToLower(l.AccessTokenHeader)
	if isReservedHeader(lower) {
		report(field, "%s cannot carry the access token", lower)
	}
	for name := range l.Headers {
		if strings.EqualFold(name, lower) {
			report(field, "the header %s is also in headers", lower)
		}
	}
}

// Validate reports every mistake, by the path of its field.
func (i *Introspect) Validate(report check.Reporter) {
	i.Provider().Validate(report)
	validateClient(report, i.ClientID, i.ClientSecret)
	validateClaims(report, i.Require, i.Anyone, i.Headers)
	if i.ClientSecret == "" {
		report("client_secret", "expected the client's secret, or secret:NAME")
	}
	if len(i.Require) == 0 && !i.Anyone && i.Audience == "" {
		report(
			"",
			"say which tokens are accepted: set audience or require, or set anyone: true to accept every active token of the provider",
		)
	}
	if i.URL != "" && !isURL(i.URL) {
		report("url", "expected an http:// or https:// URL")
	}
	if i.URL != "" && i.DiscoveryURL != "" {
		report("discovery_url", "cannot be combined with url, because no discovery document is read then")
	}
	if i.Cache != nil && time.Duration(*i.Cache) > maxCache {
		report("cache", "expected 0 to 10m, got %v", *i.Cache)
	}
}

func validateClient(report check.Reporter, id, secret string) {
	if !isText(id) {
		report("client_id", "expected the ID of the client that is registered at the provider")
	}
	if (secret != "" && !isText(secret)) || secret == "secret:" {
		report("client_secret", "expected secret:NAME, or one line of up to %d ASCII characters", maxText)
	}
}

func validateClaims(report check.Reporter, require map[string][]string, anyone bool, headers map[string]string) {
	if len(require) > 0 && anyone {
		report("anyone", "cannot be combined with require")
	}
	for _, claim := range sortedKeys(report, "require", require) {
		if !isClaimName(claim) {
			report("require", "expected the name of a claim, got %q", claim)
			continue
		}
		allowed := require[claim]
		if report.Bounded("require."+claim, len(allowed)) && (len(allowed) == 0 || slices.Contains(allowed, "")) {
			report("require."+claim, "expected at least one value, and no empty value")
		}
	}
	seen := map[string]bool{}
	for _, name := range sortedKeys(report, "headers", headers) {
		field := "headers." + name
		lower := strings.ToLower(name)
		switch report.HeaderName(field, name); {
		case isReservedHeader(lower):
			report(field, "%s cannot be set from a claim", lower)
		case seen[lower]:
			report(field, "the header %s is listed twice", lower)
		case !isClaimName(headers[name]):
			report(field, "expected the name of a claim, such as email, got %q", headers[name])
		}
		seen[lower] = true
	}
}

// sortedKeys returns no keys if the map is too large.
func sortedKeys[V any](report check.Reporter, field string, m map[string]V) []string {
	if !report.Bounded(field, len(m)) {
		return nil
	}
	return slices.Sorted(maps.Keys(m))
}

func isReservedHeader(lower string) bool {
	reserved := []string{
		"connection", "content-length", "cookie", "host", "keep-alive", "proxy-connection", "te", "trailer",
		"transfer-encoding", "upgrade",
	}
	return slices.Contains(reserved, lower) || strings.HasPrefix(lower, "x-meshgw-")
}

func isDomain(text string) bool {
	_, notAnAddress := netip.ParseAddr(text)
	return notAnAddress != nil && canonical.IsHost(text) && !strings.HasSuffix(text, ".")
}

func isURL(text string) bool {
	return check.IsWebURL(text) && isText(text) && !strings.Contains(text, " ")
}

func isClaimName(name string) bool { return isText(name) && !strings.ContainsAny(name, ` "{}\`) }

func isText(text string) bool {
	isUnprintable := func(r rune) bool { return r < ' ' || r > '~' }
	return text != "" && len(text) <= maxText && !strings.ContainsFunc(text, isUnprintable)
}
