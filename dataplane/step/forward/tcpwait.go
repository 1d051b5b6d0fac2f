package forward

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/routetable"
)

// firstCheckPoll is how often a waiting connection looks for the result of a first health check. A plan that is this
// old can be replaced.
const firstCheckPoll = 2 * live.StaleAfter

// awaitFirstCheck delays a TCP connection while its strict upstream has no healthy endpoint in reach, and an endpoint
// has not been checked yet. That is so after the node's start, and after an edit that replaces endpoints.
func (fw *Forwarder) awaitFirstCheck(x *exchange.Exchange) {
	u := x.Target.Upstream
	if u == nil || !u.IsStrict() || !lacksFirstCheck(u) {
		return
	}
	pending := u.Shared.Pending
	defer pending.Add(-1)
	if pending.Add(1) > int64(u.MaxPending) {
		return
	}
	x.Disconnect.Start(fw.Pauses.Now())
	defer x.Disconnect.Stop()
	deadline := exchange.DeadlineAfter(x.Start, x.ResponseTimeout())
	hasTimeLeft := func() bool { return deadline.IsZero() || time.Now().Before(deadline) }
	for lacksFirstCheck(x.Target.Upstream) && !x.Disconnect.HasClosed() && hasTimeLeft() {
		time.Sleep(firstCheckPoll)
		if !fw.followRoute(x) {
			return
		}
	}
	time.Sleep(live.StaleAfter) // a newer plan would be kept, although it was made before the check
	fw.Regions.UpdatePlan(time.Now(), x.Target.Upstream)
}

// lacksFirstCheck reports whether u is strict, and the first check of an endpoint may still give it a usable endpoint.
func lacksFirstCheck(u *live.Upstream) bool {
	if !u.IsStrict() {
		return false
	}
	if u.LocalBalancer.AwaitsCheck() { // a healthy backup is no reason to stop waiting
		return true
	}
	return !u.LocalBalancer.AnyUsable(nil) && slices.ContainsFunc(u.Endpoints, func(e *endpoint.Endpoint) bool {
		mayGetRequests := e.Unusable == "" && e.Sharing > 0 && e.Configured.Weight > 0
		return mayGetRequests && e.IsUnchecked()
	})
}

// pickAfterEdit returns an endpoint for a TCP connection that has found none, if the route table has changed while the
// connection waited. Otherwise it returns nil.
func (fw *Forwarder) pickAfterEdit(x *exchange.Exchange, f *record) *endpoint.Endpoint {
	before := x.Target.Upstream
	if !f.foundNone() || !hasTimeFor(x, 0) {
		return nil
	}
	if !fw.followRoute(x) || x.Target.Upstream == before {
		return nil
	}
	fw.awaitFirstCheck(x)
	x.StartOver()
	e, _ := fw.pick(x, time.Now()) // nil after an error
	return e
}

// isReplaced reports whether e, a TCP endpoint, has left the route table since it was picked. Its health is no longer
// checked, and its slots no longer limit anything.
func (fw *Forwarder) isReplaced(x *exchange.Exchange, e *endpoint.Endpoint) bool {
	u := fw.successor(x)
	if u == nil {
		return x.Forwarded != nil // the other gateway can choose again by its own table
	}
	return u.EndpointOf[e.State] == nil
}

// followRoute gives a TCP connection the current version of its upstream. It returns false if there is none.
func (fw *Forwarder) followRoute(x *exchange.Exchange) bool {
	u := fw.successor(x)
	if u != nil && u != x.Target.Upstream {
		fw.retarget(x, u)
	}
	return u != nil
}

// successor returns the current version of a TCP connection's upstream, or nil. If no upstream has that name any more,
// it returns the upstream of the connection's route that has the same endpoints.
func (fw *Forwarder) successor(x *exchange.Exchange) *live.Upstream {
	table := fw.Table.Load()
	u := currentUpstream(table, x)
	if u == nil && x.Forwarded == nil {
		u = renamedUpstream(table, x)
	}
	if u == nil || u.Protocol != routetable.TCP {
		return nil
	}
	return u
}

// renamedUpstream returns the upstream that the route of x has in table with the same endpoints as before, or nil.
// Other endpoints may come with access rules that the connection has not passed.
func renamedUpstream(table *live.Table, x *exchange.Exchange) *live.Upstream {
	rule := table.Compiled.CompiledRoute(x.Route.Name)
	if rule == nil {
		return nil
	}
	for _, target := range rule.Targets {
		if u := table.UpstreamByName[target.Upstream.Name]; u.HasSameEndpoints(x.Target.Upstream) {
			return u
		}
	}
	return nil
}
