package routetable

import (
	"cmp"
	"errors"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/check"
)

func (v *validator) cidrs(at string, c *CIDRs) {
	if c == nil {
		return
	}
	if len(c.CIDRs) == 0 {
		v.errorf(at+".cidrs", "expected at least one network")
	}
	for field, text := range v.Each(at+".cidrs", c.CIDRs) {
		p, err := check.Network(text)
		switch {
		case errors.Is(err, check.ErrIPv4Mapped):
			v.errorf(field, "%v, got %q", err, text)
		case err != nil:
			v.errorf(field, "expected a network such as 10.0.0.0/8, got %q", text)
		case strings.Contains(text, "/") && p.String() != text && !strings.EqualFold(p.String(), text):
			v.warnf(warnHostBits, field, "%s has host bits set: it is used as %s", text, p)
		}
	}
}

func (v *validator) auth(at string, r *Route, a *Auth) {
	v.oneOf(at, a.methods()...)
	authFeatures.validate(at, a, v.Reporter)
	if a.JWT != nil {
		v.jwt(at+".jwt", a.JWT)
		v.jwtRequirements(at+".jwt", a.JWT)
	}
	v.requirementWarnings(at, a)
	if a.suppliesClaims() {
		block := at + "." + a.Method()
		v.tenantClaim(block, r, a)
		v.resourceMetadata(block, r, a)
	}
	if a.APIKey != nil {
		v.queryKey(at+".api_key", a.APIKey)
		v.scopes(at+".api_key.scopes", r, a.APIKey.Scopes)
	}
	if a.APIKey != nil && a.APIKey.Header != "" {
		v.HeaderName(at+".api_key.header", a.APIKey.Header)
	}
	if a.Basic != nil {
		v.HeaderValue(at+".basic.realm", a.Basic.Realm)
	}
	if a.Basic != nil && a.Basic.File == "" {
		v.errorf(at+".basic.file", "expected a password file with lines of the form USER:HASH")
	}
	if a.Forward != nil {
		v.forward(at+".forward", a.Forward)
		v.sendBody(at+".forward.send_body", r, a.Forward.SendBody)
	}
}

// maxSendBody bounds what a client that is not authenticated yet can make a node hold for one request.
const maxSendBody = 64 << 20

func (v *validator) sendBody(at string, r *Route, size *Bytes) {
	switch {
	case size == nil:
	case *size <= 0 || *size > maxSendBody:
		v.errorf(at, "expected the size of the largest body, from 1 byte to 64MiB, got %d", *size)
	case len(r.Auth) > 1 && r.Satisfy == "":
		v.errorf(
			at,
			"another method of auth could accept a request whose body was not checked: set satisfy to all, or to any if you intend that",
		)
	}
}

func (v *validator) forward(at string, f *ForwardAuth) {
	if !check.IsWebURL(f.URL) {
		v.errorf(at+".url", "expected an http:// or https:// URL, got %q", f.URL)
	}
	v.keyword(at+".protocol", f.Protocol, "forward_auth", "ext_authz")
	if f.IsExtAuthz() && strings.Contains(f.URL, "?") {
		v.errorf(at+".url", "cannot have a query with protocol ext_authz, because the client's path is appended to it")
	}
	v.login(at, f)
	if f.Host != "" {
		v.HostPort(at+".host", f.Host)
	}
	v.headerOpsWith(at+".request_headers", f.RequestHeaders, responseHeaderVariables()) // no claims are verified yet
	for field, name := range v.Each(at+".copy_headers", f.CopyHeaders) {
		v.changeableHeader(field, name)
	}
	for field, name := range v.Each(at+".client_headers", f.ClientHeaders) {
		v.changeableHeader(field, name)
	}
}

// login checks where clients without login are sent.
func (v *validator) login(at string, f *ForwardAuth) {
	if f.LoginURL == "" {
		if f.LoginParameter != "" {
			v.errorf(at+".login_parameter", "needs login_url")
		}
		return
	}
	u, err := url.Parse(f.LoginURL)
	isPath := err == nil &&
		strings.HasPrefix(f.LoginURL, "/") &&
		canonical.IsPath(u.EscapedPath()) &&
		u.Fragment == ""
	needsEscaping := strings.ContainsFunc(f.LoginURL, func(r rune) bool { return r <= ' ' || r >= 0x7f })
	if (!isPath && !check.IsWebURL(f.LoginURL)) || needsEscaping {
		v.errorf(at+".login_url", "expected an http:// or https:// URL, or a path, got %q", f.LoginURL)
		return
	}
	if f.LoginParameter != "" && !check.IsToken(f.LoginParameter) {
		v.errorf(at+".login_parameter", "expected the name of a query parameter, got %q", f.LoginParameter)
	}
	if name := f.loginParameter(); u.Query().Has(name) {
		v.errorf(
			at+".login_url",
			"already has the parameter %s, which the gateway uses for the requested URL: remove the parameter, or set login_parameter",
			name,
		)
	}
}

// RequestEdit compiles RequestHeaders. It returns nil if that key is not set.
func (f *ForwardAuth) RequestEdit() *HeaderEdit { return compileHeaderOps(f.RequestHeaders) }

func (f *ForwardAuth) loginParameter() string { return cmp.Or(f.LoginParameter, "rd") }

// loginPrefix returns the URL of the login page up to the value of its parameter; empty if there is none.
func (f *ForwardAuth) loginPrefix() string {
	switch {
	case f.LoginURL == "":
		return ""
	case strings.Contains(f.LoginURL, "?"):
		return f.LoginURL + "&" + url.QueryEscape(f.loginParameter()) + "="
	}
	return f.LoginURL + "?" + url.QueryEscape(f.loginParameter()) + "="
}

func (v *validator) jwt(at string, j *JWT) {
	switch {
	case j.JWKS != "" && j.Secret != "":
		v.errorf(at+".secret", "cannot be combined with jwks: to accept both kinds of tokens, list jwt twice in auth")
	case j.JWKS == "" && j.Secret == "" && !check.IsWebURL(j.Issuer):
		v.errorf(
			at+".jwks",
			"expected the key set (JWKS) of the issuer as a file or URL, a shared secret in secret, or an issuer that is a URL",
		)
	case strings.Contains(j.JWKS, "://") && !check.IsWebURL(j.JWKS):
		v.errorf(at+".jwks", "expected a file or an http:// or https:// URL, got %q", j.JWKS)
	case j.Secret != "" && !isSecretLocation(j.Secret): // the value may be the secret itself, so it is not quoted
		v.errorf(
			at+".secret",
			"expected secret:NAME or the path of a file, which begins with / or ./: store the secret itself with meshgw secret put NAME FILE --jwt",
		)
	}
	v.jwtProvider(at, j)
	v.jwtAlgorithms(at+".algorithms", j)
	for field, name := range v.Each(at+".additional_types", j.AdditionalTypes) {
		if name == "" || strings.ContainsAny(name, "*, ") {
			v.errorf(field, "expected one value of the token's header typ, such as access, got %q", name)
		}
	}
}

// jwtProvider checks the keys that say how the nodes reach the provider.
func (v *validator) jwtProvider(at string, j *JWT) {
	report := func(field, format string, args ...any) { v.errorf(at+"."+field, format, args...) }
	if j.JWKS == "" && j.Secret == "" {
		if check.IsWebURL(j.Issuer) { // otherwise the missing keys have been reported
			j.Provider().Validate(report)
		}
		return
	}
	if j.DiscoveryURL != "" {
		report("discovery_url", "cannot be combined with jwks or secret, because no discovery document is read then")
	}
	if j.CA != "" && !strings.HasPrefix(strings.ToLower(j.JWKS), "https://") {
		report("ca", "has no server to verify: it needs keys from an https:// URL")
	}
	j.Provider().ValidateCA(report)
}

// isSecretLocation reports whether text names a secret of the mesh or a file. It rejects other relative paths, so that
// a secret that was pasted into the route file is not stored in the table as the name of a file.
func isSecretLocation(text string) bool {
	return strings.HasPrefix(text, "secret:") ||
		strings.HasPrefix(text, "/") ||
		strings.HasPrefix(text, "./") ||
		strings.HasPrefix(text, "../")
}

func (v *validator) jwtAlgorithms(at string, j *JWT) {
	shared := []string{"HS256", "HS384", "HS512"}
	public := []string{
		"RS256", "RS384", "RS512",
		"PS256", "PS384", "PS512",
		"ES256", "ES384", "ES512",
		"EdDSA", "Ed25519",
	}
	known := public
	example := "ES256"
	if j.Secret != "" {
		known = shared
		example = "HS256"
	}
	if len(j.Algorithms) == 0 {
		v.errorf(at, "expected the algorithms that are accepted, such as [%s]", example)
	}
	for field, alg := range v.Each(at, j.Algorithms) {
		switch {
		case slices.Contains(known, alg):
		case slices.Contains(shared, alg):
			v.errorf(field, "%s needs a shared secret: set secret instead of jwks", alg)
		case slices.Contains(public, alg):
			v.errorf(field, "%s needs public keys: set jwks instead of secret", alg)
		default:
			v.errorf(field, "expected one of %s, got %q", strings.Join(known, ", "), alg)
		}
	}
}

func (v *validator) access(a *Access) {
	if a.Allow == nil && a.Deny == nil {
		v.errorf("", "expected allow or deny")
	}
	v.cidrs("allow", a.Allow)
	v.cidrs("deny", a.Deny)
}

// jwtRequirements checks the key require of jwt.
func (v *validator) jwtRequirements(at string, j *JWT) {
	if !v.Bounded(at+".require", len(j.Require)) {
		return
	}
	for _, claim := range slices.Sorted(maps.Keys(j.Require)) {
		field := at + ".require." + claim
		allowed := j.Require[claim]
		if !isClaimName(claim) {
			v.errorf(at+".require", "expected the name of a claim, got %q", claim)
		} else if v.Bounded(field, len(allowed)) && (len(allowed) == 0 || slices.Contains(allowed, "")) {
			v.errorf(field, "expected at least one value, and no empty value")
		}
	}
}

// requirementWarnings warns about requirements that do not select the users or tokens that they seem to select.
func (v *validator) requirementWarnings(at string, a *Auth) {
	switch {
	case a.JWT != nil:
		v.literalPatterns(at+".jwt", a.JWT.Require, "list each address")
	case a.Login != nil:
		v.literalPatterns(
			at+".login",
			a.Login.Require,
			"to accept all addresses of a domain, use email_domains: [example.com] instead",
		)
	case a.Introspect != nil:
		v.literalPatterns(at+".introspect", a.Introspect.Require, "list each address")
		i := a.Introspect
		hasNoRequirement := len(i.Require) == 0 && !i.Anyone
		if i.AllowUntypedTokens && i.Audience != "" && hasNoRequirement {
			v.warnf(
				warnNoEffect,
				at+".introspect.audience",
				"with allow_untyped_tokens, every active token without an audience is accepted: add require, such as {scope: [api]}",
			)
		}
	}
}

// literalPatterns warns about values of require that look like patterns. emailHint is the advice for an address.
func (v *validator) literalPatterns(at string, require map[string][]string, emailHint string) {
	for _, claim := range slices.Sorted(maps.Keys(require)) {
		for i, value := range require[claim] {
			field := check.Element(at+".require."+claim, i)
			switch {
			case claim == "email" && strings.Index(value, "@") <= 0,
				strings.Contains(value, "*") && strings.Contains(value, "@"):
				v.warnf(
					warnNeverMatches,
					field,
					"%q never matches, because values are compared exactly: %s",
					value,
					emailHint,
				)
			case strings.Contains(value, "*"):
				v.warnf(
					warnLiteralWildcard,
					field,
					"* is not a wildcard here, so only the value %q itself matches: list each allowed value",
					value,
				)
			}
		}
	}
}

// cookieDomains checks that browsers would accept the login cookies of a route on all its hosts. Otherwise users would
// be sent to the provider again and again.
func (v *validator) cookieDomains(r *Route) {
	for i, a := range r.Auth {
		if a.Login == nil || a.Login.CookieDomain == "" {
			continue
		}
		field := check.Element("auth", i) + ".login.cookie_domain"
		domain := a.Login.Domain()
		outside := slices.IndexFunc(r.Hosts, func(host string) bool {
			return !strings.HasSuffix("."+strings.ToLower(host), "."+domain)
		})
		if len(r.Hosts) == 0 {
			v.errorf(field, "needs hosts in that domain, such as hosts: [%q]", "*."+domain)
		} else if outside >= 0 {
			v.errorf(field, "the host %q is not in this domain: give that host a route of its own", r.Hosts[outside])
		}
	}
}

// tenantClaim checks the key tenant_claim of one of a route's methods. at is the path of the method's block.
func (v *validator) tenantClaim(at string, r *Route, a *Auth) {
	claim := TenantClaimOf(a)
	if claim == "" {
		return
	}
	field := at + ".tenant_claim"
	if !isClaimName(claim) {
		v.errorf(field, "expected the name of a claim, such as org_id, got %q", claim)
	}
	if len(r.Plans) == 0 {
		v.errorf(field, "needs plans on the route, because only its plan admits a stored tenant")
	}
	if a.JWT != nil && a.JWT.Issuer == "" { // the other methods always have an issuer
		v.errorf(field, "needs issuer, because every accepted issuer can act as any tenant")
	}
}

// resourceMetadata is like tenantClaim, for the key resource_metadata.
func (v *validator) resourceMetadata(at string, r *Route, a *Auth) {
	resource, ok := ProtectedResourceOf(a)
	if !ok {
		return
	}
	field := at + ".resource_metadata"
	if !check.IsWebURL(resource.Issuer) {
		v.errorf(field, "needs an issuer that is a URL, such as https://id.example.com, got %q", resource.Issuer)
	}
	switch address, ok := resource.Address(); {
	case !ok:
		v.errorf(
			field,
			"needs an audience that is the URL which clients call, without a query, such as https://api.example.com/mcp, got %q",
			resource.Audience,
		)
	case !r.ServesHost(address.Host):
		v.warnf(
			warnNoEffect,
			field,
			"the metadata is not served, because the audience has the host %s: add that host to hosts",
			address.Host,
		)
	}
}

// queryKey checks the keys query and pass_query of the method api_key.
func (v *validator) queryKey(at string, k *APIKey) {
	const unreserved = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~"
	if strings.Trim(k.Query, unreserved) != "" {
		v.errorf(at+".query", "expected the name of a query parameter, such as apikey, got %q", k.Query)
	}
	if k.PassQuery && k.Query == "" {
		v.errorf(at+".pass_query", "needs query")
	}
}

func (v *validator) scopes(at string, r *Route, scopes []string) {
	if scopes == nil {
		return
	}
	if err := CheckScopes(scopes); err != nil {
		v.errorf(at, "%v", err)
	}
	if r.Team == "" { // see usesOfIdentity
		v.needsPlans(r, at)
	}
}

// needsPlans checks a route whose api_key has scopes.
func (v *validator) needsPlans(r *Route, at string) {
	if len(r.Plans) == 0 {
		v.errorf(at, "needs plans on the route, because only the keys of stored tenants have scopes")
	}
}

// claimHeaders warns about claims in the headers or the rewrite of a route whose requests never have claims.
func (v *validator) claimHeaders(r *Route) {
	if r.suppliesClaims() {
		return
	}
	warn := func(field, claim string) bool {
		v.warnf(
			warnNoClaims,
			field,
			"${claim.%s} is always empty, because the route verifies no claims: add auth with jwt, login or introspect",
			claim,
		)
		return true
	}
	r.claimsInHeaders(warn)
	r.claimsInRewrite(warn)
}

// claimLimits warns about limits that count by a claim on routes whose requests never have claims.
func (v *validator) claimLimits(all Objects) {
	byClaim := map[string]bool{}
	for _, l := range all.Limits {
		byClaim[l.Name] = slices.ContainsFunc(l.Key, func(key string) bool { return strings.HasPrefix(key, claimKey) })
	}
	for i, r := range all.Routes {
		for j, name := range r.Limits {
			if byClaim[name] && !r.suppliesClaims() {
				v.at("routes", i, r)
				v.warnf(
					warnNoClaims,
					check.Element("limits", j),
					"limit %q counts by a claim, but the route verifies no claims, so its users share one count: add auth with jwt, login or introspect",
					name,
				)
			}
		}
	}
}

// claimHashes warns about upstreams that hash a claim on routes whose requests never have claims.
func (v *validator) claimHashes(all Objects) {
	byClaim := map[string]bool{}
	for _, u := range all.Upstreams {
		if u.Balance != nil && u.Balance.Hash != nil && u.Balance.Hash.Claim != "" {
			byClaim[u.Name] = true
		}
	}
	if len(byClaim) == 0 {
		return
	}
	for i, r := range all.Routes {
		for field, name := range r.allUpstreams() {
			if byClaim[name] && !r.suppliesClaims() {
				v.at("routes", i, r)
				v.warnf(
					warnNoClaims,
					field,
					"upstream %q hashes a claim, but the route verifies no claims, so its requests are spread at random: add auth with jwt, login or introspect",
					name,
				)
			}
		}
	}
}
