package match

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/headers"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/routetable"
)

// MatchCORS lets a web page of another origin read the error with which a feature has rejected x before a route was
// matched. The error gets the CORS headers of the route that would have matched. If that route answers x as a preflight,
// the error is withdrawn, because a browser sends the actual request only after a successful preflight.
func (m *Matcher) MatchCORS(x *exchange.Exchange) {
	x.Scratch.Match = routetable.Request{
		Listener: x.Listener,
		HTTPS:    x.HTTPS,
		Method:   x.Method,
		Host:     x.Host,
		Path:     x.Path,
		Fields:   &x.Scratch.View,
	}
	switch hit, ok := m.find(x, x.Table); {
	case x.Preflight:
		x.Result.Problem = nil
	case ok:
		x.InterceptedCORS = hit.Rule.CORS
	}
}

// matchPreflight finds the rule for the method that a preflight announces, if the rule has CORS
// settings.
func (m *Matcher) matchPreflight(x *exchange.Exchange, p *live.Table) (routetable.Hit, bool) {
	method := headers.IsPreflight(x.Method, x.Fields)
	if method == nil {
		return routetable.Hit{}, false
	}
	announced := x.Scratch.Match
	announced.Method = method
	hit, ok := p.Compiled.Match(&announced)
	x.Preflight = ok && hit.Rule.CORS != nil
	return hit, x.Preflight
}
