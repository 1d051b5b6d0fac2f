package match

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/routetable"
)

// Names of the listeners in the settings.
const (
	httpListener  = "http"
	httpsListener = "https"
)

// find returns the rule for x.Scratch.Match in one of the tables. Where a proxy in front ends TLS, a
// rule that redirects to HTTPS would send clients to the URL that they have asked for. Their requests
// are then matched as those of the HTTPS listener. The listeners of a route table have no such counterpart.
func (m *Matcher) find(x *exchange.Exchange, p *live.Table) (hit routetable.Hit, ok bool) {
	hit, ok = m.findOnce(x, p)
	isHTTPSAtProxy := x.HTTPS && x.Scratch.Match.Listener == httpListener
	if ok && isHTTPSAtProxy && leadsBack(x, hit, true) {
		x.Scratch.Match.Listener = httpsListener
		return m.findOnce(x, p)
	}
	return hit, ok
}

// findOnce is find without regard to redirects.
func (m *Matcher) findOnce(x *exchange.Exchange, p *live.Table) (routetable.Hit, bool) {
	if hit, ok := m.matchPreflight(x, p); ok {
		return hit, true
	}
	if hit, ok := p.Compiled.Match(&x.Scratch.Match); ok {
		return hit, true
	}
	return findRateLimitService(x, p)
}

// leadsBack reports whether the rule redirects to the URL that the client has asked for, over HTTPS or
// not.
func leadsBack(x *exchange.Exchange, hit routetable.Hit, https bool) bool {
	if hit.Rule.Redirect == nil || x.Preflight {
		return false
	}
	origin := x.Origin(hit.Prefix, https)
	return hit.Rule.LeadsBack(&origin)
}

// redirectLoop returns the error for a redirect that would never end; nil if it is none. A proxy that is
// not trusted may have ended TLS: what it says is not believed, but explains the loop.
func redirectLoop(x *exchange.Exchange, hit routetable.Hit) *problem.Error {
	if leadsBack(x, hit, x.HTTPS) {
		return &problem.Error{Code: problem.RedirectLoop, Detail: "The route redirects to the URL that was requested."}
	}
	scheme, _ := x.Find(message.XForwardedProto)
	hasUntrustedClaim := !x.Trusted && !x.HTTPS && message.EqualFold(scheme, "https")
	if hasUntrustedClaim && leadsBack(x, hit, true) {
		const detail = "The route redirects to HTTPS. " +
			"A proxy reports that the client already uses HTTPS, but that proxy is not in --trusted-proxies."
		return &problem.Error{Code: problem.RedirectLoop, Detail: detail}
	}
	return nil
}
