package ingress

import (
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/check"
	"github.com/meshgw/meshgw/routetable/match"
)

// corsRule is what enable-cors asks for. It becomes response headers and routes instead of the route key cors, because
// ingress-nginx behaves differently: it sends a literal *, answers every OPTIONS request itself, and leaves the requests
// of other origins to the Service.
type corsRule struct {
	headers map[string]string
	origins []string // patterns for the header Origin; nil if all origins are allowed
}

const defaultCORSHeaders = "DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,Content-Type,Range,Authorization"

// readCORS returns the location's CORS settings, or nil if no origin is allowed.
func (t *translation) readCORS() *corsRule {
	if !t.of.isOn("enable-cors", false) {
		return nil
	}
	c := &corsRule{headers: map[string]string{
		"access-control-allow-origin":   "*", // browsers never accept this for a request with cookies
		"access-control-allow-methods":  t.corsList("cors-allow-methods", "GET, PUT, POST, DELETE, PATCH, OPTIONS"),
		"access-control-allow-headers":  t.corsList("cors-allow-headers", defaultCORSHeaders),
		"access-control-expose-headers": t.corsList("cors-expose-headers", ""),
		"access-control-max-age":        strconv.Itoa(t.of.number("cors-max-age", 1728000)),
	}}
	hasCredentials := t.of.isOn("cors-allow-credentials", true)
	if hasCredentials {
		c.headers["access-control-allow-credentials"] = "true"
	}
	origins := splitList(t.of.text("cors-allow-origin", "*"))
	// ingress-nginx reads the variable as *.
	if slices.Contains(origins, "*") || slices.Contains(origins, "$http_origin") {
		return c
	}
	c.origins = t.originPatterns(origins, hasCredentials)
	if len(c.origins) == 0 {
		return nil
	}
	c.headers["access-control-allow-origin"] = "${request.header.origin}"
	return c
}

// corsList returns an annotation that lists methods or header names.
func (t *translation) corsList(name, otherwise string) string {
	text := t.of.text(name, otherwise)
	isInvalid := func(word string) bool {
		return !check.IsToken(word) || (word == "*" && name != "cors-expose-headers")
	}
	if slices.ContainsFunc(splitList(text), isInvalid) {
		t.of.ignore(name, "expected a list of names, got %q, which ingress-nginx ignores, too", text)
		return otherwise
	}
	return strings.Join(strings.Fields(text), " ")
}

// originPatterns joins the allowed origins into as few patterns as possible. An asterisk matches exactly one label.
func (t *translation) originPatterns(origins []string, hasCredentials bool) (patterns []string) {
	// ingress-nginx allows all origins if the list has a character that no origin has. A typo must not open access here.
	const instead = "ingress-nginx may allow all origins instead"
	for _, text := range origins {
		origin := strings.TrimSuffix(text, "/")
		if origin != text && check.IsOrigin(origin) {
			t.of.tell("cors-allow-origin", "%q is read as %s; %s", text, origin, instead)
		}
		pattern := strings.Replace(regexp.QuoteMeta(origin), `\*`, "[a-z0-9-]+", 1)
		switch last := len(patterns) - 1; {
		case origin == "null" && hasCredentials:
			t.of.tell(
				"cors-allow-origin",
				"null is not allowed with credentials, since any web page can have this origin",
			)
		case origin != "null" && !check.IsOrigin(origin):
			t.of.tell(
				"cors-allow-origin",
				"%q is left out, because it is not an origin such as https://example.com; %s",
				text,
				instead,
			)
		case last >= 0 && match.CheckRegex(patterns[last]+"|"+pattern) == "":
			patterns[last] += "|" + pattern
		default:
			patterns = append(patterns, pattern)
		}
	}
	return patterns
}

// allow returns a copy of r that matches only the requests of the allowed origins, and sends the CORS headers.
func (c *corsRule) allow(r routetable.Route) routetable.Route {
	r.ResponseHeaders = cloneHeaders(r.ResponseHeaders)
	for name, value := range c.headers {
		if value != "" {
			r.ResponseHeaders = setHeader(r.ResponseHeaders, name, value)
		}
	}
	if c.origins == nil {
		return r
	}
	var matches []routetable.Match
	for _, pattern := range c.origins {
		origin := routetable.NameValue{Name: "origin", ValueRegex: pattern, IgnoreCase: true}
		matches = append(matches, with(r.Match, requireHeader(origin))...)
	}
	r.Match = matches
	return r
}

// addPreflight adds the route that answers OPTIONS before the redirect to HTTPS and the access rules, as ingress-nginx does.
func (t *translation) addPreflight(kind string, served routetable.Route) {
	r := t.answered()
	r.Redirect = nil
	r.Respond = &routetable.Respond{Status: http.StatusNoContent}
	r.ResponseHeaders = t.overHTTP(served).ResponseHeaders
	r.Match = with(r.Match, func(m *routetable.Match) { m.Methods = []string{http.MethodOptions} })
	t.addValid(subKind(kind, "preflight"), t.cors.allow(r))
}
