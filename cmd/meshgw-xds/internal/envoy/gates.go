package envoy

import (
	"regexp"

	route "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	matcher "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"

	"github.com/meshgw/meshgw/routetable/guard"
)

// A plain request is spelled in the node's canonical form, so no normalization can change it. A segment of its path neither
// is empty nor begins with a dot, and has no escape and no semicolon. The paths that a node answers itself, such as
// /.well-known/acme-challenge and /.meshgw/login, are therefore not plain.
const (
	plainSegment = `[\w~!$&'()*+,=:@-][\w.~!$&'()*+,=:@-]*`
	plainPath    = `/(?:` + plainSegment + `(?:/` + plainSegment + `)*/?)?`
	plainTarget  = plainPath + `(?:\?[!"$-~]*)?`
	plainHost    = `(?:(?:[a-z0-9-]+\.)*[a-z][a-z0-9-]*|` + octet + `(?:\.` + octet + `){3})(?::` + port + `)?`
	octet        = `(?:[1-9]?\d|1\d\d|2[0-4]\d|25[0-5])`
	port         = `(?:[1-9]\d{0,3}|[1-5]\d{4}|6[0-4]\d{3})`
)

var (
	isPlainPath       = regexp.MustCompile(`^` + plainPath + `$`).MatchString
	idempotentMethods = []string{"GET", "HEAD", "PUT", "DELETE"}
	// plainMethods lacks OPTIONS, which may be the preflight of another route.
	plainMethods = []string{"GET", "POST", "HEAD", "PUT", "PATCH", "DELETE"}
)

// gates returns the routes that send the requests which are not plain to the nodes. hasRestricted says that some route
// has a guard or a limit.
func gates(onlyHTTPS, hasRestricted bool) (all []*route.Route) {
	add := func(name string, isIdempotent bool, conditions ...*route.HeaderMatcher) {
		m := everyPath()
		m.Headers = conditions
		all = append(all, &route.Route{Name: "meshgw/" + name, Match: m, Action: toNodes(isIdempotent)})
	}
	// Ordinary GET requests meet these conditions too, and are retried if a node dies.
	addWithRetry := func(name string, condition *route.HeaderMatcher) {
		add(name, true, header(":method", exact("GET")), condition)
		add(name, false, not(header(":method", exact("GET"))), condition)
	}
	var isUnusual []*route.HeaderMatcher
	for _, method := range plainMethods {
		isUnusual = append(isUnusual, not(header(":method", exact(method))))
	}
	add("method", false, isUnusual...)
	add("upgrade", false, present("upgrade"))
	add("grpc", false, header("content-type", contains("application/grpc")))
	// These schemes authenticate a connection, which Envoy would reuse for other clients.
	add("ntlm", false, header("authorization", contains("ntlm ")))
	add("kerberos", false, header("authorization", contains("negotiate ")))
	// A node gives such a body a length, without which some services read it as empty.
	add("chunked", false, header(":method", regex("POST|PUT|PATCH")), not(header("content-length", regex(`\d+`))))
	add("host", false, not(header(":authority", regex(plainHost))))
	addWithRetry("path", not(header(":path", regex(plainTarget))))
	// A node hides these cookies from all services.
	addWithRetry("login", header("cookie", contains("meshgw-login-")))
	if hasRestricted {
		addWithRetry("php", header(":path", contains(guard.FrontController)))
	}
	if onlyHTTPS {
		addWithRetry("http", not(header("x-forwarded-proto", exact("https"))))
	}
	return all
}

func everyPath() *route.RouteMatch {
	return &route.RouteMatch{PathSpecifier: &route.RouteMatch_Prefix{}}
}

func header(name string, value *matcher.StringMatcher) *route.HeaderMatcher {
	return &route.HeaderMatcher{Name: name, HeaderMatchSpecifier: &route.HeaderMatcher_StringMatch{StringMatch: value}}
}

func present(name string) *route.HeaderMatcher {
	return &route.HeaderMatcher{Name: name, HeaderMatchSpecifier: &route.HeaderMatcher_PresentMatch{PresentMatch: true}}
}

func not(h *route.HeaderMatcher) *route.HeaderMatcher {
	h.InvertMatch = true
	h.TreatMissingHeaderAsEmpty = true
	return h
}

func exact(text string) *matcher.StringMatcher {
	return &matcher.StringMatcher{MatchPattern: &matcher.StringMatcher_Exact{Exact: text}}
}

// contains ignores case.
func contains(text string) *matcher.StringMatcher {
	return &matcher.StringMatcher{MatchPattern: &matcher.StringMatcher_Contains{Contains: text}, IgnoreCase: true}
}

func regex(pattern string) *matcher.StringMatcher {
	return &matcher.StringMatcher{
		MatchPattern: &matcher.StringMatcher_SafeRegex{SafeRegex: &matcher.RegexMatcher{Regex: pattern}},
	}
}
