// Package httpsredirect sends the clients of the listener http to HTTPS, if the node has a certificate for their host.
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
	On bool
	// Port is where the redirect leads. Zero means 443 for clients of port 80, and ListenerPort for other clients.
	Port int

	ListenerPort   func() int             // returns the port of the listener https
	HasCertificate func(host string) bool // reports whether that listener has a certificate for a host name or address
}

// New returns the feature.
func New(cfg Config) feature.Feature {
	feature := feature.Feature{Name: "https_redirect"}
	if cfg.On {
		feature.Intercept = cfg.intercept
	}
	return feature
}

// Applies reports whether a request without TLS is redirected.
func (c Config) Applies(table *routetable.Table, r *routetable.Request) bool {
	if !c.On || r.Listener != "http" {
		return false
	}
	if len(r.Host) == 0 || bytes.HasPrefix(r.Path, []byte(challengePath)) {
		return false
	}
	if hit, ok := table.Match(r); ok && allowsHTTP(hit.Rule.Spec) {
		return false
	}
	return c.HasCertificate(strings.Trim(string(r.Host), "[]"))
}

// allowsHTTP reports whether a route asks for plain HTTP. A route that is not served on the listener https does, because
// the redirect would make it unreachable.
func allowsHTTP(r *routetable.Route) bool {
	return r.AllowHTTP || (len(r.Listeners) > 0 && !slices.Contains(r.Listeners, "https"))
}

func (c Config) intercept(x *exchange.Exchange) *feature.Response {
	if x.HTTPS {
		return nil
	}
	request := &x.Scratch.Match
	*request = routetable.Request{
		Listener: x.Listener,
		Method:   x.Method,
		Host:     x.Host,
		Path:     x.Path,
		Fields:   &x.Scratch.View,
	}
	if announced := headers.IsPreflight(x.Method, x.Fields); announced != nil {
		request.Method = announced
	}
	if !c.Applies(x.Table.Compiled, request) {
		return nil
	}
	if scheme, _ := x.Find(message.XForwardedProto); !x.Trusted && message.EqualFold(scheme, "https") {
		x.Result.Reject(problem.Error{
			Code:   problem.RedirectLoop,
			Detail: "The node redirects to HTTPS. A proxy reports that the client already uses HTTPS, but that proxy is not in --trusted-proxies.",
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
