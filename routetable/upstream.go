package routetable

// Users read the comments of the route file's types. See object.go for how to write them.

// Upstream is a service that routes send requests to. It lists the service's endpoints, and configures load balancing,
// health checks, timeouts and retries.
type Upstream struct {
	// The name by which routes refer to the upstream.
	Name string `json:"name"`

	// The protocol towards the endpoints: HTTP/1.1 (`http1`), HTTP/2 in cleartext (`h2c`) or HTTP/2 over TLS (`h2`). A
	// gRPC server needs `h2c` or `h2`. The upstream of a TCP route needs `tcp`.
	// Default: `http1`.
	Protocol string `json:"protocol,omitempty"`

	// The instances of the service. An element can be a URL or `HOST:PORT` alone, which is short for `{url: URL}`. An
	// upstream without endpoints responds with 503.
	Endpoints []Endpoint `json:"endpoints,omitempty"`

	// The load balancing policy and sticky sessions.
	Balance *Balance `json:"balance,omitempty"`

	// Whether requests fail over to other regions, and to which regions.
	// Default: on.
	Failover *Failover `json:"failover,omitempty"`

	// Active health checks. Without them, only the results of requests show whether an endpoint works.
	// Default: off.
	HealthCheck *HealthCheck `json:"health_check,omitempty"`

	// The TLS settings for endpoints with an `https://` or `tls://` URL, and for a health check with `tls`.
	TLS *UpstreamTLS `json:"tls,omitempty"`

	// Stops sending requests to an endpoint after consecutive failures.
	// Default: on.
	CircuitBreaker *CircuitBreaker `json:"circuit_breaker,omitempty"`

	// Ejects endpoints that fail more often or respond more slowly than the other endpoints.
	// Default: on.
	Outlier *Outlier `json:"outlier,omitempty"`

	// The timeouts of requests to this upstream. A route can override them.
	Timeouts *Timeouts `json:"timeouts,omitempty"`

	// When and how often a failed request is retried. A route can override these settings.
	// Default: one retry.
	Retries *Retries `json:"retries,omitempty"`

	// The maximum number of requests in progress from one node to one endpoint. If you set it, the number includes
	// streams such as WebSockets and downloads.
	// Allowed: `1` to `1000000`.
	// Default: `512` requests, plus 8,192 streams.
	MaxConnections int `json:"max_connections,omitempty"`

	// The maximum number of requests that wait at one node for a free connection. Further requests get 503.
	// Allowed: `0` to `1000000`.
	// Default: `1024`.
	MaxPending *int `json:"max_pending,omitempty"`

	// Scales the service to zero: webhooks start it when a request arrives, and stop it when it is idle.
	// Default: off.
	OnDemand *OnDemand `json:"on_demand,omitempty"`

	// Begins each connection with a PROXY protocol header that has the client's address. It requires the protocol
	// `tcp`.
	// Default: off.
	ProxyProtocol string `json:"proxy_protocol,omitempty"`

	// The TCP keep-alive probes that find out whether the peers of an idle connection still exist. It requires the
	// protocol `tcp`.
	TCPKeepAlive *TCPKeepAlive `json:"tcp_keepalive,omitempty"`

	// The names of the warnings about this upstream that are not reported. A warning shows its name in brackets.
	IgnoreWarnings []string `json:"ignore_warnings,omitempty"`

	// The Host header that the endpoints get: the host that the client asked for (`client`), or the host in each
	// endpoint's URL (`endpoint`). With `endpoint`, the routes to this upstream cannot have `rewrite.host`.
	// Default: `client`, or `endpoint` if the upstream has `credentials`.
	HostHeader string `json:"host_header,omitempty"`

	// Sends a credential from a secret with every request, such as the API key of an outside service.
	Credentials *UpstreamCredentials `json:"credentials,omitempty"`

	// Whether and for how long connections to the endpoints are kept open for further requests. It requires the
	// protocol `http1`.
	// Default: on.
	KeepAlive *KeepAlive `json:"keepalive,omitempty"`

	// The team that the upstream belongs to. A node adds this key if the name begins with a team's name and a dot.
	Team string `json:"team,omitempty"`
}

// KeepAlive configures the reuse of HTTP/1.1 connections to endpoints. Use it for a server that closes connections
// without announcing it. A POST request that is sent at that moment gets 502.
type KeepAlive struct {
	// Whether connections are reused. With `false`, each request gets a new connection and the header
	// `Connection: close`. NTLM logins need reused connections.
	// Default: `true`.
	Enabled *bool `json:"enabled,omitempty"`

	// How long a connection may be idle and still be reused. Choose less than the server's own timeout. A shorter
	// timeout in the server's Keep-Alive header still applies.
	// Allowed: `1ms` to `20s`.
	// Default: `20s`.
	IdleTimeout *Duration `json:"idle_timeout,omitempty"`
}

// UpstreamCredentials sends a credential from a secret in a request header. The upstream does not get the client's
// Authorization header or API key. Health checks do not get the credential.
type UpstreamCredentials struct {
	// The request header that carries the credential, such as `authorization` or `x-api-key`.
	Header string `json:"header"`

	// The text in front of the credential, such as `"Bearer "` with its space.
	// Default: empty.
	Prefix string `json:"prefix,omitempty"`

	// The secret with the credential, as `secret:NAME`. It must have been stored with `meshgw secret put --origin`, for
	// the origins of all endpoints.
	Secret string `json:"secret"`
}

// TCPKeepAlive sets the keep-alive probes of a TCP upstream's connections: those to clients, to endpoints and between
// nodes. An idle connection survives a network outage that is shorter than `interval` times one less than `probes`.
type TCPKeepAlive struct {
	// How long a connection must be silent before the first probe is sent.
	// Allowed: `1s` to `9h`.
	// Default: `15s`.
	Idle Duration `json:"idle,omitempty"`

	// The time between probes that get no answer.
	// Allowed: `1s` to `9h`.
	// Default: `15s`.
	Interval Duration `json:"interval,omitempty"`

	// The number of unanswered probes after which the connection is reset.
	// Allowed: `1` to `127`.
	// Default: `9`.
	Probes int `json:"probes,omitempty"`
}

// OnDemand scales an upstream to zero. One node of the mesh calls a webhook to start the service when a request finds
// no endpoint, and another webhook to stop the idle service. The endpoints cannot have a `region` unless
// `failover.via` is `direct`.
type OnDemand struct {
	// The `http://` or `https://` URL that receives a POST request to start the service. The call must be idempotent.
	Start string `json:"start"`

	// The `http://` or `https://` URL that receives a POST request to stop the service.
	// Default: the service is never stopped.
	Stop string `json:"stop,omitempty"`

	// How long the upstream must be unused before `stop` is called. It requires `stop`.
	// Allowed: at least `1s`.
	// Default: `10m`.
	Idle Duration `json:"idle,omitempty"`

	// How long a request waits for the service to start. With `0s`, the request gets 503 at once.
	// Allowed: up to `10m`.
	// Default: `30s`.
	Wait *Duration `json:"wait,omitempty"`
}

// Endpoint is one instance of a service, or a name that resolves to several instances.
type Endpoint struct {
	// An `http://` or `https://` URL, or `unix:/PATH` for a unix socket on each node. If the URL has a path, that path
	// is put in front of each request's path. `dnssrv+http://NAME` discovers endpoints from DNS SRV records, and
	// `set+http://NAME` uses an endpoint set. With the protocol `tcp`, write `tcp://HOST:PORT` or `tls://HOST:PORT`.
	URL string `json:"url"`

	// The region in which the endpoint runs. It must be the `--region` of at least one node.
	// Default: local to every node.
	Region string `json:"region,omitempty"`

	// The endpoint's share of the requests, relative to the other endpoints. An endpoint with weight 0 is drained.
	// Allowed: `0` to `1000000`.
	// Default: `100`.
	Weight *int `json:"weight,omitempty"`

	// Lets clients with a sticky session keep using the endpoint while its weight is 0.
	KeepSessions bool `json:"keep_sessions,omitempty"`

	// Uses the endpoint only while no other endpoint of its region is healthy. Of several backups, the first healthy
	// backup in the list gets the requests.
	Backup bool `json:"backup,omitempty"`

	// The port for this endpoint's health check, instead of `health_check.port`. It requires `health_check`.
	// Allowed: `1` to `65535`.
	CheckPort int `json:"check_port,omitempty"`

	// Exempts the endpoint from `health_check`, so that it counts as healthy. A backup with this key also stays in
	// service while it responds with 502, 503 or 504, as a maintenance page does.
	SkipCheck bool `json:"skip_check,omitempty"`
}

// Balance configures how a node chooses the endpoint for a request.
type Balance struct {
	// The load balancing policy. `least_request` prefers the endpoint with the fewest requests in progress, and `ewma`
	// also considers recent latency. All policies respect the weights.
	// Default: `least_request`.
	Policy string `json:"policy,omitempty"`

	// The part of the request that is hashed. It requires the policy `consistent_hash`.
	// Default: the client's address.
	Hash *Hash `json:"hash,omitempty"`

	// Turns on sticky sessions, which keep a client on the endpoint that answered its first request. Write `sticky:
	// {}` to use a cookie with the defaults.
	// Default: off.
	Sticky *Sticky `json:"sticky,omitempty"`

	// Bounds the load under `consistent_hash`. With `125`, an endpoint takes at most 125% of its fair share of the
	// requests in progress, and further requests go to the next endpoint.
	// Allowed: `100` to `10000`.
	// Default: no bound.
	HashBalanceFactor int `json:"hash_balance_factor,omitempty"`
}

// Sticky configures sticky sessions, either with a cookie that the gateway sets or with the service's own session
// header. Only the nodes of the mesh can read which endpoint a session belongs to.
type Sticky struct {
	// The name of the cookie. If you set it, sticky upstreams that serve the same host need different names.
	// Default: `meshgw-sticky-` and a suffix that is unique to the upstream and the mesh.
	Cookie string `json:"cookie,omitempty"`

	// The lifetime of the cookie.
	// Allowed: at least `1s`.
	// Default: until the browser is closed.
	MaxAge Duration `json:"max_age,omitempty"`

	// The cookie's SameSite attribute. With `omit`, the cookie has no such attribute, and the browser's default applies.
	// Default: `lax`.
	SameSite string `json:"same_site,omitempty"`

	// The header in which the service issues a session ID and clients send it back, such as `mcp-session-id`. It
	// replaces the cookie, so it cannot be combined with the other keys.
	Header string `json:"header,omitempty"`

	// The cookie's Domain attribute. With `example.com`, browsers also send the cookie to all subdomains.
	// Default: only the host of the request.
	Domain string `json:"domain,omitempty"`

	// The cookie's Path attribute. Browsers send the cookie only for this path and the paths below it.
	// Default: `/`.
	Path string `json:"path,omitempty"`
}

// Hash selects the part of a request that the policy `consistent_hash` hashes. Set exactly one key. Requests that lack
// that part are spread at random.
type Hash struct {
	// Hashes the value of the header with this name.
	Header string `json:"header,omitempty"`

	// Hashes the value of the cookie with this name.
	Cookie string `json:"cookie,omitempty"`

	// Hashes the client's IP address.
	ClientIP bool `json:"client_ip,omitempty"`

	// Hashes the request's path.
	Path bool `json:"path,omitempty"`

	// Hashes the decoded value of the first query parameter with this name.
	Query string `json:"query,omitempty"`

	// Hashes the claim with this name, which the route's `auth` has verified. If the claim is a list, its first value is
	// hashed.
	Claim string `json:"claim,omitempty"`
}

// UpstreamTLS configures the TLS connections to endpoints with an `https://` or `tls://` URL. A file must exist on
// every node. Write `secret:NAME` instead of a path to use a secret of the mesh.
type UpstreamTLS struct {
	// The PEM file or secret with the CA certificates that verify the endpoints.
	// Default: the system's CAs.
	CA string `json:"ca,omitempty"`

	// The server name (SNI) that the node sends. The endpoint's certificate must be valid for this name.
	// Default: the host of the endpoint's URL.
	ServerName string `json:"server_name,omitempty"`

	// The PEM file or secret with a client certificate for mutual TLS. It requires `key`.
	Cert string `json:"cert,omitempty"`

	// The PEM file or secret with the private key of `cert`.
	Key string `json:"key,omitempty"`

	// It is a pointer so that two UpstreamTLS can be compared with ==.

	// The endpoint's certificate must have one of these names instead of `server_name`. A name can be a host name, an
	// IP address or a URI such as `spiffe://example.com/cart`.
	SubjectAltNames *[]string `json:"subject_alt_names,omitempty"`

	// Accepts every certificate, so anyone on the network path can read and change the requests. It cannot be combined
	// with `ca` or `subject_alt_names`.
	InsecureSkipVerify bool `json:"insecure_skip_verify,omitempty"`

	// The application protocol that a TCP upstream asks its endpoints for in the TLS handshake (ALPN), such as
	// `postgresql`.
	// Default: no protocol is negotiated.
	ALPN string `json:"alpn,omitempty"`
}

// Failover configures how requests go to other regions when the endpoints of the node's own region cannot serve them.
type Failover struct {
	// Whether requests may go to other regions.
	// Default: `true`.
	Enabled *bool `json:"enabled,omitempty"`

	// The regions to fail over to, in order of preference.
	// Default: all regions, the nearest first by round-trip time.
	Regions []string `json:"regions,omitempty"`

	// How a request reaches the other region: through a node of that region (`mesh`), or straight to the endpoint
	// (`direct`).
	// Default: `mesh`.
	Via string `json:"via,omitempty"`

	// The percentage of server errors at which a region loses its requests to other regions, whatever its health
	// checks say. A region that has stopped answering loses them too. `0` turns both rules off. They do not apply to
	// TCP upstreams, or with the policy `consistent_hash`.
	// Allowed: `0` to `100`.
	// Default: `80`.
	ErrorPercent *int `json:"error_percent,omitempty"`
}

// HealthCheck configures active health checks of each endpoint. Set `path` for an HTTP check, or `grpc` for the gRPC
// health protocol. A check with neither key only opens a connection. With the protocol `tcp`, such a check can then
// send a text and expect an answer.
type HealthCheck struct {
	// Headers and Statuses are pointers so that two HealthChecks can be compared with ==.

	// The path to request with GET. It can include a query. If the endpoint's URL has a path, that path is put in
	// front, unless the check has a port of its own.
	Path string `json:"path,omitempty"`

	// Uses the gRPC health protocol. It requires the protocol `h2c` or `h2`.
	GRPC *GRPCCheck `json:"grpc,omitempty"`

	// The Host header of the check, with or without a port.
	// Default: the host of the endpoint's URL.
	Host string `json:"host,omitempty"`

	// Additional request headers, by name.
	Headers *map[string]string `json:"headers,omitempty"`

	// The statuses that pass an HTTP check. Redirects are not followed.
	// Allowed: statuses, classes or ranges, such as `200`, `2xx` or `200-299`.
	// Default: `[200-399]`.
	Statuses *[]string `json:"statuses,omitempty"`

	// The time from the end of a check to the start of the next check.
	// Allowed: at least `100ms`.
	// Default: `2s`.
	Interval Duration `json:"interval,omitempty"`

	// How long a check may take. It can be longer than `interval`.
	// Default: `1s`.
	Timeout Duration `json:"timeout,omitempty"`

	// The number of consecutive failed checks that make an endpoint unhealthy.
	// Allowed: `1` to `100`.
	// Default: `3`.
	UnhealthyAfter int `json:"unhealthy_after,omitempty"`

	// The number of consecutive passed checks that make an endpoint healthy again.
	// Allowed: `1` to `100`.
	// Default: `2`.
	HealthyAfter int `json:"healthy_after,omitempty"`

	// Checks this port of the endpoint's host. The check then sends no PROXY header, uses TLS only if `tls` is set, and
	// uses HTTP/1.1 unless `grpc` is set.
	// Allowed: `1` to `65535`.
	// Default: the endpoint's own port.
	Port int `json:"port,omitempty"`

	// Never uses an unhealthy endpoint, even as a last resort, and closes the endpoint's open connections. It requires
	// the protocol `tcp`.
	Strict bool `json:"strict,omitempty"`

	// Uses TLS for the check, with the settings in the upstream's `tls`.
	// Default: TLS is used only for the endpoint's own port, and only if its URL says so.
	TLS bool `json:"tls,omitempty"`

	// The text that a check without `path` sends after it has connected. It requires `expect` and the protocol `tcp`.
	// Allowed: up to 8 KiB.
	Send string `json:"send,omitempty"`

	// A text that must occur in the first 64 KiB of the response body, or of the answer to a TCP upstream's check
	// without `path`. The comparison is case-sensitive.
	// Allowed: up to 8 KiB.
	Expect string `json:"expect,omitempty"`

	// Replaces `interval` while a healthy endpoint fails its checks, or an unhealthy endpoint passes them.
	// It cannot be longer than `interval`.
	// Allowed: at least `100ms`.
	// Default: a quarter of `interval`.
	FastInterval Duration `json:"fast_interval,omitempty"`
}

// GRPCCheck checks an endpoint by calling `grpc.health.v1.Health/Check`.
type GRPCCheck struct {
	// The name of the gRPC service to check.
	// Allowed: up to 256 bytes.
	// Default: the whole server.
	Service string `json:"service,omitempty"`
}

// CircuitBreaker stops sending requests to an endpoint after consecutive failures. Each node has its own circuit
// breaker for each endpoint.
type CircuitBreaker struct {
	// Whether the upstream's endpoints have circuit breakers.
	// Default: `true`.
	Enabled *bool `json:"enabled,omitempty"`

	// The number of consecutive failures that open the circuit breaker.
	// Allowed: `1` to `1000000`.
	// Default: `5`.
	ConsecutiveFailures int `json:"consecutive_failures,omitempty"`

	// How long the circuit breaker stays open before it lets a test request through.
	// Allowed: up to `1h`.
	// Default: `30s`.
	OpenFor Duration `json:"open_for,omitempty"`

	// Counts the status 500 as a failure too, like 502, 503 and 504. For gRPC, that means `INTERNAL`, `UNKNOWN` and
	// `DATA_LOSS`.
	// Default: `false`, because a single broken page could take every endpoint out of service.
	Count500 bool `json:"count_500,omitempty"`
}

// Outlier configures outlier detection, which ejects endpoints that fail more often or respond more slowly than the
// other endpoints.
type Outlier struct {
	// No endpoint is ejected if more than this percentage of the endpoints would then be out of service. `0` turns
	// outlier detection off.
	// Allowed: `0` to `100`.
	// Default: `50`.
	MaxEjectedPercent *int `json:"max_ejected_percent,omitempty"`
}

// Timeouts sets the time limits for the stages of a request. `0s` turns a timeout off. Each timeout that a route sets
// overrides the same timeout of its upstream. `response` and `request` do not apply to gRPC calls, which carry their
// own deadline.
type Timeouts struct {
	// The time to connect to an endpoint. It cannot be longer than `response` or `request`. Only an upstream can set
	// it.
	// Allowed: up to `24h`.
	// Default: `5s`.
	Connect *Duration `json:"connect,omitempty"`

	// The time that one attempt waits for the response headers. The interim response 102 Processing restarts it. It
	// cannot be longer than `request`.
	// Allowed: up to `24h`.
	// Default: `60s`, or the `request` timeout that you set if it is longer.
	Response *Duration `json:"response,omitempty"`

	// The time that all attempts together wait for the response headers. A request can wait as long again in the queue
	// of `max_connections`.
	// Allowed: up to `24h`.
	// Default: `60s`, or the `response` timeout that you set times `retries.attempts` if that is longer.
	Request *Duration `json:"request,omitempty"`

	// The longest pause in an upload, a download or a tunnel such as a WebSocket.
	// Allowed: up to `24h`.
	// Default: `5m` for endpoints, `60s` for clients and `1h` for tunnels.
	Idle *Duration `json:"idle,omitempty"`
}

// Retries configures when a failed request is sent again. A request that may have reached the endpoint is retried only
// if it is idempotent.
type Retries struct {
	// The maximum number of attempts, including the first. `1` turns retries off. A failed connection does not count
	// as an attempt.
	// Allowed: `1` to `10`.
	// Default: `2`.
	Attempts int `json:"attempts,omitempty"`

	// The failures that cause a retry. `reset` means that the connection broke before the response. `stalled` means
	// that the endpoint became unhealthy while the request waited. If you list `stalled`, it also covers the response
	// timeout. `5xx` means every status from 500 to 599.
	// Default: `connect_failure` and `reset`; for GET, HEAD and OPTIONS also `stalled` and `503`.
	On []string `json:"on,omitzero"`

	// The retry budget: retries may add this percentage to the upstream's requests. Ten retries in ten seconds are
	// always allowed. Only an upstream can set it.
	// Allowed: `0` to `100`.
	// Default: `20`.
	BudgetPercent *int `json:"budget_percent,omitempty"`

	// How long a request waits if no endpoint accepts connections, as during a restart. Only a request that has reached
	// no endpoint waits, and the timeouts do not include the wait. Only an upstream without `on_demand` can set it.
	// Allowed: up to `1m`.
	// Default: `0s`, so the request gets an error at once.
	Wait *Duration `json:"wait,omitempty"`

	// Treats requests of every method as idempotent, so that a POST is retried like a PUT. The service can then get such
	// a request twice.
	// Default: `false`, or the upstream's value for a route.
	AllMethods *bool `json:"all_methods,omitempty"`
}
