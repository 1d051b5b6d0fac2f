package match

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/link"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

const (
	// tableWait is how long the first attempt of a forwarded request waits for an edit that has reached its sender. Each
	// further attempt waits half as long, so all attempts together wait for less than twice this time.
	tableWait = 1500 * time.Millisecond

	maxWaiting = 4096 // requests that wait for an edit
)

// MatchLinked finds the upstream, and the route's timeouts if this table has the route. The
// forwarding gateway has made all other decisions.
func (m *Matcher) MatchLinked(x *exchange.Exchange) bool {
	l := x.Forwarded
	p := m.Table.Load()
	u := p.Linked(l)
	if mayBeBehind(p, u, l) {
		p, u = m.awaitTable(l, p, u)
	}
	if p.HasTrial(l.Trial) {
		x.Trial = p.Trial
		x.TrialBucket = -1
		p = p.Trial.Live
	}
	x.Table = p
	if u == nil || (l.TCP && x.Upgrade == nil) {
		return x.Result.Reject(problem.Error{
			Code:   problem.NoHealthyUpstream,
			Detail: "The route table of this gateway does not have the upstream with these endpoints.",
		})
	}
	x.Route = u.ForwardedRule
	x.Target = u.ForwardedRule.Targets[0]
	if rule := p.Compiled.CompiledRoute(string(l.Route)); rule != nil && (x.Trial == nil || p.HasUpstreams(rule)) {
		live := m.Rules.Route(rule, p)
		x.ForwarderRule = rule
		x.ForwarderEdits = rule.RequestHeaders
		x.ReplacedHeaders = live.ReplacedHeaders
		for _, target := range live.Targets {
			if target.Upstream == u {
				x.Target = target
				if own := target.Rule; own != nil {
					x.ForwarderEdits = own.RequestHeaders
					x.ReplacedHeaders = own.ReplacedHeaders
				}
			}
		}
	}
	m.Forwarded.WithLabelValues(u.Name, string(l.Region)).Inc()
	return true
}

// mayBeBehind reports whether the sender may know of an edit or an endpoint set that p lacks. u is the result of
// p.Linked. Two tables can have the same version after concurrent edits.
func mayBeBehind(p *live.Table, u *live.Upstream, l *link.Header) bool {
	if u != nil {
		return u.AwaitsSet(p.Region())
	}
	version := p.Compiled.Version()
	return l.Version > version || (l.Version == version && l.Endpoints != 0)
}

// awaitTable waits until this node has caught up with the sender of a request. It returns the latest table and the
// request's upstream, which may still be nil.
func (m *Matcher) awaitTable(l *link.Header, p *live.Table, u *live.Upstream) (*live.Table, *live.Upstream) {
	defer m.waiting.Add(-1)
	if m.waiting.Add(1) > maxWaiting {
		return p, u
	}
	wait := tableWait >> max(0, l.Attempt-1)
	if l.Deadline > 0 {
		wait = min(wait, l.Deadline/2) // the sender needs time to try another region
	}
	timeout := time.NewTimer(wait)
	defer timeout.Stop()
	for mayBeBehind(p, u, l) {
		select {
		case <-p.Retired():
		case <-timeout.C:
			return p, u
		}
		p = m.Table.Load()
		u = p.Linked(l)
	}
	return p, u
}
