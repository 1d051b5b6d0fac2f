package routetable

// Users read the comments in this file. See spec.go for how to write them.

// Route matches requests and says what happens to them. If several routes match a request, the most specific route
// wins. Every route has exactly one action, such as `upstream`, `split`, `redirect` or `respond`.
type Route struct {
	// The route's name, which appears in logs, metrics and the status.
	Name string `json:"name"`

	// The host names that the route serves, without ports. `*.example.com` matches all subdomains, and `*` matches
	// every host.
	// Default: every host.
	Hosts []string `json:"hosts,omitempty"`

	// The conditions on path, method, headers, query, cookies and the client's address. A request must match at least
	// one element.
	// Default: every request.
	Match []Match `json:"match,omitempty"`

	// What happens to a path that contains `%2F` or `%5C`. `reject` responds with 400, and `keep` passes the path on.
	// `same_route` passes the path on only if this route also matches it with the slashes decoded.
	// Default: `reject`.
	EncodedSlashes string `json:"encoded_slashes,omitempty"`

	// The protocols that clients may switch to with the Upgrade header. Upgrades to HTTP and TLS are never allowed.
	// Default: `any`.
	Upgrade string `json:"upgrade,omitempty"`

	// The names of the listeners on which the route is served, such as `https`.
	// Default: all listeners except TCP listeners.
	Listeners []string `json:"listeners,omitempty"`

	// Whether the nodes get certificates for the route's hosts by ACME. `auto` requires `hosts` with host names, or `tls_ask`.
	// `passthrough` instead forwards the hosts' TLS connections to a TCP upstream without decrypting them.
	// Default: as the node setting `--tls` says.
	TLS string `json:"tls,omitempty"`

	// The URL that allows certificates on demand, for the names that the route's wildcards match, or for any name if the
	// route has no `hosts`. At the first handshake for a name, and before each renewal, a node sends
	// `GET URL?domain=NAME`. A 2xx status allows the name. It requires `tls: auto`.
	// Default: no certificates on demand.
	TLSAsk string `json:"tls_ask,omitempty"`

	// An action that proxies the request to the upstream with this name. In a route file, a URL in its place defines an
	// upstream that has this one endpoint and the name of the route.
	Upstream string `json:"upstream,omitempty"`

	// An action that divides the requests between several upstreams by weight.
	Split []Split `json:"split,omitempty"`

	// Changes the path, the query or the Host header that the upstream receives. It cannot be combined with `redirect`
	// or `respond`.
	Rewrite *Rewrite `json:"rewrite,omitempty"`

	// Sets, adds and removes headers of the request to the upstream.
	RequestHeaders *HeaderOps `json:"request_headers,omitempty"`

	// Sets, adds and removes headers of the response to the client.
	ResponseHeaders *HeaderOps `json:"response_headers,omitempty"`

	// An action that responds with a redirect.
	Redirect *Redirect `json:"redirect,omitempty"`

	// Sends copies of requests to another upstream. It requires `upstream` or `split`.
	Mirror *Mirror `json:"mirror,omitempty"`

	// Sends copies of requests to several upstreams. It cannot be combined with `mirror`.
	Mirrors []Mirror `json:"mirrors,omitempty"`

	// The names of the rate limits and concurrency limits that apply. A request must pass all of them.
	Limits []string `json:"limits,omitempty"`

	// Only clients from these networks may use the route. Other clients get 403.
	// Default: all clients.
	Allow *CIDRs `json:"allow,omitempty"`

	// Clients from these networks get 403, even if `allow` includes them.
	Deny *CIDRs `json:"deny,omitempty"`

	// The priority for load shedding. An overloaded node rejects `low` requests first, and never rejects `critical`
	// requests for lack of CPU. To decide which route matches, use `precedence`.
	// Default: `normal`.
	Priority string `json:"priority,omitempty"`

	// The methods of authentication that the route accepts.
	// Default: no authentication.
	Auth []Auth `json:"auth,omitempty"`

	// Whether one method in `auth` must accept the request (`any`) or every method (`all`).
	// Default: `any`.
	Satisfy string `json:"satisfy,omitempty"`

	// The names of the tenants in route files that may use the route. The route rejects all other requests, unless
	// `plans` lists their plan.
	// Default: all requests.
	Tenants []string `json:"tenants,omitzero"`

	// Allows cross-origin requests from web pages (CORS).
	// Default: off.
	CORS *CORS `json:"cors,omitempty"`

	// Compresses responses. Write `compress: {}` to use the defaults.
	// Default: off.
	Compress *Compress `json:"compress,omitempty"`

	// The maximum size of a request body, or of each message of a gRPC call. A larger request gets 413. `0` removes
	// the limit.
	// Default: `10MiB`.
	MaxBody *Bytes `json:"max_body,omitempty"`

	// Overrides timeouts of the upstream for this route.
	// Default: the upstream's timeouts.
	Timeouts *Timeouts `json:"timeouts,omitempty"`

	// Overrides the upstream's retry settings for this route. With this block, a request is also retried at the same
	// endpoint if there is no other endpoint.
	// Default: the upstream's settings.
	Retries *Retries `json:"retries,omitempty"`

	// An action that returns a fixed response.
	Respond *Respond `json:"respond,omitempty"`

	// An action that serves Envoy's rate limit API, using the limits that have a `descriptor`. It requires `auth` or
	// `allow`.
	RateLimits bool `json:"rate_limits,omitempty"`

	// An action that requests several paths of the same host and combines the responses into one JSON object.
	// Allowed: 1 to 16 parts.
	Gather []GatheredPart `json:"gather,omitempty"`

	// Custom error pages. The first page that matches an error is used.
	ErrorPages []ErrorPage `json:"error_pages,omitempty"`

	// A fixed creation time that breaks ties between routes that match equally well. The oldest route wins. If the times
	// are equal, the name decides. Routes without `created` win over routes with it.
	// Allowed: an RFC 3339 time, such as `2026-01-31T12:00:00Z`.
	Created string `json:"created,omitempty"`

	// An action that serves static files from a directory.
	Files *Files `json:"files,omitempty"`

	// Stores responses in memory, as far as their headers allow it. Write `cache: {}` to use the defaults. It requires
	// `upstream` or `split`.
	// Default: off.
	Cache *Cache `json:"cache,omitempty"`

	// The names of the warnings about this route that are not reported. A warning shows its name in brackets.
	IgnoreWarnings []string `json:"ignore_warnings,omitempty"`

	// Orders the routes of a host. It is compared after the host and before the path, and the higher value wins.
	// Allowed: `-1000000` to `1000000`.
	// Default: `0`.
	Precedence *int `json:"precedence,omitempty"`

	// Buffers a request body of unknown length up to this size, so that the upstream gets a Content-Length. A larger
	// body is streamed, and so is a body for which the memory budget has no room. gRPC calls and upgrades are never
	// buffered.
	// Allowed: up to `1GiB`.
	// Default: `0`, which streams every body.
	BufferBody Bytes `json:"buffer_body,omitempty"`

	// What happens to a path such as `//a/b` if `/b` belongs to another route. Some servers take `a` for a host name,
	// and serve `/b`. `reject` responds with 400, and `merge` sends the upstream `/a/b`.
	// Default: `reject`.
	LeadingSlashes string `json:"leading_slashes,omitempty"`

	// Serves the route over plain HTTP even if the node setting `--https-redirect` redirects its host to HTTPS.
	AllowHTTP bool `json:"allow_http,omitempty"`

	// Changes the attributes of the cookies that responses set. The gateway's cookies for logins and sticky sessions stay
	// as they are.
	ResponseCookies []CookieRule `json:"response_cookies,omitempty"`

	// Passes on request headers with an underscore in their name, such as `api_key`. A header is still dropped if it
	// imitates a header that the gateway or the route sets or removes, as `x_forwarded_for` does.
	UnderscoresInHeaders bool `json:"underscores_in_headers,omitempty"`

	// The scheme and host in the Destination header of WebDAV's COPY and MOVE. `endpoint` changes them to the scheme
	// and host by which the endpoint is called. `client` keeps them, for a service that believes X-Forwarded-Proto.
	// In both cases, `rewrite` applies to the header's path.
	// Default: `endpoint`.
	WebDAVDestination string `json:"webdav_destination,omitempty"`

	// Leaves the route's successful requests out of the access log, or adds request headers to its lines.
	AccessLog *AccessLog `json:"access_log,omitempty"`

	// The plans whose tenants may use the route. The route rejects all other requests, unless `tenants` names their
	// tenant. Only a route with this key accepts the API keys of stored tenants.
	// Default: all requests, but no stored tenants.
	Plans []string `json:"plans,omitzero"`

	// Replaces the beginning of the Location header in the upstream's responses. The first rule that matches applies.
	ResponseLocation []LocationRule `json:"response_location,omitempty"`

	// Sends the file that the upstream names in the header X-Accel-Redirect, instead of the upstream's response. It
	// requires `upstream` or `split`, and cannot be combined with `cache`.
	// Default: the header is passed on to the client.
	AccelRedirect *AccelRedirect `json:"accel_redirect,omitempty"`

	// The upstream for the tenants of each cell. It alone decides for a tenant that has a cell, so a tenant whose cell is
	// not listed gets 503. It requires `plans` or `tenants`, and stands beside `upstream` or `split`, or in their place.
	// Default: the cells of tenants are ignored.
	CellUpstreams map[string]string `json:"cell_upstreams,omitzero"`

	// The upstream for the tenants of each plan, unless `cell_upstreams` decides. Other plans use `upstream` or `split`,
	// and get 503 if the route has neither. It requires `plans` or `tenants`.
	PlanUpstreams map[string]string `json:"plan_upstreams,omitzero"`
}

// AccessLog changes what the access log shows of a route's requests. It does not affect metrics, traces or
// `meshgw trace`.
type AccessLog struct {
	// Writes no line for a request that was answered completely with a status below 400, such as a passed health check.
	SkipSuccessful bool `json:"skip_successful,omitempty"`

	// The request headers that a JSON line shows in its field `request_headers`. Authorization, Proxy-Authorization and
	// Cookie are not allowed. The value of the route's API key header is hidden.
	// Allowed: up to 16 names.
	RequestHeaders []string `json:"request_headers,omitempty"`
}

// Match is a set of conditions that a request must all meet. Set at most one of `path`, `path_prefix` and
// `path_regex`. If none of them is set, every path matches.
type Match struct {
	// Matches exactly this path.
	Path string `json:"path,omitempty"`

	// Matches whole path segments: `/a` matches `/a` and `/a/b`, but not `/ab`.
	PathPrefix string `json:"path_prefix,omitempty"`

	// A regular expression in RE2 syntax. It must match the whole path.
	PathRegex string `json:"path_regex,omitempty"`

	// The request must have one of these methods, written in upper case.
	// Default: all methods.
	Methods []string `json:"methods,omitempty"`

	// The request must have all of these headers.
	Headers []NameValue `json:"headers,omitempty"`

	// The request must have all of these query parameters. They are decoded before the comparison.
	Query []NameValue `json:"query,omitempty"`

	// The request must have all of these cookies.
	Cookies []NameValue `json:"cookies,omitempty"`

	// The paths that do not match, even if they meet the other conditions.
	Exclude []Paths `json:"exclude,omitempty"`

	// The client must be in one of these networks. Other clients get the next route that matches. To reject them, use the
	// route's `allow` instead.
	// Default: all clients.
	ClientIP *CIDRs `json:"client_ip,omitempty"`
}

// Paths selects the paths that a match excludes. Set one of `path`, `path_prefix` and `path_regex`.
type Paths struct {
	// Excludes exactly this path.
	Path string `json:"path,omitempty"`

	// Excludes whole path segments: `/a` excludes `/a` and `/a/b`, but not `/ab`.
	PathPrefix string `json:"path_prefix,omitempty"`

	// A regular expression in RE2 syntax. It must match the whole path.
	PathRegex string `json:"path_regex,omitempty"`
}

// NameValue is a name with the value that it must have.
type NameValue struct {
	// The name of the header, query parameter, cookie or JWT claim.
	Name string `json:"name"`

	// The exact value. In `match`, you can set `value_regex` instead.
	Value string `json:"value" or:"value_regex"`

	// Compares the value without regard to case. It is allowed only in `match.headers`.
	IgnoreCase bool `json:"ignore_case,omitempty"`

	// A regular expression in RE2 syntax that must match the whole value. It is allowed only in `match`.
	ValueRegex string `json:"value_regex,omitempty"`
}
