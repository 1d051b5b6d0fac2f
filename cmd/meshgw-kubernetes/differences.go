package main

// commonDifferences returns how every Ingress is served differently than by ingress-nginx. check prints the list once, and
// does not count it against single Ingresses. docs/reference/ingress.md has the same list, with details.
func commonDifferences() []string {
	return []string{
		"A chunked request body gets no Content-Length if it exceeds 16 MiB",
		"A path that begins with // loses the extra slashes if the rest after its first segment belongs to another path",
		"Dot segments are removed from the path, and a path with a backslash, # or /..; gets 400",
		"%2F and other escaped delimiters stay escaped, and %2F gets 400 if a slash would lead to another path",
		"Redirects to HTTPS and to or from www keep a trailing slash, and leave out the default port",
		"X-Forwarded-Port is the port in the Host header, if that has one",
		"A client's Forwarded and X-Forwarded-* headers are dropped, and Services get Via",
		"Proxy-Authorization and Upgrade: h2c are dropped, and headers with a dot in their names are passed on",
		"A request without a body can get Content-Length: 0, for example with the method MOVE or PURGE",
		"X-Accel-* headers of Services have no effect, and a download with X-Accel-Redirect gets 502",
		"Responses have X-Request-ID and X-Meshgw-* headers, and errors of the gateway have other bodies and headers",
		"A host with the self-signed certificate and without tls gets no Strict-Transport-Security",
		"Preflight responses, redirects that add a slash, and responses for unknown paths have no Strict-Transport-Security",
		"Idle streams stay open for longer than 60 seconds, and failing pods are taken out of service",
		"proxy-read-timeout also limits how long a client may pause an upload or a download",
		"A login service has 5 seconds to respond, instead of 60",
		"A login service also gets X-Forwarded-* headers, and the client gets its 3xx and 4xx responses, or 503, instead of 500",
	}
}
