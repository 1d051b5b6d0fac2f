// Package httpsredirect sends the clients of the listener http to HTTPS, if the node has a certificate for their host.
// A route that asks for a login responds with 503 while its host waits for a certificate.
package httpsredirect

import (
	"bytes"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/headers"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/routetable"
)

// challengePath is where a CA verifies a host over plain HTTP. The node answers its own challenges earlier, so these
// requests are for an upstream that orders its own certificates.
const challengePath = "/.well-known/acme-challenge/"

// Config is the node's part of the redirect.
type Config struct {
	// On redirects the requests of all routes.
	On bool
	// ForLogins redirects the requests of the routes that ask for a login, even if On is false.
	ForLogins bool
	// Port is where the redirect leads. Zero means 443 for clients of port 80, and ListenerPort for other clients.
	Port int

	ListenerPort    func() int             // returns the port of the listener https
	HasCertificate  func(host string) bool // reports whether that listener has a certificate for a host name or address
	GetsCertificate func(host string) bool // reports whether the node orders a certificate for a host
	// OrdersAtHandshake reports whether that order waits for a client to connect with TLS.
	OrdersAtHandshake func(host string) bool
}

// Verdict says what becomes of a request without TLS.
type Verdict int

// The verdicts.
const (
	Serve    Verdict = iota // the request goes to its route
	Redirect                // the client is sent to HTTPS
	Refuse                  // the request needs HTTPS, which does not work yet
)

// New returns the feature.
func New(cfg Config) feature.Feature {
	feature := feature.Feature{Name: "https_redirect"}
	if cfg.On || cfg.ForLogins {
		feature.Intercept = cfg.intercept
	}
	return feature
}

// Decide returns the verdict on a request without TLS.
func (c Config) Decide(table *routetable.Table, r *routetable.Request) Verdict {
	if !c.mayApply(table) || r.Listener != "http" {
		return Serve
	}
	if len(r.Host) == 0 || bytes.HasPrefix(r.Path, []byte(challengePath)) {
		return Serve
	}
	hit, ok := table.Match(r)
	isLogin := ok && (needsHTTPS(hit.Rule.Spec) || isHandedToLogin(table, r, hit.Rule))
	isExempt := ok && allowsHTTP(hit.Rule.Spec)
	if !isLogin && (!c.On || isExempt) {
		return Serve
	}
	host := strings.Trim(string(r.Host), "[]")
	switch {
	case c.HasCertificate(host):
		return Redirect
	case !isLogin || !c.GetsCertificate(host):
		return Serve
	case c.OrdersAtHandshake(host):
		return Redirect // without the redirect, the certificate might never be ordered
	}
	return Refuse // a redirect would end in a failed handshake, which explains nothing
}

func (c Config) mayApply(table *routetable.Table) bool {
	return c.On || (c.ForLogins && table.HasLogins())
}

// needsHTTPS reports whether a route is redirected without the node setting.
func needsHTTPS(r *routetable.Route) bool { return r.AsksForLogin() && !allowsHTTP(r) }

// isHandedToLogin reports whether a request that has matched rule is served by another route that needs HTTPS, because
// its path is another spelling of that route's path.
func isHandedToLogin(table *routetable.Table, r *routetable.Request, rule *routetable.CompiledRoute) bool {
	if !table.HasLogins() {
		return false
	}
	other := *r
	var canHandOver bool
	if bytes.IndexByte(r.Path, ';') >= 0 {
		other.Path, canHandOver = table.ProtectedPath(r, rule)
	} else {
		other.Path, canHandOver = table.ProtectedSpelling(r, rule)
	}
	if !canHandOver {
		return false
	}
	hit, ok := table.Match(&other)
	return ok && needsHTTPS(hit.Rule.Spec)
}

// allowsHTTP reports whether a route asks for plain HTTP. A route that is not served on the listener https does, because
// the redirect would make it unreachable.
func allowsHTTP(r *routetable.Route) bool {
	return r.AllowHTTP || (len(r.Listeners) > 0 && !slices.Contains(r.Listeners, "https"))
}

func (c Config) intercept(x *exchange.Exchange) *feature.Response {
	if x.HTTPS || !c.mayApply(x.Table.Compiled) {
		return nil
	}
	scheme, _ := x.Find(message.XForwardedProto)
	claimsHTTPS := message.EqualFold(scheme, "https")
	if claimsHTTPS && !c.On {
		return nil // a client that lies exposes only its own password
	}
	request := &x.Scratch.Match
	*request = routetable.Request{
		Listener: x.Listener,
		Method:   x.Method,
		Host:     x.Host,
		Path:     x.Path,
		SentPath: x.UpstreamPath,
		Fields:   &x.Scratch.View,
	}
	if announced := headers.IsPreflight(x.Method, x.Fields); announced != nil {
		request.Method = announced
	}
	verdict := c.Decide(x.Table.Compiled, request)
	if verdict == Serve {
		return nil
	}
	if claimsHTTPS && !x.Trusted {
		x.Result.Reject(problem.Error{
			Code:   problem.RedirectLoop,
			Detail: "The node redirects to HTTPS. A proxy reports that the client already uses HTTPS, but that proxy is not in --trusted-proxies.",
		})
		return nil
	}
	if verdict == Refuse {
		x.Result.Reject(problem.Error{
			Code:   problem.Unauthenticated,
			Status: http.StatusServiceUnavailable,
			Detail: "The login needs HTTPS, but " + string(x.Host) + " has no certificate yet. " +
				"If it cannot get one, give the route tls: off or allow_http: true.",
		})
		return nil
	}
	return &feature.Response{
		Status: http.StatusPermanentRedirect,
		Fields: message.Append(nil, "location", c.location(x)),
	}
}

func (c Config) location(x *exchange.Exchange) []byte {
	from := x.Origin(-1, false)
	location := append([]byte("https://"), from.Host...)
	if port := c.portFor(from.Port); port != 443 {
		location = strconv.AppendInt(append(location, ':'), int64(port), 10)
	}
	location = append(append(location, from.Base...), from.Path...)
	if x.HasQuery {
		location = append(append(location, '?'), from.Query...)
	}
	return location
}

// portFor returns the HTTPS port for a client that has asked for an HTTP port. A client of port 80 may have come through
// a load balancer or a container's port mapping, so the port of the listener says nothing about it.
func (c Config) portFor(asked int) int {
	switch {
	case c.Port != 0:
		return c.Port
	case asked == 80:
		return 443
	}
	return c.ListenerPort()
}
