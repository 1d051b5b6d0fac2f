package routetable

import (
	"strings"

	"github.com/meshgw/meshgw/routetable/loginspec"
)

// Users read the comments of the route file's types. See object.go for how to write them.

// CIDRs is a list of client networks.
type CIDRs struct {
	// IPv4 or IPv6 networks in CIDR notation, such as `10.0.0.0/8`, or single addresses.
	CIDRs []string `json:"cidrs"`
}

// Auth is one method of authentication. Set exactly one key in each element of `auth`.
type Auth struct {
	// Accepts a JSON Web Token.
	JWT *JWT `json:"jwt,omitempty"`

	// Accepts the API key of a tenant. Write `api_key: {}` to use the default header.
	APIKey *APIKey `json:"api_key,omitempty"`

	// Accepts a user name and password (HTTP Basic authentication).
	Basic *Basic `json:"basic,omitempty"`

	// Accepts a client certificate that the listener has verified (mutual TLS). Write it as `mtls: {}`.
	MTLS *struct{} `json:"mtls,omitempty"`

	// Asks an external service whether to accept the request (forward authentication).
	Forward *ForwardAuth `json:"forward,omitempty"`

	// Logs users in at an OpenID Connect provider (single sign-on).
	Login *loginspec.Login `json:"login,omitempty"`

	// Accepts a bearer token that its issuer confirms (token introspection).
	Introspect *loginspec.Introspect `json:"introspect,omitempty"`
}

// JWT accepts requests with a valid JSON Web Token in the header `Authorization: Bearer TOKEN`. The token must have
// the claim `exp`. Set `issuer`, `jwks` or `secret` to say where the keys come from.
type JWT struct {
	// The issuer's public keys (JWKS), as a URL, a file or `secret:NAME`.
	// Default: the URL in the issuer's discovery document.
	JWKS string `json:"jwks,omitempty"`

	// The value that the claim `iss` must have.
	// Default: any issuer is accepted.
	Issuer string `json:"issuer,omitempty"`

	// A value that the claim `aud` must contain.
	// Default: any audience is accepted.
	Audience string `json:"audience,omitempty"`

	// The signature algorithms that are accepted. `HS256`, `HS384` and `HS512` require `secret`, and the others
	// require public keys.
	Algorithms []string `json:"algorithms"`

	// The claims that a token must have. Each claim must have at least one of the listed values.
	// Default: every valid access token is accepted.
	Require map[string][]string `json:"require,omitempty"`

	// Lets the route use the claim `email` even if the token has `email_verified: false`.
	// Default: `false`.
	AllowUnverifiedEmail bool `json:"allow_unverified_email,omitempty"`

	// The shared secret with which the issuer signs tokens, as a file or `secret:NAME`. A secret of the mesh must have
	// been stored with `meshgw secret put --jwt`.
	Secret string `json:"secret,omitempty"`

	// Further values that are accepted in the token's header `typ`, such as `access`. Case and the prefix
	// `application/` do not matter.
	// Default: only `JWT`, `at+jwt` and tokens without `typ` are accepted.
	AdditionalTypes []string `json:"additional_types,omitempty"`

	// The claim whose value is the name of a stored tenant, such as `org_id`. The issuer can then act as any
	// stored tenant. It requires `issuer`, and `plans` on the route.
	// Default: a token identifies no stored tenant.
	TenantClaim string `json:"tenant_claim,omitempty"`

	// Serves the route's OAuth metadata (RFC 9728), and names its URL in WWW-Authenticate. It requires `issuer`, and
	// an `audience` that is the URL which clients call.
	// Default: `false`.
	ResourceMetadata bool `json:"resource_metadata,omitempty"`

	// The PEM file or `secret:NAME` with the CA certificates that verify the provider.
	// Default: the system's CAs.
	CA string `json:"ca,omitempty"`

	// The URL of the provider's discovery document, if the nodes reach it at another address than the issuer's.
	// Default: `ISSUER/.well-known/openid-configuration`.
	DiscoveryURL string `json:"discovery_url,omitempty"`
}

// Provider returns the provider that issues the tokens.
func (j *JWT) Provider() loginspec.Provider {
	return loginspec.Provider{Issuer: j.Issuer, DiscoveryURL: j.DiscoveryURL, CA: j.CA}
}

// FetchesKeys reports whether the keys come from the provider, as opposed to a file or a secret.
func (j *JWT) FetchesKeys() bool {
	return j.Secret == "" && (j.JWKS == "" || strings.Contains(j.JWKS, "://"))
}

// APIKey accepts requests with an API key that a tenant lists in `identify.api_key_sha256`. On a route with `plans`,
// it also accepts the keys of stored tenants.
type APIKey struct {
	// The request header that carries the key. With `authorization`, clients can send `Bearer KEY`, and the
	// tenant can list the hash of the key or of the whole value.
	// Default: `x-api-key`.
	Header string `json:"header,omitempty"`

	// A query parameter that can carry the key instead of the header. The gateway removes it from the query as soon as
	// the route has matched.
	// Default: keys in the query are ignored.
	Query string `json:"query,omitempty"`

	// Lets the upstream get the parameter `query`, at the end of the query.
	// Default: `false`.
	PassQuery bool `json:"pass_query,omitempty"`

	// Admits the stored keys that have one of these scopes. Keys without scopes are always admitted. The route needs
	// `plans`.
	// Allowed: up to 32 names of up to 64 letters, digits and `:._-/`.
	// Default: keys with scopes get 403.
	Scopes []string `json:"scopes,omitzero"`
}

// Basic accepts the users of a password file (HTTP Basic authentication).
type Basic struct {
	// The file or `secret:NAME` with lines of `USER:HASH`, as `htpasswd -B` writes them.
	File string `json:"file"`

	// The name of the protected area in the header WWW-Authenticate.
	// Default: `meshgw`.
	Realm string `json:"realm,omitempty"`
}

// ForwardAuth asks an external service whether to accept each request. By default, a response with a 2xx status
// accepts the request.
type ForwardAuth struct {
	// The `http://` or `https://` URL of the auth service. It receives the client's headers, and with `send_body` also
	// the body.
	URL string `json:"url"`

	// The headers to copy from the auth service's response into the request to the upstream. They replace the client's
	// headers of the same names.
	CopyHeaders []string `json:"copy_headers,omitempty"`

	// The headers to copy from the auth service's response into the response to an accepted request. Set-Cookie is
	// always copied.
	ClientHeaders []string `json:"client_headers,omitempty"`

	// The login page to which a client is redirected when the auth service responds with 401. It is a URL, or a path
	// on the same host.
	// Default: the client gets the 401.
	LoginURL string `json:"login_url,omitempty"`

	// The query parameter of `login_url` that carries the URL which the client requested. If `login_url` is a path,
	// the parameter carries only the requested path.
	// Default: `rd`.
	LoginParameter string `json:"login_parameter,omitempty"`

	// The Host header of the request to the auth service. It can include a port. It changes neither the address that
	// the gateway connects to, nor the name that the service's certificate must have.
	// Default: the host of `url`, or the client's Host header with `protocol: ext_authz`.
	Host string `json:"host,omitempty"`

	// Changes the headers of the request to the auth service.
	RequestHeaders *HeaderOps `json:"request_headers,omitempty"`

	// How the auth service is asked. With `forward_auth`, it gets a GET request for `url`, and every 2xx status accepts
	// the client's request. With `ext_authz`, it is asked as Envoy asks it: it gets the client's method, the client's
	// path and query are appended to `url`, and only the status 200 accepts the request.
	// Default: `forward_auth`.
	Protocol string `json:"protocol,omitempty"`

	// Sends the request's body to the auth service, and is the size of the largest body that the route accepts. A
	// larger body gets 413. With `protocol: forward_auth`, the service then gets a POST request. If `auth` has several
	// methods, the route must set `satisfy`.
	// Allowed: `1` to `64MiB`.
	// Default: the service does not get the body.
	SendBody *Bytes `json:"send_body,omitempty"`
}

// IsExtAuthz reports whether the auth service is asked as Envoy's filter ext_authz asks it.
func (f *ForwardAuth) IsExtAuthz() bool { return f.Protocol == "ext_authz" }

// CORS allows web pages of other origins to call the route (cross-origin resource sharing).
type CORS struct {
	// The allowed origins, such as `https://app.example.com`, `https://*.example.com` or `capacitor://localhost`. `*`
	// allows every origin, even with `credentials`.
	Origins []string `json:"origins"`

	// The allowed methods.
	// Default: `[GET, HEAD, POST]`.
	Methods []string `json:"methods,omitzero"`

	// The allowed request headers. `*` allows all headers.
	Headers []string `json:"headers,omitempty"`

	// The response headers that a page may read.
	ExposeHeaders []string `json:"expose_headers,omitempty"`

	// Allows requests with cookies or HTTP authentication.
	Credentials bool `json:"credentials,omitempty"`

	// How long a browser may cache the response to a preflight request. `0s` turns the caching off.
	// Default: the browser decides.
	MaxAge *Duration `json:"max_age,omitempty"`
}

// Access allows or denies clients by IP address on all routes. A client gets 403 if any rule denies it. If some rules
// have `allow`, at least one of these rules must also allow the client.
type Access struct {
	// The rule's name.
	Name string `json:"name"`

	// The networks whose clients are allowed.
	Allow *CIDRs `json:"allow,omitempty"`

	// The networks whose clients are denied, even if `allow` includes them.
	Deny *CIDRs `json:"deny,omitempty"`
}
