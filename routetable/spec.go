package routetable

// The objects of a route file as plain data. JSON tags are the keys of the file, in YAML
// too. Absent fields are zero: Compile applies the defaults, so that they are neither
// stored nor sent to other nodes. A key without omitempty is required, unless the file has
// the key in its tag "or".

// Spec is the content of a route file.
type Spec struct {
	Upstreams []Upstream `json:"upstreams,omitempty"`
	Routes    []Route    `json:"routes,omitempty"`
	Limits    []Limit    `json:"limits,omitempty"`
	Tenants   []Tenant   `json:"tenants,omitempty"`
	Access    []Access   `json:"access,omitempty"`
	Listeners []Listener `json:"listeners,omitempty"`
	Trial     *Trial     `json:"trial,omitempty"` // each change begins as a trial
}

// Trial makes trials the usual way to change the table: some clients get each change first.
type Trial struct {
	Share Share    `json:"share"`         // of the clients, such as 5%; up to 50%
	For   Duration `json:"for,omitempty"` // how long the trial takes, default 10m; then all clients get the change
	By    string   `json:"by,omitempty"`  // what a client is known by: client_ip, tenant, header:NAME or request; default client_ip, and request while there are too few clients to compare
}

// Upstream is a service with the addresses of its endpoints.
type Upstream struct {
	Name           string          `json:"name"`
	Protocol       string          `json:"protocol,omitempty"`        // to the endpoints: http1 (default), h2c (HTTP/2 without TLS), h2 (HTTP/2 over TLS), or tcp for TCP routes
	Endpoints      []Endpoint      `json:"endpoints,omitempty"`       // a URL alone is short for {url: URL}
	Balance        *Balance        `json:"balance,omitempty"`         // how an endpoint is chosen
	Failover       *Failover       `json:"failover,omitempty"`        // to other regions, on by default
	HealthCheck    *HealthCheck    `json:"health_check,omitempty"`    // active health checks; without them only the results of requests count
	TLS            *UpstreamTLS    `json:"tls,omitempty"`             // for https endpoints
	CircuitBreaker *CircuitBreaker `json:"circuit_breaker,omitempty"` // on by default
	Outlier        *Outlier        `json:"outlier,omitempty"`         // limits how many endpoints are ejected for errors or latency
	Timeouts       *Timeouts       `json:"timeouts,omitempty"`
	Retries        *Retries        `json:"retries,omitempty"`         // on by default
	MaxConnections int             `json:"max_connections,omitempty"` // per endpoint; default 512 for requests, and 8192 for streams besides
	MaxPending     *int            `json:"max_pending,omitempty"`     // requests that wait for a connection, default 1024
	OnDemand       *OnDemand       `json:"on_demand,omitempty"`       // starts the endpoints when requests find none
	ProxyProtocol  string          `json:"proxy_protocol,omitempty"`  // with protocol tcp: v1 or v2 begins each connection with a PROXY header that has the client's address
}

// OnDemand says how the endpoints of an upstream are started and stopped.
type OnDemand struct {
	Start string    `json:"start"`          // URL that one node of the mesh calls by POST when requests find no endpoint. It has to bear a second call
	Stop  string    `json:"stop,omitempty"` // the same when nobody has used the upstream for a while
	Idle  Duration  `json:"idle,omitempty"` // how long that is, default 10m
	Wait  *Duration `json:"wait,omitempty"` // how long requests wait for an endpoint, default 30s; 0s = they get 503 at once
}

// Endpoint is one address of an upstream.
type Endpoint struct {
	URL    string `json:"url"`              // http or https; its path is put before the path of each request. dnssrv+http://NAME finds addresses by the SRV records of NAME. unix:/PATH is a unix socket on each node. With protocol tcp, the URL is tcp://HOST:PORT or tls://HOST:PORT
	Region string `json:"region,omitempty"` // empty = local in every region
	Weight *int   `json:"weight,omitempty"` // default 100; 0 = drained

	KeepSessions bool `json:"keep_sessions,omitempty"` // while the weight is 0, clients with a sticky session at the endpoint keep using it
}

// Balance is the load balancing policy of an upstream.
type Balance struct {
	Policy string  `json:"policy,omitempty"` // least_request (default), round_robin, random, consistent_hash or ewma
	Hash   *Hash   `json:"hash,omitempty"`   // for consistent_hash; default is the client's address
	Sticky *Sticky `json:"sticky,omitempty"` // sticky sessions: a client stays with the endpoint that answered its first request

	HashBalanceFactor int `json:"hash_balance_factor,omitempty"` // for consistent_hash: the most requests in progress that an endpoint takes, in percent of its fair share, such as 125. By default there is no bound, and a key stays on its endpoint
}

// Sticky configures sticky sessions, by a cookie or by the service's own session header. Only the
// nodes of the mesh can read which endpoint a session belongs to.
type Sticky struct {
	Cookie   string   `json:"cookie,omitempty"`    // name of the cookie, default meshgw-sticky
	MaxAge   Duration `json:"max_age,omitempty"`   // default: until the browser is closed
	SameSite string   `json:"same_site,omitempty"` // lax (default), strict or none
	Header   string   `json:"header,omitempty"`    // instead of a cookie: the header in which the service issues a session id and clients send it back, such as mcp-session-id
}

// Hash selects what consistent_hash hashes. Exactly one field is set.
type Hash struct {
	Header   string `json:"header,omitempty"`
	Cookie   string `json:"cookie,omitempty"`
	ClientIP bool   `json:"client_ip,omitempty"`
	Path     bool   `json:"path,omitempty"`
}

// Failover configures whether requests may go to other regions, and to which.
type Failover struct {
	Enabled *bool    `json:"enabled,omitempty"` // default true
	Regions []string `json:"regions,omitempty"` // in order of preference; none = the nearest by round-trip time
	Via     string   `json:"via,omitempty"`     // through the gateways of the other region (mesh, default) or straight to its endpoints (direct)
}

// HealthCheck configures active health checks of each endpoint, by an HTTP path or by the
// gRPC health protocol. With protocol tcp, a check without a path only opens a connection.
type HealthCheck struct {
	// Headers and Statuses are pointers so that two HealthChecks can be compared with ==.

	Path           string             `json:"path,omitempty"`            // path and query to request
	GRPC           *GRPCCheck         `json:"grpc,omitempty"`            // for upstreams with protocol h2c or h2, instead of path
	Host           string             `json:"host,omitempty"`            // Host header, with or without a port; default is the host of the endpoint's URL
	Headers        *map[string]string `json:"headers,omitempty"`         // further request headers
	Statuses       *[]string          `json:"statuses,omitempty"`        // healthy statuses, such as 200, 2xx or 200-299; default 200-399
	Interval       Duration           `json:"interval,omitempty"`        // default 2s
	Timeout        Duration           `json:"timeout,omitempty"`         // default 1s
	UnhealthyAfter int                `json:"unhealthy_after,omitempty"` // failed checks in a row, default 3
	HealthyAfter   int                `json:"healthy_after,omitempty"`   // successful checks in a row, default 2
	Port           int                `json:"port,omitempty"`            // with protocol tcp: another port of the endpoint's host, which is checked without TLS and without a PROXY header
	Strict         bool               `json:"strict,omitempty"`          // with protocol tcp: an unhealthy endpoint never gets a connection, and its open connections are closed
}

// GRPCCheck calls grpc.health.v1.Health of the endpoint.
type GRPCCheck struct {
	Service string `json:"service,omitempty"` // empty = the whole server
}

// UpstreamTLS configures the TLS connections to https endpoints.
type UpstreamTLS struct {
	CA         string `json:"ca,omitempty"`          // file with the CA certificates that verify endpoints; default are the CAs of the system
	ServerName string `json:"server_name,omitempty"` // name that endpoints are asked for and that their certificates must have; default is the host of the URL
	Cert       string `json:"cert,omitempty"`        // file with a client certificate
	Key        string `json:"key,omitempty"`         // file with its key

	// It is a pointer so that two UpstreamTLS can be compared with ==.

	SubjectAltNames    *[]string `json:"subject_alt_names,omitempty"`    // of which the endpoint's certificate must have one, instead of server_name: host names, addresses or URIs such as spiffe://example.com/cart
	InsecureSkipVerify bool      `json:"insecure_skip_verify,omitempty"` // accepts every certificate: whoever is on the way can read and change the requests
}

// CircuitBreaker stops sending requests to an endpoint after consecutive failures.
type CircuitBreaker struct {
	Enabled             *bool    `json:"enabled,omitempty"`              // default true
	ConsecutiveFailures int      `json:"consecutive_failures,omitempty"` // default 5
	OpenFor             Duration `json:"open_for,omitempty"`             // time until the endpoint is tried again, default 30s
}

// Outlier limits the ejection of endpoints that fail or respond slowly compared with
// others.
type Outlier struct {
	MaxEjectedPercent *int `json:"max_ejected_percent,omitempty"` // default 50
}

// Timeouts limits the stages of a request. 0s turns a timeout off.
type Timeouts struct {
	Connect  *Duration `json:"connect,omitempty"`  // upstreams only, default 5s
	Response *Duration `json:"response,omitempty"` // of one attempt, until the response headers, default 60s; 102 Processing restarts it
	Request  *Duration `json:"request,omitempty"`  // of all attempts together, until the response headers, default 60s
	Idle     *Duration `json:"idle,omitempty"`     // longest pause in an upload, a download or a tunnel. By default, endpoints may pause for 5m, clients for 60s and tunnels for 1h
}

// Retries limits how often a request is attempted.
type Retries struct {
	Attempts      int      `json:"attempts,omitempty"`       // including the first, default 2; 1 = no retries
	On            []string `json:"on,omitzero"`              // connect_failure, reset, stalled, 500, 502, 503, 504; default is the first three, and 503 for GET, HEAD and OPTIONS
	BudgetPercent *int     `json:"budget_percent,omitempty"` // upstreams only: retries in percent of all requests, default 20
}

// Route selects requests and says what happens to them. Exactly one of upstream, split,
// redirect, respond, rate_limits, gather and files is set.
type Route struct {
	Name            string         `json:"name"`
	Hosts           []string       `json:"hosts,omitempty"`            // names or patterns such as *.example.com; none or "*" = every host
	Match           []Match        `json:"match,omitempty"`            // one of them must match; none = every request
	EncodedSlashes  string         `json:"encoded_slashes,omitempty"`  // paths with %2F or %5C: reject (default), keep, or same_route, which keeps them if this route also matches the path with slashes in their place
	Upgrade         string         `json:"upgrade,omitempty"`          // protocols that clients may switch to by the header Upgrade: any (default; never HTTP or TLS), websocket or off
	Listeners       []string       `json:"listeners,omitempty"`        // names of listeners; by default all listeners except those with protocol tcp
	TLS             string         `json:"tls,omitempty"`              // certificates for the hosts by ACME: auto or off; default is the setting --tls of the nodes. passthrough forwards TLS connections for the hosts to a TCP upstream without decrypting them
	Upstream        string         `json:"upstream,omitempty"`         // name of an upstream
	Split           []Split        `json:"split,omitempty"`            // between several upstreams, by weight
	Rewrite         *Rewrite       `json:"rewrite,omitempty"`          // of the path or host that the upstream gets
	RequestHeaders  *HeaderOps     `json:"request_headers,omitempty"`  // changes of the request headers
	ResponseHeaders *HeaderOps     `json:"response_headers,omitempty"` // changes of the response headers
	Redirect        *Redirect      `json:"redirect,omitempty"`
	Mirror          *Mirror        `json:"mirror,omitempty"`   // sends copies of requests to another upstream
	Mirrors         []Mirror       `json:"mirrors,omitempty"`  // the same with several upstreams
	Limits          []string       `json:"limits,omitempty"`   // names of limits
	Allow           *CIDRs         `json:"allow,omitempty"`    // only these client addresses
	Deny            *CIDRs         `json:"deny,omitempty"`     // not these client addresses
	Priority        string         `json:"priority,omitempty"` // under overload low is rejected first: critical, high, normal (default) or low
	Auth            []Auth         `json:"auth,omitempty"`     // one of them must accept the request; none = no authentication
	Satisfy         string         `json:"satisfy,omitempty"`  // how many of auth must accept the request: any (default) or all
	Tenants         []string       `json:"tenants,omitzero"`   // only requests of these tenants; none = all requests
	CORS            *CORS          `json:"cors,omitempty"`
	Compress        *Compress      `json:"compress,omitempty"`    // of responses
	MaxBody         *Bytes         `json:"max_body,omitempty"`    // default 10MiB; 0 = no limit
	Timeouts        *Timeouts      `json:"timeouts,omitempty"`    // instead of those of the upstream
	Retries         *Retries       `json:"retries,omitempty"`     // instead of those of the upstream, also at the same endpoint where there is no other
	Respond         *Respond       `json:"respond,omitempty"`     // a fixed response
	RateLimits      bool           `json:"rate_limits,omitempty"` // answers Envoy's rate limit service by the limits that have a descriptor; needs auth or allow
	Gather          []GatheredPart `json:"gather,omitempty"`      // one JSON object with the responses to several paths of the same host
	ErrorPages      []ErrorPage    `json:"error_pages,omitempty"` // replace the bodies of errors; the first page that matches is used
	Created         string         `json:"created,omitempty"`     // time such as 2026-01-31T12:00:00Z. Of routes that match equally the earliest wins, then the first by name; those without created come before

	Files *Files `json:"files,omitempty"` // Serves static files from a directory.
}

// Match is a set of conditions that must all hold. At most one of path, path_prefix and
// path_regex is set; without any, every path matches.
type Match struct {
	Path       string      `json:"path,omitempty"`        // the whole path
	PathPrefix string      `json:"path_prefix,omitempty"` // whole segments: /a matches /a and /a/b, but not /ab
	PathRegex  string      `json:"path_regex,omitempty"`  // RE2 syntax; must match the whole path
	Methods    []string    `json:"methods,omitempty"`
	Headers    []NameValue `json:"headers,omitempty"` // compared with an exact value or a regular expression
	Query      []NameValue `json:"query,omitempty"`   // compared with an exact value or a regular expression
	Cookies    []NameValue `json:"cookies,omitempty"` // compared with an exact value or a regular expression
}

// GatheredPart is one of the responses that a route gathers.
type GatheredPart struct {
	Name     string `json:"name"`               // its key in the JSON object
	Path     string `json:"path"`               // the route of this path decides on everything else. Without a query it gets that of the request. $1 to $9 are replaced by the groups of path_regex
	Required bool   `json:"required,omitempty"` // unless its status is 2xx, the whole response is 502
}

// NameValue is a header, query parameter or cookie with its value.
type NameValue struct {
	Name       string `json:"name"`
	Value      string `json:"value" or:"value_regex"` // a match can have value_regex instead
	IgnoreCase bool   `json:"ignore_case,omitempty"`  // of headers only: upper and lower case letters are equal
	ValueRegex string `json:"value_regex,omitempty"`  // in a match, instead of value: a regular expression in RE2 syntax that must match the whole value
}

// Split is the share of a route's requests that an upstream gets, or that get a fixed response.
type Split struct {
	Upstream string   `json:"upstream,omitempty"`
	Respond  *Respond `json:"respond,omitempty"` // instead of upstream
	Weight   int      `json:"weight"`            // relative to the other weights; 0 = no requests

	RequestHeaders  *HeaderOps `json:"request_headers,omitempty"`  // changes for this upstream, after those of the route
	ResponseHeaders *HeaderOps `json:"response_headers,omitempty"` // changes of its responses, after those of the route
}

// Rewrite changes path and host of the request to the upstream.
type Rewrite struct {
	Path         string  `json:"path,omitempty"`          // replaces the whole path
	PathPrefix   *string `json:"path_prefix,omitempty"`   // replaces the prefix that matched
	PathTemplate string  `json:"path_template,omitempty"` // replaces a path that matched by path_regex: $1 to $9 stand for what its groups have matched
	Host         string  `json:"host,omitempty"`          // Host header
}

// HeaderOps changes headers. Values may contain placeholders such as ${request.id}.
type HeaderOps struct {
	Set    map[string]string `json:"set,omitempty"`    // replaces the value
	Add    map[string]string `json:"add,omitempty"`    // appends a value
	Remove []string          `json:"remove,omitempty"` // removed before set and add
}

// Redirect responds with a redirect. Fields that are not set stay as in the request.
type Redirect struct {
	Scheme       string  `json:"scheme,omitempty"`
	Host         string  `json:"host,omitempty"`
	Port         int     `json:"port,omitempty"`
	Path         string  `json:"path,omitempty"`
	PathPrefix   *string `json:"path_prefix,omitempty"`   // replaces the prefix that matched
	PathTemplate string  `json:"path_template,omitempty"` // replaces a path that matched by path_regex, as in rewrite
	Status       int     `json:"status,omitempty"`        // 301, 302 (default), 303, 307 or 308
	AllowLoop    bool    `json:"allow_loop,omitempty"`    // also redirects to the URL that was requested, such as by 303 after a POST; by default that is an error
}

// Mirror sends copies of some requests to another upstream and ignores the responses.
type Mirror struct {
	Upstream string  `json:"upstream"`
	Percent  float64 `json:"percent"` // of the requests, 0 to 100
}

// CIDRs is a list of networks, such as 10.0.0.0/8, or addresses.
type CIDRs struct {
	CIDRs []string `json:"cidrs"`
}

// Auth is one way to authenticate requests. Exactly one field is set.
type Auth struct {
	JWT     *JWT         `json:"jwt,omitempty"`
	APIKey  *APIKey      `json:"api_key,omitempty"` // the API key of a tenant
	Basic   *Basic       `json:"basic,omitempty"`   // user name and password
	MTLS    *struct{}    `json:"mtls,omitempty"`    // a client certificate: mtls: {}
	Forward *ForwardAuth `json:"forward,omitempty"` // the decision of another service
}

// JWT accepts requests with a valid JSON Web Token.
type JWT struct {
	JWKS       string   `json:"jwks"`               // key set of the issuer, a file or URL
	Issuer     string   `json:"issuer,omitempty"`   // required issuer; none = any
	Audience   string   `json:"audience,omitempty"` // required audience; none = any
	Algorithms []string `json:"algorithms"`         // accepted signature algorithms, such as [ES256]
}

// APIKey accepts requests with the API key of a tenant.
type APIKey struct {
	Header string `json:"header,omitempty"` // default x-api-key
}

// Basic accepts the users of a password file.
type Basic struct {
	File  string `json:"file"`            // lines of USER:HASH, as htpasswd -B writes them
	Realm string `json:"realm,omitempty"` // the name of the protected area in WWW-Authenticate, default meshgw
}

// ForwardAuth asks another service whether to accept a request.
type ForwardAuth struct {
	URL           string   `json:"url"`
	CopyHeaders   []string `json:"copy_headers,omitempty"`   // of its response, added to the request to the upstream
	ClientHeaders []string `json:"client_headers,omitempty"` // of its response, added to the response to the client if the request is accepted; Set-Cookie always is

	LoginURL       string `json:"login_url,omitempty"`       // where clients are redirected if it responds with 401: a URL, or a path of the same host
	LoginParameter string `json:"login_parameter,omitempty"` // of login_url, which gets the URL that the client has asked for, or its path if login_url is a path; default rd
}

// CORS allows requests from web pages of other origins.
type CORS struct {
	Origins       []string  `json:"origins"`                  // such as https://app.example.com, https://*.example.com, capacitor://localhost; "*" = all, also with credentials
	Methods       []string  `json:"methods,omitzero"`         // default GET, HEAD, POST
	Headers       []string  `json:"headers,omitempty"`        // allowed request headers; "*" = all
	ExposeHeaders []string  `json:"expose_headers,omitempty"` // response headers that pages may read
	Credentials   bool      `json:"credentials,omitempty"`    // allows cookies and HTTP authentication
	MaxAge        *Duration `json:"max_age,omitempty"`        // how long browsers may cache the answer to a preflight; 0s = not at all, none = their default
}

// Compress compresses responses.
type Compress struct {
	Encodings []string `json:"encodings,omitzero"`  // zstd or gzip; default both
	MinBytes  int      `json:"min_bytes,omitempty"` // smallest body to compress, default 1024
	Types     []string `json:"types,omitzero"`      // media types, such as text/*; default are text, JSON, XML and similar types
}

// Respond is a fixed response without an upstream.
type Respond struct {
	Status  int               `json:"status"`
	Body    string            `json:"body,omitempty"`
	Headers map[string]string `json:"headers,omitempty"` // a body has content-type text/plain unless it is set here
}

// ErrorPage replaces the body of an error response. By default it applies only to errors that the
// gateway itself returns, and not to the responses of upstreams.
type ErrorPage struct {
	On          []string `json:"on,omitzero"`            // a status, 4xx, 5xx or an error code of x-meshgw-error; none = all
	Body        string   `json:"body" or:"upstream"`     // up to 64 KiB; may contain ${request.id}, ${error.status} and ${error.reason}. A page with an upstream has no body
	ContentType string   `json:"content_type,omitempty"` // default text/html; charset=utf-8
	Status      int      `json:"status,omitempty"`       // with body: the status that the client gets, from 400 to 599; default is the status of the error

	Source         string     `json:"source,omitempty"`          // whose errors the page replaces: gateway (default), upstream or any
	Upstream       string     `json:"upstream,omitempty"`        // instead of body: an upstream that returns the page for GET /
	RequestHeaders *HeaderOps `json:"request_headers,omitempty"` // changes of the headers that this upstream gets; values may also contain ${error.status} and ${error.reason}
	UsePageStatus  bool       `json:"use_page_status,omitempty"` // the client gets the status of this upstream instead of the status of the error
}

// Limit limits the requests of each key, over the whole mesh or per node.
type Limit struct {
	Name         string      `json:"name"`
	Rate         *Rate       `json:"rate,omitempty"`                // such as 100/s, 10/m, 5/h or 1/d
	Burst        *int64      `json:"burst,omitempty"`               // requests that may come at once; default is the rate of one second, at least 1; for N/h and N/d it is N
	Key          []string    `json:"key,omitempty"`                 // what is counted separately: tenant, client_ip, header:NAME, route; none = one count for all requests
	Concurrency  int         `json:"concurrency,omitempty"`         // requests in progress at the same time
	Scope        string      `json:"scope,omitempty"`               // for the whole mesh (mesh, default) or for each node (node)
	Wait         string      `json:"wait,omitempty"`                // how long a request may wait instead of being rejected: auto (default), a duration up to 500ms, or 0; up to 1m for a limit of concurrency alone, at which requests then queue
	WhenIsolated string      `json:"when_isolated,omitempty"`       // what nodes that reach less than half of the mesh may use of their share: 0 to 1 (default 0.5), or open = no limit
	XHeaders     *bool       `json:"x_ratelimit_headers,omitempty"` // also send X-RateLimit-Limit, -Remaining and -Reset, default true
	Shadow       bool        `json:"shadow,omitempty"`              // only counts what it would refuse
	Descriptor   *Descriptor `json:"descriptor,omitempty"`          // for requests of Envoys that ask a route with rate_limits, instead of key and of limits in routes
}

// Descriptor selects the descriptors in Envoy's rate limit calls that a limit applies to.
type Descriptor struct {
	Domain   string   `json:"domain"`             // the domain of Envoy's rate limit filter
	Entries  []string `json:"entries"`            // KEY=VALUE, where * matches any text, or KEY for any value; each value is counted separately
	Shared   []string `json:"shared,omitempty"`   // elements of entries whose values are all counted together
	Order    int      `json:"order,omitempty"`    // if a value matches several patterns, the lowest order wins; patterns without an order come last, the longest first
	Replaces []string `json:"replaces,omitempty"` // names of limits that are skipped in a call to which this limit applies
}

// Tenant is a customer with limits of its own.
type Tenant struct {
	Name     string        `json:"name"`
	Identify *Identify     `json:"identify,omitempty"` // how requests of the tenant are recognized
	Priority string        `json:"priority,omitempty"` // instead of the priority of the route
	Limits   *TenantLimits `json:"limits,omitempty"`
}

// Identify says how requests of a tenant are recognized. Exactly one way is set.
type Identify struct {
	Header       string     `json:"header,omitempty"` // with value; accepted from trusted proxies only
	Value        string     `json:"value,omitempty"`
	APIKeySHA256 []string   `json:"api_key_sha256,omitempty"` // SHA-256 of each API key, in hex
	JWTClaim     *NameValue `json:"jwt_claim,omitempty"`      // claim of a verified token
	MTLSSAN      string     `json:"mtls_san,omitempty"`       // subject alternative name of a verified client certificate
}

// TenantLimits limits a tenant over all routes.
type TenantLimits struct {
	Rate        *Rate  `json:"rate,omitempty"`
	Burst       *int64 `json:"burst,omitempty"`       // as in a limit
	Concurrency int    `json:"concurrency,omitempty"` // requests in progress at the same time
	Shadow      bool   `json:"shadow,omitempty"`      // only counts what it would refuse
}

// Access allows or denies clients by address, for all routes. If there are several: an
// address is denied if any of them denies it, or if some have allow and none of these
// allows it.
type Access struct {
	Name  string `json:"name"`
	Allow *CIDRs `json:"allow,omitempty"`
	Deny  *CIDRs `json:"deny,omitempty"` // takes precedence over allow
}

// Listener is a port that nodes open for clients, besides those of their settings.
type Listener struct {
	Name    string       `json:"name"`             // for listeners of routes; a route that names none is served at all HTTP listeners
	Address string       `json:"address"`          // :PORT for all addresses of the node, or ADDRESS:PORT
	Region  string       `json:"region,omitempty"` // whose nodes open it; empty = all nodes
	Hosts   []string     `json:"hosts,omitempty"`  // that it serves, as in routes; requests for others get 404; empty = all hosts
	TLS     *ListenerTLS `json:"tls,omitempty"`    // if absent, the listener does not use TLS

	Protocol string `json:"protocol,omitempty"` // http (default), or tcp, which forwards connections by the routes that name this listener
}

// ListenerTLS has the certificates of a listener.
type ListenerTLS struct {
	Certificates []CertificateFiles `json:"certificates,omitempty"` // chosen by the name that the client asks for; the first is for all others. Required unless there are host_certificates
	ClientCA     string             `json:"client_ca,omitempty"`    // PEM file or secret with the CAs of client certificates; empty = none are requested

	HostClientCAs map[string]string `json:"host_client_cas,omitempty"` // instead of client_ca for some hosts or patterns. Their certificates hold for no host with other CAs. The value none requests no certificate

	ClientCertRequired bool     `json:"client_cert_required,omitempty"` // clients without a certificate can't connect; by default they can, and auth of the route decides
	AnyClientCert      bool     `json:"any_client_cert,omitempty"`      // without CAs: clients are asked for a certificate, and connect with any or none. It authenticates nobody
	SeparateHosts      []string `json:"separate_hosts,omitempty"`       // hosts or patterns with connections of their own: an HTTP/2 request for another host than these were opened for gets 421

	ClientCRL        string                        `json:"client_crl,omitempty"`        // file or secret with the revocation lists of the CAs in client_ca. Every CA in a client's chain needs a current list
	HostClientCRLs   map[string]string             `json:"host_client_crls,omitempty"`  // revocation lists for the hosts or patterns in host_client_cas
	HostCertificates map[string][]CertificateFiles `json:"host_certificates,omitempty"` // certificates that are used only for these hosts or patterns, instead of certificates. An exact name wins over a wildcard. A client gets the first certificate of the list that it supports
}

// CertificateFiles names a certificate with its chain, and its key: PEM files, or secrets as secret:NAME.
type CertificateFiles struct {
	Cert string `json:"cert"`
	Key  string `json:"key"`
}
