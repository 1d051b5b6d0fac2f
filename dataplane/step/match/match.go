// Package match identifies who has sent a request, and finds the table and the rule that serve it.
package match

import (
	"bytes"
	"net/http"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/canonical"
)

// Matcher finds the table and the rule that serve a request.
type Matcher struct {
	Table     *atomic.Pointer[live.Table]
	Rules     *live.Builder          // makes live rules for their first request
	Forwarded *prometheus.CounterVec // requests of other gateways, by upstream and region

	waiting atomic.Int64 // forwarded requests that wait for a table
}

// Match finds the rule for the request. If it succeeds, CheckLenientServers completes the matching.
func (m *Matcher) Match(x *exchange.Exchange) bool {
	ok := m.match(x)
	if !ok {
		takeQueryKeys(x)
	}
	return ok
}

// describeRequest fills in x.Scratch.Match, by which routes are looked up.
func describeRequest(x *exchange.Exchange) {
	x.Scratch.Match = routetable.Request{
		Listener: x.Listener,
		HTTPS:    x.HTTPS,
		Method:   x.Method,
		Host:     x.Host,
		Path:     x.Path,
		Fields:   &x.Scratch.View,
	}
}

func (m *Matcher) match(x *exchange.Exchange) bool {
	p := x.Table
	describeRequest(x)
	request := &x.Scratch.Match
	switch p.Compiled.Refusal(x.Listener, x.SNI, x.Host) {
	case 0:
	case http.StatusMisdirectedRequest:
		return x.Result.Reject(exchange.Misdirected())
	default:
		return x.Result.Reject(problem.Error{
			Code:   problem.NoRoute,
			Detail: "This port does not serve the host of the request.",
		})
	}
	hit, ok := m.find(x, p)
	switch {
	case ok:
	case p.Compiled.IsEmpty():
		again := message.Append(nil, "retry-after", []byte("1"))
		return x.Result.Reject(problem.Error{
			Code:   problem.NoRoute,
			Status: 503,
			Detail: "This gateway has no routes yet.",
			Fields: again,
		})
	default:
		return x.Result.Reject(problem.Error{Code: problem.NoRoute, Detail: "No route matches the request."})
	}
	x.Route = m.Rules.Route(hit.Rule, p)
	x.MatchedPrefix = hit.Prefix
	m.limitCertificateToOwner(x)
	if hit.Rule.Redirect != nil {
		if loop := redirectLoop(x, hit); loop != nil {
			return x.Result.Reject(*loop)
		}
	}
	if !hit.Rule.AcceptsPath(x.Path) {
		detail := "The path has an encoded slash or backslash (%2F, %5C). " +
			"The route allows them if it has encoded_slashes: same_route or keep."
		if !canonical.HasEscapedSlash(x.Path) {
			detail = "The path_template of the route would make a path with dot segments of this one."
		}
		return x.Result.Reject(*problem.Invalid(400, detail))
	}
	if !x.Preflight && !p.Compiled.AcceptsEncodedSlashes(request, hit.Rule) {
		const detail = "The path has an encoded slash or backslash (%2F, %5C). " +
			"Read as a slash, it makes a path that does not belong to this route."
		return x.Result.Reject(*problem.Invalid(400, detail))
	}
	if x.Upgrade != nil && !hit.Rule.AcceptsUpgrade(x.Upgrade) {
		return x.Result.Reject(problem.Error{
			Code:   problem.Denied,
			Detail: "The route does not allow the protocol that Upgrade names.",
		})
	}
	hasDoubleSlash := len(x.UpstreamPath) > 1 && x.UpstreamPath[1] == '/'
	if hasDoubleSlash && !x.Preflight && !isSafeDoubleSlash(p, request, hit.Rule) {
		if hit.Rule.Spec.LeadingSlashes != "merge" {
			const detail = "The path begins with two slashes. " +
				"Some servers read a host name there, and would serve a path that belongs to another route."
			return x.Result.Reject(*problem.Invalid(400, detail))
		}
		slashes := len(x.UpstreamPath) - len(bytes.TrimLeft(x.UpstreamPath, "/"))
		x.UpstreamPath = x.UpstreamPath[slashes-1:]
	}
	x.Priority = failover.Priority(x.Route.Priority)
	x.ReplacedHeaders = x.Route.ReplacedHeaders
	return true
}

// isSafeDoubleSlash reports whether a path that begins with two slashes may be sent to the
// endpoints of rule. Servers that resolve the target as a reference (RFC 3986, section 4.2) read
// //a/b as path /b of host a, which another rule may protect.
func isSafeDoubleSlash(p *live.Table, m *routetable.Request, rule *routetable.CompiledRoute) bool {
	if len(rule.Targets) == 0 || rule.RewritesPath() {
		return true
	}
	other := *m
	other.Path = []byte{'/'}
	if len(m.Path) > 1 {
		if host := bytes.IndexByte(m.Path[1:], '/'); host >= 0 {
			other.Path = m.Path[1+host:]
		}
	}
	hit, ok := p.Compiled.Match(&other)
	return ok && hit.Rule == rule && !p.Compiled.CaseHidesGuard(&other, rule)
}
