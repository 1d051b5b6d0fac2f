package routetable

// Users read the comments in this file. See spec.go for how to write them.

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

	// The time between two checks.
	// Allowed: at least `100ms`.
	// Default: `2s`.
	Interval Duration `json:"interval,omitempty"`

	// How long a check may take. It cannot be longer than `interval`.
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
	// timeout.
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
}
