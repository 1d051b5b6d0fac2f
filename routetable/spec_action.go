package routetable

// Users read the comments in this file. See spec.go for how to write them.

// GatheredPart is one of the requests whose responses a route combines. The route that matches the part's path decides
// on its upstream, authentication and limits.
type GatheredPart struct {
	// The key of this part in the combined JSON object.
	Name string `json:"name"`

	// The path to request. A path without a query gets the client's query. `$1` to `$9` insert the groups of the
	// route's `path_regex`.
	Path string `json:"path"`

	// Makes the whole response a 502 unless this part has a 2xx status.
	Required bool `json:"required,omitempty"`
}

// Split is one destination in a traffic split. Set either `upstream` or `respond`. At least one destination needs a
// weight above 0.
type Split struct {
	// The name of the upstream that gets this share of the requests.
	Upstream string `json:"upstream,omitempty"`

	// A fixed response for this share of the requests.
	Respond *Respond `json:"respond,omitempty"`

	// The share of the requests, relative to the other weights. A destination with weight 0 gets no requests, unless it has
	// `keep_sessions`.
	// Allowed: `0` to `1000000`.
	Weight int `json:"weight"`

	// Changes the request headers for this destination, after the route's own changes.
	RequestHeaders *HeaderOps `json:"request_headers,omitempty"`

	// Changes the response headers for this destination, after the route's own changes.
	ResponseHeaders *HeaderOps `json:"response_headers,omitempty"`

	// Lets clients that have a sticky session at this upstream stay there although the weight is 0. The upstream gets no
	// new clients.
	KeepSessions bool `json:"keep_sessions,omitempty"`
}

// Redirect responds with a redirect. Each part of the URL that you do not set stays as it was in the request. Set at
// most one of `path`, `path_prefix`, `path_template` and `path_format`.
type Redirect struct {
	// The scheme of the new URL.
	Scheme string `json:"scheme,omitempty"`

	// The host of the new URL, without a port. It can contain `${request.host}` if the route lists its `hosts`.
	Host string `json:"host,omitempty"`

	// The port of the new URL.
	// Allowed: `1` to `65535`.
	Port int `json:"port,omitempty"`

	// Replaces the whole path.
	Path string `json:"path,omitempty"`

	// Replaces the part of the path that the route's `path_prefix` matched.
	PathPrefix *string `json:"path_prefix,omitempty"`

	// Replaces a path that the route's `path_regex` matched. `$1` to `$9` insert the groups of the expression.
	PathTemplate string `json:"path_template,omitempty"`

	// The status of the response.
	// Allowed: `301`, `302`, `303`, `307` or `308`.
	// Default: `302`.
	Status int `json:"status,omitempty"`

	// Allows a redirect to the requested URL itself, such as a 303 after a POST. Otherwise such a request gets the
	// error `redirect_loop`.
	AllowLoop bool `json:"allow_loop,omitempty"`

	// Replaces the query. Write it without the question mark; an empty text removes the query. It can contain
	// placeholders and `$1` to `$9`. To keep the client's other parameters, add `&${request.query}`.
	// Default: the client's query.
	Query *string `json:"query,omitempty"`

	// Replaces the whole path by a text with placeholders, such as `/sites/${request.host}${request.path}`. `$1` to `$9`
	// work as in `path_template`.
	PathFormat string `json:"path_format,omitempty"`
}

// Mirror sends copies of requests to another upstream and ignores the responses. Requests with a body over 64 KiB are
// not mirrored.
type Mirror struct {
	// The name of the upstream that receives the copies.
	Upstream string `json:"upstream"`

	// The percentage of the requests to copy.
	// Allowed: `0` to `100`.
	Percent float64 `json:"percent"`
}

// Respond returns a fixed response without contacting an upstream.
type Respond struct {
	// The status of the response.
	// Allowed: `200` to `599`.
	Status int `json:"status"`

	// The body of the response. The statuses 204 and 304 cannot have a body.
	// Allowed: up to 64 KiB.
	// Default: empty.
	Body string `json:"body,omitempty"`

	// The response headers, by name. A body has the content type `text/plain; charset=utf-8` unless you set
	// `content-type` here.
	Headers map[string]string `json:"headers,omitempty"`
}
